/* transcript.c - see transcript.h.
 *
 * RUN/files/job/stream.FD.json has a *fingerprint* of each file that the stream has reached: its
 * size, and a checksum of the bytes before that. A file with such bytes still has the transcript.
 */
#include "launch/outputs/transcript.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/process/child.h"
#include "base/say.h"
#include "base/shown_lines.h"
#include "base/stream_files.h"
#include "base/write_all.h"
#include "host/keeper/channel.h"
#include "launch/follow/event.h"
#include "launch/outputs/line_files.h"
#include "store/io/hash.h"
#include "store/rundir/run_file.h"

enum { PIECE_BYTES = 1 << 16, PRINT_BYTES = 512, NAME_BYTES = 48, LOOK_MS = 500 };
enum { PIDFD_OPEN_CALL = 434, PIDFD_GETFD_CALL = 438 }; /* Older headers lack these. */

static const double reader_limit_s = 1, look_s = 0.02, relay_limit_s = 60;

static struct stream {
    int fd, real;
    const char *run, *job;
    char path[PATH_MAX]; /* of the transcript */
    bool is_merged;      /* Standard error goes the same way. */
    bool has_gap;
    struct stream_files files;
    bool lacks[STREAM_MOST_FILES];
    struct child relay;
} streams[] = {{.fd = STDOUT_FILENO}, {.fd = STDERR_FILENO}};

/* ---- fingerprints ---- */

static const char *name_record(const struct stream *stream, char name[NAME_BYTES])
{
    snprintf(name, NAME_BYTES, JOB_FILES_FOLDER "/stream.%d.json", stream->fd);
    return name;
}

static json_t *load_record(const struct stream *stream)
{
    char name[NAME_BYTES];
    return run_file_load(stream->run, name_record(stream, name));
}

/* Returns -1 if the file is shorter. */
static json_int_t sum_before(const char *path, off_t size)
{
    char bytes[PRINT_BYTES];
    ssize_t count = size < PRINT_BYTES ? size : PRINT_BYTES;
    int fd = count > 0 ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    bool is_read = fd >= 0 && pread(fd, bytes, (size_t)count, size - count) == count;
    if (fd >= 0)
        close(fd);
    return is_read ? (json_int_t)(XXH3_64bits(bytes, (size_t)count) >> 12) : -1;
}

static off_t size_of(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 ? status.st_size : 0;
}

/* Without the record, the next allocation at worst shows some lines twice. */
static void save_record(const struct stream *stream, bool is_piped)
{
    char name[NAME_BYTES];
    json_t *list = json_array();
    for (int i = 0; i < stream->files.count; i++) {
        const char *path = stream->files.at[i].path;
        off_t size = size_of(path);
        json_array_append_new(list, json_pack("{s:o, s:I, s:I}", "path",
                                              channel_encode(path, strlen(path)), "size",
                                              (json_int_t)size, "sum", sum_before(path, size)));
    }
    run_file_save(stream->run, name_record(stream, name),
                  json_pack("{s:s, s:b, s:b, s:o}", "job", stream->job, "is_piped", is_piped,
                            "is_merged", stream->is_merged, "files", list),
                  NULL);
}

/* A log that is named after another job of a chain is to have only that job's lines. */
static bool lacks_transcript(const struct stream *stream, const struct stream_file *file,
                             const json_t *record)
{
    const json_t *list = json_object_get(record, "files");
    bool is_of_new_job = record && strcmp(event_text(record, "job"), stream->job) != 0 &&
                         file->appends && strstr(strrchr(file->path, '/'), stream->job);
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_int_t sum = event_number(json_array_get(list, i), "sum");
        if (sum >= 0 &&
            sum == sum_before(file->path, event_number(json_array_get(list, i), "size")))
            return false;
    }
    return !is_of_new_job;
}

/* ---- streams ---- */

static bool is_file(int fd)
{
    struct stat status;
    return fstat(fd, &status) == 0 && S_ISREG(status.st_mode);
}

/* Returns the number of streams that go their own ways. */
static int describe_streams(const char *run, const char *job)
{
    char name[NAME_BYTES];
    struct stat one, other;
    for (int i = 0; i < 2; i++) {
        snprintf(name, sizeof name, JOB_FILES_TRANSCRIPT, streams[i].fd);
        line_files_path(streams[i].path, run, name);
        streams[i].run = run;
        streams[i].job = job;
    }
    streams[0].is_merged = fstat(STDOUT_FILENO, &one) == 0 && fstat(STDERR_FILENO, &other) == 0 &&
                           one.st_ino == other.st_ino && one.st_dev == other.st_dev;
    return streams[0].is_merged ? 1 : 2;
}

