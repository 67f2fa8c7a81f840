/* supervisor.h - decides when mpirun starts, on which hosts, and when the task is over.
 *
 * The supervisor is a state machine without I/O. The launcher passes in what it has seen as events,
 * and carries out the actions that come back. All events but SUPERVISOR_TICK only record a fact. A
 * tick weighs the facts, so the order of the events between two ticks does not matter.
 *
 * Some actions have an answer, which the launcher must pass in before the next tick. The launcher
 * may read the structs, but changes them only by events. See doc/developers/supervisor.md. */
#ifndef CORE_SUPERVISOR_H
#define CORE_SUPERVISOR_H

#include <stdbool.h>
#include <stdint.h>

#include "core/supervisor/budget.h"
#include "core/supervisor/refill.h"

enum { SUPERVISOR_MAX_HOSTS = 4096 };

enum task_state {
    TASK_REACHING,          /* The keepers of all hosts are starting. */
    TASK_WAITING_FOR_HOSTS, /* The hosts that answer have too few slots. */
    TASK_CLAIMING,          /* The next incarnation is being claimed in the run directory. */
    TASK_WAITING_FOR_DISK,  /* The claim could not be written. */
    TASK_RUNNING,           /* mpirun runs. */
    TASK_WARMING,           /* mpirun runs, and resident programs start for a changeover. */
    TASK_STANDBY,           /* The next mpirun starts beside the running one. */
    TASK_YIELDING,          /* The running mpirun was asked to stop for the next one. */
    TASK_SETTLING,          /* The incarnation is over, and mpirun may exit by itself. */
    TASK_SWEEPING,          /* The keepers kill what is left of the incarnation. */
    TASK_GATHERING,         /* A restart waits for its pause, and for lost hosts. */
    TASK_PAUSING,           /* A restart waits for the end of an outage. */
    TASK_FLUSHING,          /* The newest copies on the hosts become a checkpoint. */
    TASK_ENDING,            /* The keepers clean up and exit. */
    TASK_ENDED,
    TASK_STATE_COUNT
};

enum host_state {
    HOST_LOST,     /* The host has no keeper. */
    HOST_REACHING, /* The agent runs, and the keeper has not answered yet. */
    HOST_IDLE,     /* The keeper answers, and mpirun does not use the host. */
    HOST_WORKING,  /* The running mpirun uses the host. */
    HOST_SWEEPING, /* The keeper kills what is left of an incarnation. */
    HOST_PARTING,  /* The keeper cleans up and exits. */
    HOST_RELEASED, /* The task needs nothing more of the host. */
    HOST_STATE_COUNT
};

/* What the operator or the batch system wants of a host. */
enum host_standing {
    STANDING_LISTED,   /* The task may use the host. */
    STANDING_UNLISTED, /* The host left the list, but is used while the others are too few. */
    STANDING_DRAINED,  /* The host is unused until the operator asks for it again. */
    STANDING_RETIRED,  /* The host left the list, and is unused. */
    STANDING_LEAVING   /* The host goes back to the batch system, so mpirun must let go of it. */
};

/* How an incarnation ended. If several apply, the first in this list counts. */
enum outcome {
    OUTCOME_COMPLETE,  /* The completion record exists. */
    OUTCOME_ENDED,     /* The controller reports that the task ended without completing. */
    OUTCOME_POISON,    /* One subtask of one step killed one worker after another. */
    OUTCOME_NEEDS_MPI, /* A resident program found that it must be an MPI process. */
    OUTCOME_GONE,      /* mpirun exited or gave up, and the task recorded no end. */
    OUTCOME_KILLED,    /* The task did not stop in time after a request to stop. */
    OUTCOME_OVERDUE,   /* The task did not yield in time to the next mpirun. */
    OUTCOME_HOST_LOST, /* The keeper of a working host is gone or silent. */
    OUTCOME_CUT_OFF,   /* Only a restart can remove a silent host or member. */
    OUTCOME_SILENT,    /* The controller fell silent, or never reported. */
    OUTCOME_UNSTARTED, /* The system had no process, memory or descriptor for mpirun. */
    OUTCOME_NONE
};

