/* process.c - see process.h. */
#include "base/process.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/file_head.h"

enum { EXITING = 0x4 }; /* the kernel's PF_EXITING */
enum { STAT_BYTES = 512, STATUS_BYTES = 16384, START_FIELD = 22 };

size_t process_read_file(pid_t pid, const char *name, char *bytes, size_t room)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%ld/%.32s", (long)pid, name);
    return file_head(path, bytes, room);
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

uint64_t process_ticks_now(void)
{
    struct timespec now = {0};
    uint64_t ticks_per_s = (uint64_t)sysconf(_SC_CLK_TCK);
    clock_gettime(CLOCK_BOOTTIME, &now);
    return (uint64_t)now.tv_sec * ticks_per_s + (uint64_t)now.tv_nsec * ticks_per_s / 1000000000;
}

double process_age_s(pid_t pid)
{
    char text[STAT_BYTES];
    process_read_file(pid, "stat", text, sizeof text);
    const char *at = strrchr(text, ')');
    for (int field = 2; at && field < START_FIELD; field++)
        at = strchr(at + 1, ' ');
    return at ? ((double)process_ticks_now() + 1 - strtod(at, NULL)) / (double)sysconf(_SC_CLK_TCK)
              : -1;
}

/* A program may end its first thread, and go on in the others. */
static bool has_living_thread(pid_t pid)
{
    char path[64], text[STAT_BYTES];
    const struct dirent *entry;
    unsigned flags = EXITING;
    snprintf(path, sizeof path, "/proc/%d/task", (int)pid);
    DIR *threads = opendir(path);
    while (threads && (flags & EXITING) && (entry = readdir(threads)) != NULL) {
        process_read_file(atoi(entry->d_name), "stat", text, sizeof text);
        const char *at = strrchr(text, ')');
        if (at && sscanf(at + 1, " %*s %*s %*s %*s %*s %*s %u", &flags) != 1)
            flags = EXITING;
    }
    if (threads)
        closedir(threads);
    return !(flags & EXITING);
}

/* A process shows as a zombie once its first thread has ended. Its last thread frees the memory. */
static bool is_dying(pid_t pid, uint64_t since_ticks)
{
    char text[STATUS_BYTES], state;
    unsigned flags, user;
    long threads;
    unsigned long long start_ticks;
    process_read_file(pid, "stat", text, sizeof text);
    const char *at = strrchr(text, ')');
    if (!at ||
        sscanf(at + 1,
               " %c %*s %*s %*s %*s %*s %u %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %ld %*s %llu",
               &state, &flags, &threads, &start_ticks) != 4 ||
        !(flags & EXITING) || (state == 'Z' && threads < 2) || start_ticks < since_ticks)
        return false;
    process_read_file(pid, "status", text, sizeof text);
    at = strstr(text, "\nUid:");
    return at && sscanf(at, " Uid: %u", &user) == 1 && user == getuid() &&
           (state != 'Z' || !has_living_thread(pid));
}

bool process_is_any_dying(uint64_t since_ticks)
{
    const struct dirent *entry;
    bool is_found = false;
    DIR *table = opendir("/proc");
    while (table && !is_found && (entry = readdir(table)) != NULL)
        is_found = atoi(entry->d_name) > 0 && is_dying(atoi(entry->d_name), since_ticks);
    if (table)
        closedir(table);
    return is_found;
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