/* The end of the job script kills a tee, whatever its pipe still holds. */
static void await_reader(int fd)
{
    int left = 1;
    for (double end_s = clock_now_s() + reader_limit_s;
         !is_file(fd) && left > 0 && clock_now_s() < end_s && ioctl(fd, FIONREAD, &left) == 0;)
        sleep_s(look_s);
}

/* ---- the replay ---- */

/* The shell starts a tee at the same time as this process. */
static void find_files(struct stream *stream)
{
    int count = -1;
    stream_files_find(stream->fd, &stream->files);
    for (double end_s = clock_now_s() + reader_limit_s;
         !is_file(stream->fd) && (stream->files.has_reader || count != stream->files.count) &&
         clock_now_s() < end_s;
         stream_files_find(stream->fd, &stream->files)) {
        count = stream->files.count;
        sleep_s(5 * look_s);
    }
    await_reader(stream->fd);
}

/* tee writes at its own position, so only its own descriptor can put bytes before that. */
static int open_file(const struct stream_file *file)
{
    if (file->pid == getpid())
        return fcntl(file->fd, F_DUPFD_CLOEXEC, 0);
    if (file->appends)
        return open(file->path, O_WRONLY | O_APPEND | O_CLOEXEC);
    int process = (int)syscall(PIDFD_OPEN_CALL, file->pid, 0);
    int fd = process >= 0 ? (int)syscall(PIDFD_GETFD_CALL, process, file->fd, 0) : -1;
    if (process >= 0)
        close(process);
    return fd;
}

static const char *name_cut_mark(const struct stream *stream, char path[PATH_MAX + 8])
{
    snprintf(path, PATH_MAX + 8, "%s.cut", stream->path);
    return path;
}

static void pour(const struct stream *stream, int fd, const char *name)
{
    char piece[PIECE_BYTES], mark[PATH_MAX + 8];
    ssize_t count = -1;
    int from = open(stream->path, O_RDONLY | O_CLOEXEC);
    while (from >= 0 && (count = read(from, piece, sizeof piece)) > 0 &&
           write_all(fd, piece, (size_t)count))
        ;
    if (count != 0 || access(name_cut_mark(stream, mark), F_OK) == 0)
        say("warning: %.400s lacks lines of earlier allocations: %s", name,
            count != 0 ? strerror(errno) : "onward had no room for them");
    if (from >= 0)
        close(from);
}

static void replay(const struct stream *stream)
{
    const struct stream_files *files = &stream->files;
    int fds[STREAM_MOST_FILES];
    bool needs_pipe = files->has_reader;
    for (int i = 0; i < files->count; i++) {
        fds[i] = stream->lacks[i] ? open_file(&files->at[i]) : -1;
        needs_pipe |= stream->lacks[i] && fds[i] < 0;
    }
    for (int i = 0; i < files->count; i++) {
        if (fds[i] >= 0 && !needs_pipe)
            pour(stream, fds[i], files->at[i].path);
        if (fds[i] >= 0)
            close(fds[i]);
    }
    if (needs_pipe) {
        pour(stream, stream->fd, "the command's output");
        await_reader(stream->fd);
    }
    save_record(stream, !is_file(stream->fd));
}

/* Release 0.6 has kept a copy of the whole file instead. */
static void adopt_older_copy(const struct stream *stream)
{
    char copy[2 * PATH_MAX];
    const char *path = stream->files.at[0].path;
    snprintf(copy, sizeof copy, "%s/logs/kept.%.200s", stream->run, strrchr(path, '/') + 1);
    bool has_lines = size_of(path) >= size_of(copy);
    if (rename(copy, stream->path) == 0 && has_lines)
        save_record(stream, false);
}

/* Both streams may end in one file, so all files are judged before the first one is written. */
void transcript_replay(const char *run, const char *job)
{
    int count = describe_streams(run, job);
    void (*handler)(int) = signal(SIGPIPE, SIG_IGN);
    for (struct stream *stream = streams; stream < streams + count; stream++) {
        if (is_file(stream->fd) || size_of(stream->path) > 0)
            find_files(stream);
        if (stream->files.count > 0 && access(stream->path, F_OK) != 0)
            adopt_older_copy(stream);
        json_t *record = load_record(stream);
        for (int i = 0; i < stream->files.count; i++)
            stream->lacks[i] = lacks_transcript(stream, &stream->files.at[i], record);
        json_decref(record);
    }
    for (const struct stream *stream = streams; stream < streams + count; stream++)
        if (size_of(stream->path) > 0)
            replay(stream);
    signal(SIGPIPE, handler);
}

