/* process.h - reads facts about a process of this host from /proc. Thread-safe. */
#ifndef BASE_PROCESS_H
#define BASE_PROCESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct process {
    pid_t pid, parent;
    char state; /* R S D T ..., as in proc(5) */
};

/* Returns false if the process does not exist or is a zombie. */
bool process_read(pid_t pid, struct process *process);

struct stop_watch {
    uint64_t mark;
    int looks;
};

/* Returns how many looks in a row have found the process in the same stop by a signal. A clock
 * would mislead, because a batch system may suspend the caller together with the process. */
int process_look_for_stop(struct stop_watch *watch, pid_t pid);

/* Returns the wait status of a process that a signal has killed, even while the kernel is still
 * freeing its memory. Returns 0 for any other process. */
int process_killed_status(pid_t pid);

/* Returns the present time in the clock ticks that a process's start is noted in. */
uint64_t process_ticks_now(void);
/* Returns the seconds since the process was started, rounded up to a tick, or -1. */
double process_age_s(pid_t pid);
/* Returns whether a process of this user has begun to exit, and has not yet released all that it
 * holds. Only processes count that were started after `since_ticks`. */
bool process_is_any_dying(uint64_t since_ticks);

/* Returns whether the process runs `program`, a name of 1 to 15 bytes without a path. */
bool process_is_called(pid_t pid, const char *program);

/* Reads up to room - 1 bytes of /proc/PID/name and appends a NUL. Returns the length, or 0 on
 * failure. */
size_t process_read_file(pid_t pid, const char *name, char *bytes, size_t room);

/* Calls `take` for each open file of the process, with its path below /proc and that link's
 * target, which is cut after 63 bytes. */
void process_list_files(pid_t pid,
                        void (*take)(void *context, const char *path, const char *target),
                        void *context);

#endif