/* Why the task is over. */
enum task_ending {
    ENDING_NONE,
    ENDING_COMPLETE,
    ENDING_AS_REPORTED,      /* The controller's status has the reason. */
    ENDING_UNRECORDED,       /* The members ended in order, but the disk had no room to say so. */
    ENDING_STOPPED_EARLY,    /* A stop came before the first step. */
    ENDING_STOPPED_WAITING,  /* A stop came while the task waited for hosts. */
    ENDING_STOPPED_ABRUPTLY, /* The task was to stop, and its members could not do that. */
    ENDING_KILLED,           /* The task did not stop as asked. */
    ENDING_TOO_FEW,          /* The hosts that answer have too few slots. */
    ENDING_REFUSED,          /* A new task has too few slots from the beginning. */
    ENDING_NO_ROOM,          /* The claim could not be written in time. */
    ENDING_POISON,
    ENDING_HOPELESS,  /* The program failed by itself before it opened the task. */
    ENDING_REPEATED,  /* The program failed alike at the same step in two starts. */
    ENDING_STUCK,     /* Several incarnations made no progress. */
    ENDING_NO_BUDGET, /* No restart is left. */
    ENDING_OUTAGE,    /* An outage has lasted too long. */
    ENDING_ERROR      /* The launcher met an error, or another launcher took the task. */
};

/* Why mpirun is replaced although nothing has failed. */
enum change { CHANGE_NONE, CHANGE_HOSTS_LEAVE, CHANGE_HOSTS_COME, CHANGE_REFILL };

struct supervisor_policy {
    uint32_t min_workers;
    int max_restarts;
    double detect_s;        /* A keeper that is silent for longer is lost. */
    double wait_s;          /* how long to wait for hosts if there are too few */
    double start_s;         /* the limit for starting programs, and for starting a standby mpirun */
    double stop_s;          /* the limit for the task to accept a request to stop or yield */
    double settle_s;        /* the limit for mpirun to exit after the task has ended */
    double grace_s;         /* Extends settle_s so that the members' children can exit. */
    double disk_s;          /* how long a claim waits for a run directory that cannot be written */
    double outage_s;        /* how long an outage is waited out; 0: not at all */
    double idle_s;          /* the least limit of hang.c; 0: ranks are not judged there */
    double end_idle_s;      /* how long a program may idle after the last step; 0: for ever */
    double health_check_s;  /* how much longer a keeper may take for its first answer */
    double job_end_s;       /* when the batch job ends, on the clock of the events; 0: unknown */
    bool is_new;            /* The task has never run. */
    bool is_requeued;       /* An earlier allocation of the job has completed steps. */
    bool is_flushable;      /* as in struct aftermath */
    bool is_plain;          /* The program does not use libonward. */
    bool is_resident;       /* The keepers run the programs, and mpirun runs relays. */
    bool may_oversubscribe; /* Surviving hosts take the ranks of a lost one, beyond their slots. */
    bool refills;           /* A restart may replace missing members without a request. */
    bool refills_soon;      /* The task does no work while members are missing. */
    bool takes_back;        /* A restart may take a returning host back without a request. */
    bool has_host_file;     /* More hosts may be named while the task waits. */
    bool by_batch;          /* Each attempt to reach a host costs the batch system a job step. */
    bool grows;             /* A new job goes on with a task that has too few hosts. */
    bool has_lease;         /* Keepers outlast their launcher, and may replace it. */
    bool outlives_hosts;    /* mpirun goes on without a lost host. */
};

