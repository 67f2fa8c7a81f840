/* mpirun.h - manages the process, the output and the log of one mpirun. */
#ifndef LAUNCH_MPIRUN_H
#define LAUNCH_MPIRUN_H

#include "base/process/child.h"
#include "launch/follow/output.h"
#include "launch/hosts/allot.h"
#include "store/rundir/rundir.h"

struct mpirun {
    struct child child;
    struct output output, error_output; /* The keepers' output goes here too. */
    struct session session;
    int log_fd;
    char log[4096]; /* the path of the log */
    double begun_s; /* when mpirun was started */
    int64_t start;  /* its number among the starts of this launcher */
    uint32_t rank_count;
    bool was_killed;    /* The launcher ended it, so its status says nothing. */
    bool has_told_loss; /* mpirun_gives_up() has seen the report of a lost host. */
};

void mpirun_init(struct mpirun *mpirun);

/* Starts the allotment's command, and takes its session directory over. */
int mpirun_start(struct mpirun *mpirun, const struct rundir *rundir, const struct viewer *viewer,
                 struct allotment *allotment, int64_t incarnation, struct error *error);

/* Forwards mpirun's output. Never blocks. */
void mpirun_pump(struct mpirun *mpirun);
/* Keeps its output from the user, but not from the log. */
void mpirun_mute(struct mpirun *mpirun, bool is_muted);
/* Kills mpirun and all that it started on this host, but spares the standby. Returns false if a
 * process is left. */
bool mpirun_kill(struct mpirun *mpirun, pid_t standby);
/* Kills a standby and closes it. Its ranks and daemons end by themselves. */
void mpirun_abandon(struct mpirun *standby);
/* Shows the rest of the output, and returns the struct to the state of mpirun_init. */
void mpirun_close(struct mpirun *mpirun);

/* Returns true if mpirun exited by itself with this status. */
bool mpirun_exited_with(const struct mpirun *mpirun, int exit_status);
/* Returns the host whose daemon mpirun reported as lost, or NULL. */
const char *mpirun_lost_host(const struct mpirun *mpirun);
/* Makes mpirun_lost_host() name a host whose loss was hidden from mpirun. */
void mpirun_note_lost_host(struct mpirun *mpirun, const char *name);
/* Returns true, once, after this mpirun has reported the loss of a host. The same report from an
 * mpirun that the program runs does not count. */
bool mpirun_gives_up(struct mpirun *mpirun);
/* Returns the last line that mpirun wrote, or "". */
const char *mpirun_last_line(const struct mpirun *mpirun);

#endif
