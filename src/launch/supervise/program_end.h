/* program_end.h - follows the user's program from the task's last step to its exit.
 *
 * A program writes its results after its loop, and after onward_close. So the task is complete only
 * when all workers have exited with status 0, and no other process has failed by itself. */
#ifndef LAUNCH_PROGRAM_END_H
#define LAUNCH_PROGRAM_END_H

#include "launch/supervise/monitor.h"

struct program_end {
    struct task *task;
    struct monitor *monitor;
    json_t *members;   /* the last lineup, by the keys of find_member; NULL: it is not read yet */
    bool runs;         /* A process of the program still runs on a host that answers. */
    bool spawned_runs; /* That holds for a spawned process. */
    struct {
        char text[256];  /* "": the program has not failed */
        int exit_status; /* as a shell reports it; 0: the end is unknown, or onward has caused it */
        bool is_cut;     /* The launcher kills a process that still runs. */
    } failure;
};

/* Call this before each start of mpirun. */
int program_end_begin(struct program_end *end, struct error *error);
void program_end_close(struct program_end *end);

/* Updates `runs` and `spawned_runs`. Both are false until the last step is complete. */
void program_end_look(struct program_end *end);
/* Fills in `failure`. Call this before the launcher kills what is left. */
void program_end_judge(struct program_end *end, bool has_lost_host);
/* Makes the completion record count, or removes it after a failure. */
int program_end_record(struct program_end *end, struct error *error);

#endif
