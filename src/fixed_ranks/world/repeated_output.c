/* repeated_output.c - see repeated_output.h. */
#include "fixed_ranks/world/repeated_output.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/match.h"
#include "base/shown_lines.h"
#include "base/stream_files.h"
#include "fixed_ranks/world/libraries.h"
#include "fixed_ranks/world/own_transcript.h"
#include "preload/files/job.h"
#include "preload/files/journal.h"

enum { STREAMS = 2, LAST_WORDS_BYTES = 4096 };

struct stream {
    /* the logs that may have lost lines which were shown; the other places have "" */
    char own_logs[STREAM_MOST_FILES][PATH_MAX];
    off_t unlogged; /* where the lines behind the newest note begin in `muted` */
    int real, muted;
    off_t held;  /* where the interrupted step's lines begin in `muted` */
    char *shown; /* the end of the log, or NULL */
};

static struct {
    enum { SHOWN, MUTED, HELD } state;
    struct mark {
        int64_t step;
        int64_t is_stopped; /* No line of a later step has been shown. */
        int64_t noted_step;
        int64_t noted_sizes[STREAMS][STREAM_MOST_FILES]; /* of the own logs in the mirror */
    } * mark; /* in a mapped file; NULL outside of a job */
    /* Without a state the program may compute something else, so all its lines are compared. */
    bool begins_anew;
    struct stream streams[STREAMS];
} output;

static char *read_tail(const char *path)
{
    return shown_read_tail(path, SHOWN_TAIL_BYTES);
}

static bool has_programs_line(const char *text)
{
    static const char *const others[] = {"onward: ", "warning: ", "srun: ", "slurmstepd", NULL};
    for (; begins_with_any(text, others); text += *text != '\0')
        text += strcspn(text, "\n");
    return *text != '\0';
}

/* Returns NULL if the lines go where this rank cannot read them, as under `srun --output`. */
static char *read_shown(const struct stream_files *found, int fd)
{
    char path[PATH_MAX], *text = NULL;
    for (; found->has_reader && !text && fd >= STDOUT_FILENO &&
           job_path(path, JOB_FILES_TRANSCRIPT, fd);
         fd--)
        text = read_tail(path);
    if (text && has_programs_line(text) && (found->count == 0 || output.begins_anew))
        return text;
    free(text);
    return found->count > 0 ? read_tail(found->at[0].path) : NULL;
}

/* After `onward resume --from` the user expects to see the steps again. */
static struct mark *map_mark(void)
{
    char path[PATH_MAX];
    struct stat own, rewound;
    int fd = job_path(path, "shown.%d", files.rank) ? open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600)
                                                    : -1;
    if (fd < 0)
        return NULL;
    bool is_valid = fstat(fd, &own) == 0 && own.st_size == sizeof(struct mark) &&
                    !(path_join(path, files.run, "/rewound.json") && stat(path, &rewound) == 0 &&
                      time_ns(rewound.st_mtim) > time_ns(own.st_mtim));
    void *mark = is_valid || write_all(fd, &(struct mark){.is_stopped = true}, sizeof(struct mark))
                     ? mmap(NULL, sizeof(struct mark), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0)
                     : MAP_FAILED;
    close(fd);
    return mark == MAP_FAILED ? NULL : mark;
}

static bool open_stream(struct stream *stream, int fd)
{
    char path[PATH_MAX];
    stream->held = output.begins_anew ? 0 : -1;
    return path_format(path, "%s/logs/rank-%d.repeated%s", files.run, files.rank,
                       fd == STDERR_FILENO ? "-errors" : "") &&
           (stream->muted = open(path, O_RDWR | O_CREAT | O_TRUNC | O_APPEND | O_CLOEXEC, 0600)) >=
               0 &&
           (stream->real = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1)) >= 0;
}

