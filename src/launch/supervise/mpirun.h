/* mpirun.h - manages the process, the output and the log of each successive mpirun. */
#ifndef LAUNCH_MPIRUN_H
#define LAUNCH_MPIRUN_H

#include "base/process/child.h"
#include "launch/follow/output.h"
#include "launch/hosts/places.h"
#include "store/rundir/rundir.h"

struct mpirun {
    struct child child;
    struct output output, error_output;
    int log_fd;
    char log[4096];      /* the path of the log */
    double begun_s;      /* when mpirun was started */
    bool is_early;       /* This mpirun belongs to the next incarnation (early.c). */
    bool has_told_loss;  /* mpirun_gives_up() has seen the report of a lost host. */
    bool has_started;    /* Some mpirun has run, so any host may hold remains of the task. */
    int64_t start_count; /* Counts the restarts, to give each a number. */
};

void mpirun_init(struct mpirun *mpirun);

/* Numbers the next start and exports the number for its members. Call this before allot_command,
 * which passes the environment on. */
void mpirun_name_start(struct mpirun *mpirun, struct rundir *rundir);
int mpirun_start(struct mpirun *mpirun, const struct rundir *rundir, struct display *display,
                 char *const *command, int64_t incarnation, struct error *error);

/* Reaps processes that ended and forwards mpirun's output. Never blocks. */
void mpirun_look(struct mpirun *mpirun);
/* Kills mpirun and all that it started on this host. Returns false if a process is left. */
bool mpirun_kill(struct mpirun *mpirun);
/* Shows the rest of mpirun's output. Call this once all its processes are gone. */
void mpirun_close(struct mpirun *mpirun);

/* Returns true if mpirun exited by itself with this status. */
bool mpirun_exited_with(const struct mpirun *mpirun, int exit_status);
/* Returns true if mpirun reported the loss of this host, or of any host if place is NULL. */
bool mpirun_lost(const struct mpirun *mpirun, const struct place *place);
/* Returns true, once, after this mpirun has reported the loss of a host. The same report from an
 * mpirun that the program runs does not count. */
bool mpirun_gives_up(struct mpirun *mpirun);
/* Returns the last line that mpirun wrote, or "". */
const char *mpirun_last_line(const struct mpirun *mpirun);

#endif