/* What the status and the heartbeats say about the running incarnation. */
struct task_progress {
    bool has_status;
    bool has_opened;        /* The program has opened its task. */
    bool has_lineup;        /* The first lineup exists. */
    bool cannot_spawn;      /* The controller cannot replace missing members. */
    bool is_too_few;        /* The status says that the task ended for lack of workers. */
    bool is_resumable;      /* The status says that the task stopped in order. */
    bool keeps_shards;      /* A worker that leaves may take the only copy of a shard along. */
    bool is_writing;        /* The members are writing a checkpoint. */
    bool have_all_left;     /* Every rank has reported its exit. */
    bool program_runs;      /* The user's program still runs after the last step. */
    uint32_t members;       /* workers and spares, including relays that wait for a program */
    uint32_t workers;       /* the members that hold the state */
    uint32_t least_workers; /* raises policy.min_workers for good */
    int64_t step;           /* the newest that is complete */
    double left_s;          /* until the last step, at the present pace; 0 or less: unknown */
    double moved_s;         /* when a worker last showed a sign of life to the library */
    double leaves_until_s;  /* Until then the members may be writing their state to their hosts. */
};

/* The exit of the process that took an incarnation down. */
struct culprit {
    bool is_known;
    int32_t rank, exit_status, signal;
};

/* The program has raised, exited with an error or crashed, and no host was lost. */
struct program_failure {
    bool is_known;
    bool has_fault;     /* A system call has met a fault of storage or network. */
    bool lacks_file;    /* A file was missing, which may be the first sign of an outage. */
    bool is_early;      /* It came before the step that the task had reached. */
    bool may_be_host;   /* A sick host would explain it, and another host can be tried. */
    uint64_t signature; /* is equal for failures that are alike; 0: unknown */
};

/* What is known about an incarnation once its mpirun is dead. */
struct aftermath {
    bool is_complete, is_poisoned;
    bool is_unrecorded;   /* see ENDING_UNRECORDED */
    bool is_bad_input;    /* The program refused its input, and would do so again. */
    bool is_aborted;      /* The program has ended its task on purpose. */
    bool is_flushable;    /* The hosts' copies can become a checkpoint without the program. */
    bool is_wanted;       /* onward has asked for the restart, and nothing has failed. */
    bool were_stuck;      /* No worker came back from its step. */
    bool has_crashes;     /* The program itself caused losses at the newest step. */
    bool is_stateless;    /* The program has nothing that a checkpoint could save. */
    bool may_be_accident; /* A signal or a host may have caused the end. */
    int64_t step;         /* the newest complete step; negative if the task never opened */
    int64_t checkpoint_step;
    double ran_s;
    struct culprit culprit;
    struct program_failure failure;
};

enum supervisor_event_type {
    SUPERVISOR_TICK,
    SUPERVISOR_WANT,    /* count: the workers and spares that are wanted from now on */
    SUPERVISOR_INHERIT, /* Before the first tick: go on for a lost launcher. count: used restarts */
    SUPERVISOR_SPLIT,   /* The launcher before was outnumbered, so the network may be returning. */
    SUPERVISOR_ORPHANS, /* count: the keepers that are alive, and miss their launcher */
    SUPERVISOR_HURRY,   /* An operator waits for the missing members. */
    SUPERVISOR_HOST_LISTED,    /* host, count: its slots, flag: local. A new index adds it. */
    SUPERVISOR_HOST_STANDING,  /* host, standing, flag: its workers were drained */
    SUPERVISOR_HOST_WANTED,    /* host: the operator asks for it, and is told if it fails */
    SUPERVISOR_HOST_INHERITED, /* host, count: its share, flag: it is probably dead */
    SUPERVISOR_HOST_HEARD,     /* host: its keeper is alive */
    SUPERVISOR_HOST_DELAYED,  /* host: its keeper waits for dying processes, and bounds that wait */
    SUPERVISOR_HOST_ANSWERED, /* host: the newest order is done. count: its programs */
    SUPERVISOR_HOST_FAILED,   /* host: its link is closed, or it is unfit. flag: unknown name */
    SUPERVISOR_DAEMON_LOST,   /* host: mpirun cannot reach its processes there any more */
    SUPERVISOR_HOST_PROGRAMS, /* host, count: its ready programs, relays: the standby's relays */
    SUPERVISOR_PROGRESS,      /* progress */
    SUPERVISOR_OUTCOME,       /* outcome; linger_s: how long news of a signal may still take */
    SUPERVISOR_MPIRUN_EXITED,
    SUPERVISOR_STANDBY_FAILED,
    SUPERVISOR_AFTERMATH, /* aftermath */
    SUPERVISOR_CLAIMED,
    SUPERVISOR_DISK_FULL,
    SUPERVISOR_STOP,          /* flag: by a signal, else by an operator's request */
    SUPERVISOR_STOP_TAKEN,    /* The task has begun to stop. */
    SUPERVISOR_STOP_FAILED,   /* The request to stop could not be written. */
    SUPERVISOR_INTERRUPT,     /* The user wants the task killed at once. */
    SUPERVISOR_YIELD_TAKEN,   /* The task has begun to yield. */
    SUPERVISOR_YIELD_DROPPED, /* The request could not be written, or was withdrawn. */
    SUPERVISOR_FLUSHED,       /* flag: the newest step is now a checkpoint */
    SUPERVISOR_WORK_SEEN,     /* A rank works, or a person holds it. */
    SUPERVISOR_ERROR,
    SUPERVISOR_HOST_SPARE, /* host, flag: the running mpirun has left its share unused */
    SUPERVISOR_JOB_END     /* linger_s: the time that the batch job has left */
};

