/* leftovers.h - finds and kills a task's processes on this host. They are recognised by
 * ONWARD_TASK, ONWARD_DIR and ONWARD_INCARNATION in their initial environment. */
#ifndef HOST_LEFTOVERS_H
#define HOST_LEFTOVERS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* A keeper and its programs carry this variable as HOST/TOKEN. Each keeper has its own token. */
#define LEFTOVERS_MARK "ONWARD_KEPT"

/* A filter for processes. It never matches the caller and its ancestors. */
struct leftover_choice {
    const char *task, *base; /* as in ONWARD_TASK and ONWARD_DIR */
    int64_t before;          /* matches only incarnations below this; 0 matches all */
    pid_t pid;               /* matches only this process; 0 matches all */
    /* The caller's own mark, or NULL. Of the marked processes, only those of an earlier keeper of
     * the same host match: one machine may be listed under several names. */
    const char *mark;
    /* If `last` is not 0, the filter instead matches the task's job steps of these numbers
     * (base/job_step.h). Unless `variable` is NULL, a process must have that one too. With `pid`,
     * a process of either kind matches. */
    struct {
        int64_t first, last;
        const char *variable;
    } job_steps;
};

/* Kills the matching processes until none is left or limit_s is over. Their descendants die too,
 * unless choice->pid is set. Returns how many are left, or -1 if /proc cannot be read. */
int leftovers_kill(const struct leftover_choice *choice, double limit_s);

/* Sends a signal to the program of each rank that matches, through its onward-rank. */
void leftovers_signal_ranks(const struct leftover_choice *choice, int number);

void leftovers_signal(const struct leftover_choice *choice, int number);
/* Sends a signal to the matching processes of `program`, or to all if none has that name. A parent
 * of such a process is a wrapper, and is spared. Returns whether any process has got the signal. */
bool leftovers_signal_code(const struct leftover_choice *choice, const char *program, int number);

/* Returns how many values `rank_variable` has among the matching processes. *task_count receives
 * the value of the choice's variable, or 0. */
uint32_t leftovers_count_tasks(const struct leftover_choice *choice, const char *rank_variable,
                               uint32_t *task_count);

/* Returns whether a daemon of mpirun matches, and is not stopped. */
bool leftovers_have_daemon(const struct leftover_choice *choice);

/* Returns whether the process belongs to any job step of the task. */
bool leftovers_is_of_step(const struct leftover_choice *task, pid_t pid);

/* Returns the ONWARD_INCARNATION of a process, or 0. */
int64_t leftovers_incarnation(pid_t pid);

#endif