void transcript_forget(const char *run)
{
    char mark[PATH_MAX + 8];
    describe_streams(run, "");
    for (int i = 0; i < 2; i++) {
        unlink(streams[i].path);
        unlink(name_cut_mark(&streams[i], mark));
    }
}

/* ---- the relay, which reads its standard input and writes to its standard output ---- */

struct relay {
    struct stream *stream;
    int transcript;
    int64_t allowed_bytes;
    bool is_piped, is_broken; /* The pipe has no reader any more. */
    double record_s;          /* when the first fingerprints are due */
};

static void write_transcript(struct relay *relay, const char *bytes, ssize_t size)
{
    char mark[PATH_MAX + 8];
    if (relay->transcript < 0)
        return;
    if (size > relay->allowed_bytes) /* The line's files need room too. */
        relay->allowed_bytes = job_files_room_bytes(relay->stream->run) / 8;
    if ((relay->allowed_bytes -= size) >= 0 && write_all(relay->transcript, bytes, (size_t)size))
        return;
    say("warning: the rest of the command's output is not kept for the next allocation: %s",
        relay->allowed_bytes < 0 ? "it would exceed ONWARD_FILES_MB, or half of the free room"
                                 : strerror(errno));
    (void)mkdir(name_cut_mark(relay->stream, mark), 0700);
    close(relay->transcript);
    relay->transcript = -1;
}

/* A batch system's signal ends a tee, while the task still computes its last steps. */
static bool pass_on(struct relay *relay)
{
    char piece[PIECE_BYTES];
    ssize_t count = read(STDIN_FILENO, piece, sizeof piece);
    if (count <= 0)
        return false;
    write_transcript(relay, piece, count);
    relay->is_broken |= !write_all(STDOUT_FILENO, piece, (size_t)count) && errno == EPIPE;
    for (int i = 0; relay->is_broken && i < relay->stream->files.count; i++) {
        int fd = open(relay->stream->files.at[i].path, O_WRONLY | O_APPEND | O_CLOEXEC);
        if (fd >= 0) {
            write_all(fd, piece, (size_t)count);
            close(fd);
        }
    }
    if (relay->record_s == 0)
        relay->record_s = clock_now_s() + reader_limit_s;
    return true;
}

static void take_fingerprints(struct relay *relay)
{
    static struct stream_files found;
    if (!relay->is_broken) {
        await_reader(STDOUT_FILENO);
        stream_files_find(STDOUT_FILENO, &found);
    }
    if (found.count > 0)
        relay->stream->files = found;
    save_record(relay->stream, relay->is_piped);
    relay->record_s = INFINITY;
}

/* Other writers may outlive the launcher, so only the pipe's end ends the relay. */
_Noreturn static void run_relay(struct relay *relay, int socket)
{
    sigset_t all;
    struct pollfd polled[] = {{STDIN_FILENO, POLLIN, 0}, {socket, POLLIN, 0}};
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, NULL);
    prctl(PR_SET_NAME, "onward-log");
    relay->transcript = open(relay->stream->path, O_WRONLY | O_CREAT | O_APPEND, 0600);
    if (relay->transcript < 0)
        say("warning: the command's output is not kept for the next allocation: %.400s: %s",
            relay->stream->path, strerror(errno));
    for (bool is_open = true; is_open;) {
        poll(polled, 2, relay->record_s == INFINITY ? -1 : LOOK_MS);
        is_open = !polled[0].revents || pass_on(relay);
        bool is_asked =
            polled[1].fd >= 0 && (!is_open || (polled[1].revents && !polled[0].revents));
        if (is_asked || (relay->record_s > 0 && clock_now_s() > relay->record_s))
            take_fingerprints(relay);
        if (is_asked) {
            close(socket);
            polled[1].fd = -1;
        }
    }
    _exit(0);
}