struct supervisor_event {
    enum supervisor_event_type type;
    double now_s;
    uint32_t host, count, relays;
    bool flag;
    enum host_standing standing;
    enum outcome outcome;
    double linger_s;
    struct task_progress progress;
    struct aftermath aftermath;
};

enum supervisor_action_type {
    DO_REACH,         /* host: start a keeper. flag: check first that the job still has the host */
    DO_DROP,          /* host: close its link. flag: the operator is waiting for the host */
    DO_SWEEP,         /* host: kill the earlier incarnations. flag: spare the standby mpirun */
    DO_PROGRAMS,      /* host, count: run so many resident programs */
    DO_PART,          /* host: clean up there, and end the keeper; reach it first if need be */
    DO_RELEASE,       /* host: close its link. flag: the keeper confirmed that it cleaned up */
    DO_GO_ON_WITHOUT, /* host: tell the members that its processes are dead */
    DO_ANNOUNCE,      /* Report the hosts of the first start. flag: the task goes on or waits */
    DO_TELL_WAITING,  /* count: so many members fit */
    DO_TELL_SAVING,   /* Report that the next start only saves, and word stop.ending for later. */
    DO_TELL_OUTAGE,   /* count: the seconds until the next start. flag: the outage is new */
    DO_LOOK_FOR_WORK, /* Answer WORK_SEEN if there is some. flag: earlier looks do not count */
    DO_TELL_HANG,     /* count: the limit in seconds. flag: answer the outcome CUT_OFF */
    DO_FLUSH,         /* Make a checkpoint of the newest whole copy, and answer FLUSHED. */
    DO_CLAIM,         /* Answer CLAIMED, DISK_FULL or ERROR. flag: an earlier attempt failed */
    DO_START,         /* Start mpirun on the planned hosts. flag: the standby mpirun takes over */
    DO_START_STANDBY,
    DO_KILL_STANDBY,
    DO_ASK_STOP,
    DO_ASK_YIELD,      /* flag: the hosts with the state stay, so no checkpoint is needed */
    DO_WITHDRAW_YIELD, /* Answer YIELD_DROPPED or YIELD_TAKEN. */
    DO_TELL_YIELDED,   /* Show the status as "restarting". */
    DO_TAKE_STOCK,     /* Read the last reports, since kills follow. flag: mpirun is overdue */
    DO_KILL_MPIRUN,    /* Answer AFTERMATH. */
    DO_END             /* Record and report supervisor.ending. */
};

struct supervisor_action {
    enum supervisor_action_type type;
    uint32_t host, count;
    bool flag;
};

struct supervisor_actions {
    uint32_t count;
    struct supervisor_action list[4 * SUPERVISOR_MAX_HOSTS + 16];
};

