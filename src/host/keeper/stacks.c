/* stacks.c - fetches the stacks of workers on this host (base/stack_dump.h). */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/match.h"
#include "base/process.h"
#include "base/stack_dump.h"
#include "host/keeper/keeper.h"

enum { STACK_BYTES = 16384 };

static const double answer_s = 1.5, look_s = 0.02;

struct dump {
    pid_t pid;
    int file; /* -1: the process was not asked */
    off_t size;
};

static void open_if_dump(void *context, const char *path, const char *target)
{
    struct dump *dump = context;
    if (dump->file < 0 && begins_with(target, "/memfd:" STACK_DUMP_FILE))
        dump->file = open(path, O_RDWR | O_TRUNC | O_CLOEXEC);
}

/* The signal would kill a process that has removed its handler. */
static bool has_handler(pid_t pid)
{
    char status[8192] = "";
    process_read_file(pid, "status", status, sizeof status);
    const char *mask = strstr(status, "SigCgt:");
    return mask && strtoull(mask + strlen("SigCgt:"), NULL, 16) >> (STACK_DUMP_SIGNAL - 1) & 1;
}

static struct dump ask(pid_t pid)
{
    struct dump dump = {.pid = pid, .file = -1};
    struct process process;
    /* The signal would disturb a debugger ('t'), and a stopped process ('T') cannot answer. */
    if (process_read(pid, &process) && !strchr("tT", process.state) && has_handler(pid))
        process_list_files(pid, open_if_dump, &dump);
    if (dump.file >= 0 && syscall(SYS_tgkill, pid, pid, STACK_DUMP_SIGNAL) != 0)
        wire_close(&dump.file);
    return dump;
}

/* A stack has no mark at its end, so it counts as whole once it has stopped growing. */
static bool is_written(struct dump *dump)
{
    off_t before = dump->size;
    if (dump->file < 0)
        return true;
    dump->size = lseek(dump->file, 0, SEEK_END);
    return before > 0 && dump->size == before;
}

/* A thread that waits for a file server or a driver takes no signal. */
static void describe_state(pid_t pid, char *text, size_t text_bytes)
{
    struct process process;
    char function[128] = "";
    process_read_file(pid, "wchan", function, sizeof function);
    if (process_read(pid, &process))
        snprintf(text, text_bytes, "no stack: the process is in state %c%s%s\n", process.state,
                 strlen(function) > 1 ? ", in the kernel's " : "",
                 strlen(function) > 1 ? function : "");
    else
        snprintf(text, text_bytes, "no stack: the process has ended\n");
}

static void send_dump(struct keeper *keeper, struct dump *dump)
{
    char text[STACK_BYTES] = "";
    if (dump->file < 0 || pread(dump->file, text, sizeof text - 1, 0) <= 0)
        describe_state(dump->pid, text, sizeof text);
    wire_close(&dump->file);
    channel_send(&keeper->channel, json_pack("{s:o, s:i}", "stack",
                                             channel_encode(text, strlen(text)), "pid", dump->pid));
}

static void await_dumps(struct keeper *keeper, struct dump *dumps, size_t count)
{
    size_t written = 0;
    for (double end_s = clock_now_s() + answer_s; written < count && clock_now_s() < end_s;) {
        sleep_s(look_s);
        keeper_beat(keeper);
        written = 0;
        for (size_t i = 0; i < count; i++)
            written += is_written(&dumps[i]);
    }
}

void stacks_send(struct keeper *keeper, const json_t *order)
{
    const json_t *pids = json_object_get(order, "pids");
    struct dump *dumps = calloc(json_array_size(pids) + 1, sizeof *dumps);
    size_t count = dumps ? json_array_size(pids) : 0;
    for (size_t i = 0; i < count; i++)
        dumps[i] = ask((pid_t)json_integer_value(json_array_get(pids, i)));
    await_dumps(keeper, dumps, count);
    for (size_t i = 0; i < count; i++)
        send_dump(keeper, &dumps[i]);
    free(dumps);
}

/* The signal would cut a sleep short, so a process gets it only while it runs. */
bool stacks_are_in_mpi(struct keeper *keeper, const pid_t *pids, size_t count)
{
    struct process process;
    struct dump *dumps = calloc(count + 1, sizeof *dumps);
    size_t asked = 0;
    for (; dumps && asked < count && process_read(pids[asked], &process) && process.state == 'R';
         asked++)
        dumps[asked] = ask(pids[asked]);
    await_dumps(keeper, dumps, asked);
    bool are_in_mpi = asked == count;
    for (size_t i = 0; i < asked; i++) {
        char text[STACK_BYTES] = "";
        are_in_mpi &= dumps[i].file >= 0 && pread(dumps[i].file, text, sizeof text - 1, 0) > 0 &&
                      strstr(text, "/libmpi");
        wire_close(&dumps[i].file);
    }
    free(dumps);
    return are_in_mpi;
}
