/* rundir_event.c - events.jsonl, the task's log, with one JSON object per line.
 *
 * A full disk or a dead host may cut a line short. The next write then starts with a newline, so no
 * other line is spoiled. Events that cannot be written wait in a bounded buffer for the next event
 * or status. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "base/private_mode.h"
#include "store/rundir/run_file.h"
#include "store/rundir/rundir_internal.h"

enum { KEPT_LIMIT_BYTES = 1 << 18, MOST_UNREAD = 1 << 16 };

static const char *const event_names[] = {
    "start", "registered", "epoch",   "lost",       "joined",  "drained",  "spawned", "restore",
    "leave", "relaunch",   "request", "checkpoint", "warning", "complete", "failed",  "stopped",
    "ended", "slow",       "shares",  "heavy",      "outage",  "guess",    NULL};

static bool last_line_is_whole(int fd)
{
    char last;
    off_t size = lseek(fd, 0, SEEK_END);
    return size <= 0 || pread(fd, &last, 1, size - 1) != 1 || last == '\n';
}

json_t *rundir_make_event(const struct rundir *rundir, const char *event, int64_t epoch,
                          int64_t step, json_t *extra)
{
    char time[40];
    time_text(time, sizeof time);
    json_t *root = json_pack("{s:s, s:I, s:I, s:I, s:s}", "time", time, "incarnation",
                             (json_int_t)rundir->incarnation, "epoch", (json_int_t)epoch, "step",
                             (json_int_t)step, "event", event);
    if (root && (!extra || json_object_update_missing(root, extra) == 0))
        return root;
    json_decref(root);
    return NULL;
}

/* Returns the event's line between two newlines, or NULL if memory runs out. */
static char *make_line(const json_t *event)
{
    char *text = json_dumps(event, JSON_COMPACT);
    size_t length = text ? strlen(text) : 0;
    char *line = text ? malloc(length + 3) : NULL;
    if (line) {
        line[0] = '\n';
        memcpy(line + 1, text, length);
        memcpy(line + 1 + length, "\n", 2);
    }
    free(text);
    return line;
}

/* Appends a line from make_line to the buffer, or drops the line if the buffer is full. */
static void keep(struct rundir *rundir, const char *line)
{
    size_t at = rundir->kept_bytes, size = strlen(line) - (at > 0 ? 1 : 0);
    char *kept = at + size < KEPT_LIMIT_BYTES ? realloc(rundir->kept, at + size + 1) : NULL;
    if (!kept) {
        rundir->dropped++;
        return;
    }
    memcpy(kept + at, line + (at > 0 ? 1 : 0), size + 1);
    rundir->kept = kept;
    rundir->kept_bytes = at + size;
}

/* Removes the fully written lines from the buffer. The rest still starts with a newline. */
static void forget_written(struct rundir *rundir, size_t written)
{
    while (written > 0 && rundir->kept[written - 1] != '\n')
        written--;
    if (written < 2)
        return;
    size_t left = rundir->kept_bytes - (written - 1);
    memmove(rundir->kept, rundir->kept + written - 1, left + 1);
    rundir->kept_bytes = left > 1 ? left : 0;
}

/* Appends the whole buffer with one write. NFS shows that to other hosts once the file is closed.
 */