/* A host's share is the number of workers and spares that an mpirun may place there. */
struct supervised_host {
    enum host_state state;
    enum host_standing standing;
    uint32_t slots;
    uint32_t share;      /* in the running or last mpirun */
    uint32_t next_share; /* in the standby or next mpirun */
    uint32_t programs;   /* the resident programs that the keeper was told to run */
    uint32_t ready, relays;
    bool is_local;               /* The launcher's own host needs no agent. */
    bool is_spare;               /* The running mpirun does not use this host. */
    bool has_copies;             /* The host was used, so it may hold copies of the state. */
    bool is_drained;             /* The workers of a leaving host have passed their state on. */
    bool is_held_back;           /* The host leaves, but the next start needs its state. */
    bool is_wanted;              /* The operator waits for this host. */
    bool has_older_attempt;      /* The attempt to reach the host began before that request. */
    bool is_unknown;             /* The agent could not resolve the host's name. */
    bool may_be_orphan;          /* The keeper fell silent, or served the launcher before. */
    bool is_awaited;             /* A launcher that takes over waits for this host's answer. */
    bool has_answer, has_failed; /* news for the next tick */
    bool has_lost_daemon;        /* more such news */
    double since_s, heard_s;     /* when the state began, and when the keeper last spoke */
    double daemon_lost_s;        /* the time of SUPERVISOR_DAEMON_LOST */
    double reached_s;            /* when the keeper first answered */
    double lost_s;               /* when it last lost a keeper; 0: never */
    double retry_at_s, retry_s;  /* when to reach a lost host again, and the pause after that */
};

/* A request to stop the whole task. */
struct stop_request {
    bool is_asked, by_signal, is_taken, has_failed, is_interrupted;
    bool is_unsent;          /* The next tick writes the request. */
    bool only_saves;         /* The task cannot go on, and runs only to save its step. */
    enum task_ending ending; /* Then it ends for this reason. ENDING_NONE: it counts as stopped. */
    bool came_while_waiting; /* The stop ends the wait for hosts. */
    int restarts; /* A stopping task restarts once, to save state that only its programs hold. */
    bool has_flushed; /* while the members were still to stop */
    double asked_s;
};

/* A planned replacement of mpirun. */
struct changeover {
    enum change change;
    double due_s; /* when to begin; 0: no change is wanted */
    int failures; /* attempts that failed before the request to yield */
    bool has_standby, has_failed;
    bool is_handover;                    /* The running mpirun yields without a checkpoint. */
    bool is_asked, is_taken, is_dropped; /* the request to yield */
};

/* The wait for the next step; see hang.c. */
struct hang_watch {
    int64_t step;
    double stepped_s; /* when that step ended; 0: unknown */
    double quiet_since_s, looked_s;
    uint32_t looks;
    bool is_told;
};

/* The running or last incarnation. */
struct incarnation {
    double begun_s;
    double setup_s; /* how long the first lineup took to come; 0: it has not come */
    struct task_progress progress;
    enum outcome outcome;
    double linger_s, settled_s;
    bool has_exited; /* mpirun is gone */
    bool has_aftermath;
    struct aftermath aftermath;
    struct hang_watch hang;
    bool has_used_restart;
    bool was_recovery; /* A failure ended the incarnation before this one. */
};

/* The count of the orphans before a restart; see majority.c. */
struct census {
    bool is_wanted; /* The launcher must keep counting, and answer SUPERVISOR_ORPHANS. */
    bool is_taken, has_found_orphans, is_outnumbered;
    uint32_t orphans;
    double until_s;
};

/* The start that comes next. */
struct next_start {
    bool is_planned; /* No failure caused it. */
    bool is_free;    /* It has no pause, and costs nothing of the budget. */
    bool follows_outage;
    bool has_reached_all; /* The lost hosts were tried. */
    enum { CLAIM_OPEN, CLAIM_MADE, CLAIM_DISK_FULL } claim;
    bool is_takeover; /* This launcher has not started mpirun yet. */
    struct census census;
    double not_before_s;
    double disk_until_s; /* when to give the claim up; 0: it has not failed */
};