/* Lines from before MPI_Init that are still buffered have been shown too, so nothing is flushed. */
void repeated_output_begin(bool restores)
{
    if (!files.job.is_on)
        return;
    files_lock();
    output.mark = map_mark();
    output.begins_anew = !restores && output.mark && output.mark->step > 0;
    restores |= output.begins_anew;
    for (int i = 0; output.mark && i < STREAMS; i++) {
        static struct stream_files found;
        stream_files_find(STDOUT_FILENO + i, &found);
        output.streams[i].shown = restores ? read_shown(&found, STDOUT_FILENO + i) : NULL;
        for (int k = 0; k < found.count; k++)
            if (!output.begins_anew || found.has_reader || entry_host(found.at[k].path))
                path_join(output.streams[i].own_logs[k], found.at[k].path, "");
    }
    files_unlock(); /* A fork takes the lock. */
    own_transcript_begin();
    files_lock();
    output.begins_anew &= output.streams[0].shown != NULL;
    if (output.mark && restores && open_stream(&output.streams[0], STDOUT_FILENO) &&
        open_stream(&output.streams[1], STDERR_FILENO))
        output.state = MUTED;
    for (int i = 0; output.state == MUTED && i < STREAMS; i++)
        dup2(output.streams[i].muted, STDOUT_FILENO + i);
    files_unlock();
}

/* Returns the part of the log behind the last line of the step before the interrupted one. */
static const char *find_anchor(const struct stream *stream, const char *log_tail)
{
    const char *behind = log_tail;
    char *before = shown_read(stream->muted, stream->held - LAST_WORDS_BYTES, stream->held);
    const char *end = before && *before ? memrchr(before, '\n', strlen(before) - 1) : NULL;
    const char *line = end ? end + 1 : before;
    for (const char *at; line && *line && (at = strstr(behind, line));)
        behind = at + strlen(line);
    free(before);
    return behind;
}

/* Returns where the held lines begin that the log lacks. */
static off_t skip_shown(const struct stream *stream, const char *log_tail)
{
    char *held = log_tail && (!output.mark->is_stopped || output.begins_anew)
                     ? shown_read(stream->muted, stream->held, stream->held + SHOWN_TAIL_BYTES)
                     : NULL;
    off_t offset =
        stream->held + (held ? (off_t)shown_length(held, find_anchor(stream, log_tail)) : 0);
    free(held);
    return offset;
}

static void pour(const struct stream *stream, off_t from, int to)
{
    char piece[BUFSIZ];
    for (ssize_t count; (count = pread(stream->muted, piece, sizeof piece, from)) > 0 &&
                        write_all(to, piece, (size_t)count);)
        from += count;
}

/* A program may have sent its stream to a file of its own meanwhile. */
static void unmute(struct stream *stream, int fd, off_t from)
{
    struct stat now, muted;
    pour(stream, from, stream->real);
    if (fstat(fd, &now) == 0 && fstat(stream->muted, &muted) == 0 && now.st_ino == muted.st_ino &&
        now.st_dev == muted.st_dev)
        dup2(stream->real, fd);
    close(stream->real);
    close(stream->muted);
    free(stream->shown);
}

static void append_to_log(const char *path, const char *text)
{
    int log = text ? open(path, O_WRONLY | O_APPEND | O_CLOEXEC) : -1;
    if (log >= 0) {
        write_all(log, text, strlen(text)); /* tee reports a full disk. */
        close(log);
    }
}

/* The logs of a tee have begun anew, while the job's log still has the lines that are left out.
 * Returns where those lines end. */
static off_t fill_new_logs(const struct stream *stream)
{
    off_t end = skip_shown(stream, stream->shown);
    char *skipped = shown_read(stream->muted, 0, end);
    for (int k = 0; skipped && k < STREAM_MOST_FILES; k++) {
        char *logged = read_tail(stream->own_logs[k]);
        if (logged && !memmem(logged, strlen(logged), skipped, strcspn(skipped, "\n")))
            append_to_log(stream->own_logs[k], skipped);
        free(logged);
    }
    free(skipped);
    return end;
}

