/* process.c - see process.h. */
#include "base/process.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum { STAT_BYTES = 512, STATUS_BYTES = 16384 };

size_t process_read_file(pid_t pid, const char *name, char *bytes, size_t room)
{
    char path[64];
    size_t size = 0;
    ssize_t got;
    snprintf(path, sizeof path, "/proc/%ld/%.20s", (long)pid, name);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    while (fd >= 0 && size < room - 1 && (got = read(fd, bytes + size, room - 1 - size)) > 0)
        size += (size_t)got;
    if (fd >= 0)
        close(fd);
    bytes[size] = '\0';
    return size;
}

/* In /proc/PID/stat, state and parent follow the command name in parentheses. The name may itself
 * contain ")", so the last one counts. */
bool process_read(pid_t pid, struct process *process)
{
    char text[STAT_BYTES];
    int parent;
    process_read_file(pid, "stat", text, sizeof text);
    const char *name_end = strrchr(text, ')');
    if (!name_end || sscanf(name_end + 1, " %c %d", &process->state, &parent) != 2)
        return false;
    process->pid = pid;
    process->parent = (pid_t)parent;
    return process->state != 'Z' && process->state != 'X';
}

/* The kernel counts each stop as a voluntary context switch. */
static uint64_t stop_mark(pid_t pid)
{
    static const char key[] = "\nvoluntary_ctxt_switches:";
    char text[STATUS_BYTES];
    struct process process;
    if (!process_read(pid, &process) || process.state != 'T')
        return 0;
    process_read_file(pid, "status", text, sizeof text);
    const char *line = strstr(text, key);
    return 1 + (line ? strtoull(line + strlen(key), NULL, 10) : 0);
}

int process_look_for_stop(struct stop_watch *watch, pid_t pid)
{
    uint64_t mark = pid > 0 ? stop_mark(pid) : 0;
    watch->looks = mark == 0 ? 0 : mark == watch->mark ? watch->looks + 1 : 1;
    watch->mark = mark;
    return watch->looks;
}

int process_killed_status(pid_t pid)
{
    enum { EXITING = 0x4 }; /* the kernel's PF_EXITING */
    char text[4 * STAT_BYTES];
    unsigned flags;
    process_read_file(pid, "stat", text, sizeof text);
    const char *name_end = strrchr(text, ')'), *exit_code = strrchr(text, ' ');
    if (!name_end || !exit_code ||
        sscanf(name_end + 1, " %*c %*d %*d %*d %*d %*d %u", &flags) != 1 || !(flags & EXITING))
        return 0;
    int status = (int)strtol(exit_code, NULL, 10);
    return WIFSIGNALED(status) ? status : 0;
}

bool process_is_called(pid_t pid, const char *program)
{
    char name[64];
    return process_read_file(pid, "comm", name, sizeof name) > 0 &&
           strcspn(name, "\n") == strlen(program) && !strncmp(name, program, strlen(program));
}

void process_list_files(pid_t pid,
                        void (*take)(void *context, const char *path, const char *target),
                        void *context)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/fd", (int)pid);
    DIR *directory = opendir(path);
    if (!directory)
        return;
    for (const struct dirent *entry; (entry = readdir(directory));) {
        char target[64] = "";
        snprintf(path, sizeof path, "/proc/%d/fd/%.16s", (int)pid, entry->d_name);
        if (readlink(path, target, sizeof target - 1) > 0)
            take(context, path, target);
    }
    closedir(directory);
}