static int append_kept(struct rundir *rundir, struct error *error)
{
    char path[PATH_MAX];
    int code = file_join(path, sizeof path, rundir->path, "events.jsonl", error);
    if (code != ONWARD_OK)
        return code;
    int fd = open(path, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, private_mode(path, 0644));
    if (fd < 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    size_t skipped = last_line_is_whole(fd) ? 1 : 0;
    errno = ENOSPC; /* a short write means a full disk */
    ssize_t written = write(fd, rundir->kept + skipped, rundir->kept_bytes - skipped);
    int problem = errno;
    if (close(fd) != 0)
        problem = errno;
    else if (written > 0)
        forget_written(rundir, (size_t)written + skipped);
    return rundir->kept_bytes == 0 ? ONWARD_OK
                                   : error_set_errno(error, ONWARD_ERR_IO, problem, "%s", path);
}

static void tell_dropped(struct rundir *rundir)
{
    char text[80];
    snprintf(text, sizeof text, "%u events before this one could not be written", rundir->dropped);
    json_t *extra = json_pack("{s:s}", "text", text);
    rundir->dropped = 0;
    rundir_event(rundir, "warning", 0, 0, extra, NULL);
    json_decref(extra);
}

int rundir_write_kept(struct rundir *rundir, struct error *error)
{
    if (rundir->kept_bytes == 0)
        return ONWARD_OK;
    int code = append_kept(rundir, error);
    if (code == ONWARD_OK && rundir->dropped > 0)
        tell_dropped(rundir);
    return code;
}

int rundir_log(struct rundir *rundir, json_t *event, struct error *error)
{
    char *line = make_line(event);
    if (!line)
        return error_set(error, ONWARD_ERR_MEMORY, "an event cannot be put into JSON");
    if (rundir->unread && json_array_size(rundir->unread) < MOST_UNREAD)
        json_array_append(rundir->unread, event);
    keep(rundir, line);
    free(line);
    return rundir_write_kept(rundir, error);
}

void rundir_remember_events(struct rundir *rundir)
{
    json_decref(rundir->unread);
    rundir->unread = json_array();
}

json_t *rundir_take_events(struct rundir *rundir)
{
    json_t *unread = rundir->unread, *empty = unread ? json_array() : NULL;
    if (!empty)
        return NULL;
    rundir->unread = empty;
    return unread;
}

int rundir_event(struct rundir *rundir, const char *event, int64_t epoch, int64_t step,
                 json_t *extra, struct error *error)
{
    if (!is_one_of(event, event_names))
        return error_set(error, ONWARD_ERR_ARGUMENT, "event \"%s\": not one of the documented",
                         event);
    json_t *whole = rundir_make_event(rundir, event, epoch, step, extra);
    int code = rundir_log(rundir, whole, error);
    json_decref(whole);
    return code;
}

static int add_loss(struct run_told *told, json_int_t member)
{
    uint32_t *grown = realloc(told->losses, (told->loss_count + 1) * sizeof *grown);
    if (!grown)
        return ONWARD_ERR_MEMORY;
    told->losses = grown;
    grown[told->loss_count++] = (uint32_t)member;
    return ONWARD_OK;
}

static int take_line(const struct rundir *rundir, const char *line, struct run_told *told)
{
    int code = ONWARD_OK;
    /* Most lines need no parsing. An epoch event always has the key "workers". */
    if (!strstr(line, "\"lost\"") && !strstr(line, "\"workers\""))
        return code;
    json_t *root = json_loads(line, 0, NULL);
    const char *event = json_string_value(json_object_get(root, "event"));
    json_int_t member = json_integer_value(json_object_get(root, "member"));
    json_int_t epoch = json_integer_value(json_object_get(root, "epoch"));
    bool is_meant =
        event && json_integer_value(json_object_get(root, "incarnation")) == rundir->incarnation;
    if (event && !strcmp(event, "lost"))
        told->lost_ever++;
    if (is_meant && !strcmp(event, "lost") && member > 0 && member <= UINT32_MAX)
        code = add_loss(told, member);
    else if (is_meant && !strcmp(event, "epoch") && epoch > told->epoch)
        told->epoch = epoch;
    json_decref(root);
    return code;
}

int rundir_read_told(const struct rundir *rundir, struct run_told *told, struct error *error)
{
    char path[PATH_MAX], *line = NULL;
    size_t room = 0;
    *told = (struct run_told){0};
    int code = file_join(path, sizeof path, rundir->path, "events.jsonl", error);
    FILE *file = code == ONWARD_OK ? fopen(path, "re") : NULL;
    if (!file)
        return code != ONWARD_OK ? code : error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    while (code == ONWARD_OK && getline(&line, &room, file) > 0)
        if (take_line(rundir, line, told) != ONWARD_OK)
            code = error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", path);
    free(line);
    fclose(file);
    return code;
}

json_t *rundir_encode_message(const struct user_message *message)
{
    struct user_message mended = *message;
    json_t *keys = json_pack("{s:s}", "text", run_file_mend_text(mended.text));
    if (message->id != MESSAGE_NONE)
        json_object_update_new(
            keys, json_pack("{s:s, s:[]}", "message", message_name(message->id), "fields"));
    for (int i = 0; i < message->field_count; i++)
        json_array_append_new(json_object_get(keys, "fields"),
                              json_string(run_file_mend_text(mended.fields[i])));
    return keys;
}