/* The newest outage; see outage.c. */
struct outage {
    double until_s; /* when to give up; 0: there has been none */
    double pause_s;
    int64_t step;       /* the furthest step as it began */
    uint64_t signature; /* of its newest failure with an error of the system, or 0 */
};

/* One bit for each row of the two tables that was taken. The simulator must reach all rows. */
struct transitions_taken {
    uint64_t task, host;
};

struct supervisor {
    struct supervisor_policy policy;
    enum task_state state;
    double now_s, ticked_s, since_s; /* of the newest event, the newest tick, and the state */
    double unsure_until_s;     /* The launcher has just stood still, and may have missed a split. */
    double answered_s;         /* when a keeper last answered for the first time */
    double stragglers_until_s; /* A restart waits for silent hosts; see majority.c. */
    uint32_t wanted;           /* workers and spares */
    int starts;                /* of mpirun, without standbys that were given up */
    struct incarnation run;
    struct next_start next;
    struct changeover changeover;
    struct stop_request stop;
    struct budget budget;
    struct refill refill;
    struct culprit blamed; /* the culprit of the incarnation before, and its step */
    int64_t blamed_step;
    uint64_t blamed_signature;
    int64_t doubted_step; /* at which a missing file has got its further start, plus 1 */
    struct outage outage;
    double longest_gap_s;  /* between two steps */
    int64_t hung_step;     /* at which a hang has last got its restart, or 0 */
    bool has_had_lineup;   /* in an incarnation that has ended */
    int64_t furthest_step; /* of those incarnations */
    bool is_flushing, has_flushed;
    uint32_t hosts_before;  /* in the incarnation before, if a failure ended that */
    bool has_unsaved_steps; /* The newest lineup came further than the newest checkpoint. */
    bool has_error;
    enum task_ending ending;
    struct transitions_taken taken;
    struct supervisor_actions *actions; /* only during a tick */
    uint32_t host_count;
    struct supervised_host hosts[SUPERVISOR_MAX_HOSTS];
};

void supervisor_init(struct supervisor *s, const struct supervisor_policy *policy, double now_s);

/* Takes one event. A tick replaces the content of `actions`, and changes the task's state at most
 * once: tick again until nothing happens. Other events accept NULL for `actions`. */
void supervisor_step(struct supervisor *s, const struct supervisor_event *event,
                     struct supervisor_actions *actions);

const char *supervisor_state_name(enum task_state state);
const char *supervisor_host_state_name(enum host_state state);

/* Whether an mpirun runs the task, or is about to exit. */
bool supervisor_is_running(const struct supervisor *s);
/* Whether killing the task would lose nothing, because its members hold no step. */
bool supervisor_has_nothing_to_save(const struct supervisor *s);
/* Whether this failure, with `step` complete, would count as an outage. */
bool supervisor_sees_outage(const struct supervisor *s, const struct program_failure *failure,
                            int64_t step);
/* Whether it would count as a bug, because the incarnation before has failed alike. */
bool supervisor_sees_bug(const struct supervisor *s, const struct program_failure *failure,
                         int64_t step);
/* Whether the host's keeper answers. */
bool supervisor_host_answers(const struct supervised_host *host);
/* Whether the running mpirun would go on if it lost that host now. */
bool supervisor_may_go_on_without(const struct supervisor *s, const struct supervised_host *host);
/* Returns whether the launcher has just stood still for so long that it may have missed a split. */
bool supervisor_is_unsure(const struct supervisor *s, double now_s);
/* Whether the running mpirun has that host, and its keeper shows no sign of a failure. */
bool supervisor_hears(const struct supervisor *s, const struct supervised_host *host);
/* The workers and spares of the next start: s->wanted, and those of hosts that are held back. */
uint32_t supervisor_wanted_members(const struct supervisor *s);
/* How many of the wanted members the listed hosts that answer have room for. */
uint32_t supervisor_fitting_members(const struct supervisor *s);
/* Returns whether hosts would get more workers than slots, to keep min_workers. */
bool supervisor_oversubscribes(const struct supervisor *s);
uint32_t supervisor_missing_members(const struct supervisor *s);

#endif
