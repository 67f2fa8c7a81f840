/* keeper.h - onward-keeper, the one process that the launcher runs on each host of a task.
 *
 * The keeper starts mpirun's daemons and the resident programs, and adopts all their orphans. It
 * talks to the launcher only through its standard input and output (channel.h). Without that
 * connection it awaits a new launcher for a while, or starts one. Then it kills everything below
 * it. */
#ifndef HOST_KEEPER_H
#define HOST_KEEPER_H

#include <limits.h>

#include "base/background.h"
#include "base/process/activity.h"
#include "base/process/child.h"
#include "core/supervisor/election.h"
#include "host/keeper/calls.h"
#include "host/keeper/channel.h"
#include "host/keeper/traffic.h"
#include "host/leftovers.h"
#include "host/programs/programs.h"
#include "host/programs/wire.h"
#include "host/session.h"

/* With this option the process only waits for the end of its input; see adoption.c. */
#define KEEPER_SESSION_OPTION "--session"

enum { KEEPER_BEATS_PER_DETECTION = 8, KEEPER_DAEMONS = 8 };

struct adoption {
    char address[WIRE_ADDRESS_BYTES]; /* "" if the launcher has no lease */
    int listener;
    int session; /* the connection to the process that holds the agent's session open, or -1 */
};

/* One look at the lease, or one try to take a term. A thread does it, see orphan.c. */
struct lease_access {
    struct background_task task;
    struct lease lease; /* what was read, or what is to be taken */
    bool is_running, takes, renews, has_succeeded;
    enum election_verdict errand;
};

struct orphan {
    struct lease_access access;
    struct election election;
    json_t *charter; /* NULL until the launcher has sent one */
    double silent_s, turned_s, looked_s;
    double passed_s; /* between the last two looks at the lease */
    bool misses_launcher, was_closed;
    struct lease won; /* the newest term that this keeper has won, and its launcher */
    enum election_verdict errand;
    struct child successor;
};

/* The thread owns `order` and `answer` while `order` is set. */
struct flushing {
    struct background_task task;
    json_t *order, *answer, *next;
};

/* The kernel's count of the processes that it has killed for memory on this host. */
struct memory_kills {
    uint64_t count, shortages; /* the second as in struct memory_use */
    double looked_s, risen_s;
};

struct keeper {
    struct memory_kills memory_kills;
    struct adoption adoption;
    struct orphan orphan;
    struct flushing flushing;
    bool is_local; /* The launcher runs on this host, so its death closes the channel. */
    struct channel channel;
    struct calls calls;
    const char *token; /* unique to this keeper; NULL: it was given none */
    struct traffic traffic;
    struct activity_meter activity, rank_activity;
    struct leftover_choice task; /* the task's processes on this host */
    const char *local_directory;
    uint64_t dying_since_ticks; /* A sweep waits for dying processes that were started later. */
    char run_directory[PATH_MAX];
    double detect_s, beat_s;
    double tidy_s;  /* when to remove the files of the processes that a sweep killed; 0: never */
    bool has_swept; /* Everything of the task on this host is a descendant by now. */
    bool has_parted;
    int daemon_output[2]; /* the pipe that all daemons write to */
    struct {
        struct child child; /* 0: the entry is free */
        json_int_t caller;
        struct session session;
    } daemons[KEEPER_DAEMONS];
    struct {
        int64_t newest, ended; /* Those up to `ended` are to be killed. */
        int64_t signalled;     /* the newest whose code has been asked to stop */
    } job_steps;
    struct child preloader;    /* outlives mpirun, with the imports of a script; 0: none */
    struct programs *programs; /* NULL until the launcher asks for some */
};

/* Tells the launcher that the keeper is alive, if that is due. */
void keeper_beat(struct keeper *keeper);
void keeper_send_output(void *keeper, int stream, const char *bytes, size_t size);

/* Carries out one order of the launcher. */
void orders_obey(struct keeper *keeper, const json_t *order);
/* Reaps the children that have ended, and reports on them. */
void orders_reap(struct keeper *keeper);
/* Removes the files that dead MPI processes left on this host. */
void orders_tidy(struct keeper *keeper);
/* Kills everything below the keeper but the resident programs, and the job step. */
void orders_end_mpirun(struct keeper *keeper);

/* Kills everything below the keeper. */
void orders_abandon(struct keeper *keeper);

/* Searches, terminates or kills the processes of a job step, as the order says. */
void job_steps_obey(struct keeper *keeper, const json_t *order);
/* Kills the job steps that have ended. Returns whether none of their processes is left. */
bool job_steps_kill(const struct keeper *keeper, double limit_s);

/* Returns the keeper's variables and then the given ones, with only the last of each name. */
struct texts orders_merge_environment(const json_t *given);

/* The order is carried out, and answered, in later turns. */
void flushing_obey(struct keeper *keeper, const json_t *order);
void flushing_turn(struct keeper *keeper);

/* Sends the stack of each process that the order names. Takes up to 1.5 s. */
void stacks_send(struct keeper *keeper, const json_t *order);
/* Returns whether the main thread of each process is in MPI's library. Takes as long. */
bool stacks_are_in_mpi(struct keeper *keeper, const pid_t *pids, size_t count);

/* Call the first in each turn. The second answers only if there has just been such a kill. */
void memory_kills_look(struct memory_kills *kills, bool is_urgent);
void memory_kills_tell(struct keeper *keeper, const json_t *order);

/* Answers only if one of the ranks that the order names has worked since the last such order. */
void work_look(struct keeper *keeper, const json_t *order);

/* Hands the launcher over to a keeper that already runs. Returns only if there is none. */
void adoption_offer(struct keeper *keeper);
/* Returns true if the channel now leads to a launcher that has just called. */
bool adoption_accept(struct keeper *keeper);

void orphan_take_charter(struct keeper *keeper, const json_t *order);
/* Call this in each turn. Returns false once the keeper must end its programs. */
bool orphan_turn(struct keeper *keeper, bool has_heard);
/* Hangs up, and waits for the launcher that this keeper has started. */
void orphan_close(struct keeper *keeper);

#endif