/* Returns whether the first launcher's stream was a pipe. */
static bool recall_files(struct stream *stream)
{
    json_t *record = load_record(stream);
    const json_t *list = json_object_get(record, "files");
    bool is_piped = json_is_true(json_object_get(record, "is_piped"));
    stream->is_merged =
        record ? json_is_true(json_object_get(record, "is_merged")) : stream->is_merged;
    stream->files.count = 0;
    for (size_t i = 0; i < json_array_size(list) && i < STREAM_MOST_FILES; i++) {
        char *path = channel_decode(json_object_get(json_array_get(list, i), "path"), NULL);
        if (path)
            snprintf(stream->files.at[stream->files.count++].path, PATH_MAX, "%s", path);
        free(path);
    }
    json_decref(record);
    return is_piped;
}

static void redirect(const struct stream *stream, int to)
{
    dup2(to, stream->fd);
    if (stream->is_merged)
        dup2(to, STDERR_FILENO);
    close(to);
}

static bool start_relay(struct stream *stream, bool is_successor)
{
    int ends[2];
    struct stat status;
    struct relay relay = {.stream = stream, .is_broken = is_successor && recall_files(stream)};
    relay.is_piped = relay.is_broken || !is_file(stream->fd);
    if (!relay.is_broken && (fstat(stream->fd, &status) != 0 || S_ISCHR(status.st_mode)))
        return true;
    if ((stream->real = fcntl(stream->fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1)) < 0 ||
        pipe2(ends, O_CLOEXEC) != 0)
        return false;
    pid_t pid = child_fork(&stream->relay);
    if (pid == 0) {
        dup2(ends[0], STDIN_FILENO);
        dup2(stream->real, STDOUT_FILENO);
        run_relay(&relay, child_detach(stream->relay.input));
    }
    close(ends[0]);
    if (pid > 0)
        redirect(stream, ends[1]);
    else
        close(ends[1]);
    return pid > 0;
}

void transcript_begin(const char *run, const char *job, bool is_successor)
{
    fflush(NULL);
    describe_streams(run, job);
    if (!start_relay(&streams[0], is_successor) ||
        (!streams[0].is_merged && !start_relay(&streams[1], is_successor)))
        say("warning: the command's output is not kept for the next allocation: %s",
            strerror(errno));
}

static void show_lost_lines(const struct stream *stream, int fd, const char *path)
{
    char *printed = shown_read_tail(path, SHOWN_TAIL_BYTES / 16),
         *arrived = shown_read_tail(stream->path, SHOWN_TAIL_BYTES);
    size_t length = printed && arrived ? shown_length(printed, arrived) : 0;
    if (length > 0)
        write_all(fd, printed + length, strlen(printed + length));
    free(printed);
    free(arrived);
}

void transcript_note_gap(void)
{
    streams[0].has_gap = true;
}

bool transcript_has_gap(void)
{
    return streams[0].has_gap;
}

void transcript_fill_gap(const char *rank_name)
{
    char path[2 * PATH_MAX];
    const char *run = streams[0].run;
    streams[0].has_gap = false;
    show_lost_lines(&streams[0], STDOUT_FILENO, line_files_path(path, run, JOB_FILES_PRINTED));
    snprintf(path, sizeof path, "%s/script/stdout.%.100s", run, rank_name);
    show_lost_lines(&streams[0], STDOUT_FILENO, path);
    snprintf(path, sizeof path, "%s/script/stderr.%.100s", run, rank_name);
    show_lost_lines(&streams[!streams[0].is_merged], STDERR_FILENO, path);
    for (int i = 0; i < streams[0].files.count; i++)
        say("warning: %.400s may lack or repeat lines that were printed just after the job "
            "script's node was lost",
            streams[0].files.at[i].path);
}

static void end_relay(struct stream *stream)
{
    struct pollfd socket = {.fd = stream->relay.input, .events = POLLIN};
    if (stream->relay.pid <= 0)
        return;
    fflush(NULL);
    redirect(stream, stream->real);
    shutdown(socket.fd, SHUT_WR);
    for (double end_s = clock_now_s() + relay_limit_s;
         poll(&socket, 1, LOOK_MS) <= 0 && clock_now_s() < end_s;)
        ;
    child_close(&stream->relay);
    stream->relay.pid = 0;
}

void transcript_end(void)
{
    end_relay(&streams[0]);
    end_relay(&streams[1]);
}

void transcript_leave_file(void)
{
    if (streams[0].relay.pid <= 0 || !is_file(streams[0].real))
        return;
    end_relay(&streams[0]);
    unlink(streams[0].path);
}