/* One log of a tee may have lines of the interrupted step that another has lost. Gives them to all,
 * and returns where the lines begin that none has. */
static off_t align_logs(const struct stream *stream)
{
    off_t end = skip_shown(stream, stream->shown), ends[STREAM_MOST_FILES] = {end};
    int count = 1;
    for (; count < STREAM_MOST_FILES && *stream->own_logs[count]; count++) {
        char *logged = read_tail(stream->own_logs[count]);
        ends[count] = skip_shown(stream, logged);
        end = ends[count] > end ? ends[count] : end;
        free(logged);
    }
    for (int k = 0; k < count; k++) {
        char *lost = ends[k] < end ? shown_read(stream->muted, ends[k], end) : NULL;
        append_to_log(stream->own_logs[k], lost);
        free(lost);
    }
    return end;
}

static void show(void)
{
    if (output.state == SHOWN)
        return;
    fflush(NULL);
    files_lock();
    for (int i = 0; i < STREAMS; i++) {
        struct stream *stream = &output.streams[i];
        off_t last = lseek(stream->muted, 0, SEEK_END) - LAST_WORDS_BYTES;
        unmute(stream, STDOUT_FILENO + i,
               output.begins_anew     ? fill_new_logs(stream)
               : output.state == HELD ? align_logs(stream)
               : last > 0             ? last
                                      : 0);
    }
    files_unlock();
    output.state = SHOWN;
}

static void measure_own_logs(int64_t sizes[STREAMS][STREAM_MOST_FILES])
{
    struct stat status;
    for (int i = 0; i < STREAMS; i++)
        for (int k = 0; k < STREAM_MOST_FILES; k++) {
            const char *path = output.streams[i].own_logs[k];
            sizes[i][k] = *path && stat(path, &status) == 0 ? status.st_size : -1;
        }
}

/* A log comes back as it was at the newest note, if its node was lost or the script emptied it. */
static void fill_own_logs(void)
{
    int64_t sizes[STREAMS][STREAM_MOST_FILES];
    files_lock();
    measure_own_logs(sizes); /* Both streams may end in one log, which grows below. */
    for (int i = 0; i < STREAMS; i++)
        for (int k = 0; k < STREAM_MOST_FILES; k++) {
            const struct stream *stream = &output.streams[i];
            bool lacks_lines = sizes[i][k] >= 0 && sizes[i][k] == output.mark->noted_sizes[i][k];
            int log = lacks_lines ? open(stream->own_logs[k], O_WRONLY | O_APPEND | O_CLOEXEC) : -1;
            if (log >= 0) {
                pour(stream, stream->unlogged, log);
                close(log);
            }
        }
    files_unlock();
}

void repeated_output_note(int64_t step)
{
    if (!output.mark || output.state == MUTED)
        return;
    output.mark->noted_step = step;
    measure_own_logs(output.mark->noted_sizes);
}

/* After a stop no step was interrupted, so the next one is not held back. */
void repeated_output_pass(int64_t step)
{
    if (!output.mark)
        return;
    libraries_flush_output();
    if (output.state == MUTED) {
        for (struct stream *stream = output.streams; stream < output.streams + STREAMS; stream++) {
            bool is_logged = step <= output.mark->noted_step || stream->held < 0;
            stream->held = output.begins_anew ? 0 : lseek(stream->muted, 0, SEEK_END);
            stream->unlogged = is_logged ? stream->held : stream->unlogged;
        }
        if (step < output.mark->step)
            return;
        if (!output.begins_anew)
            fill_own_logs();
        output.state = HELD;
        if (!output.mark->is_stopped)
            return;
    }
    show();
    output.mark->step = step;
    output.mark->is_stopped = false;
}

void repeated_output_stop(void)
{
    if (output.mark && output.state == SHOWN)
        output.mark->is_stopped = true;
    own_transcript_end();
}

void repeated_output_end(void)
{
    show();
    own_transcript_end();
}
