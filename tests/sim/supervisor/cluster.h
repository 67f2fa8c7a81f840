/* cluster.h - the fake cluster around the supervisor and the controller.
 *
 * A schedule is one life of a launcher under a seed. schedule.c sets it up and causes its faults.
 * machines.c plays the hosts and their keepers, and mpirun.c the incarnations, each of which runs
 * the real controller. launcher.c passes events to the supervisor and carries out its actions.
 * judge.c holds these actions against what really happened. */
#ifndef SIM_SUPERVISOR_CLUSTER_H
#define SIM_SUPERVISOR_CLUSTER_H

#include "core/controller.h"
#include "core/supervisor/supervisor.h"

enum { MOST_HOSTS = 8, MOST_SLOTS = 3, MOST_MEMBERS = 64, ENDLESS_STEPS = 1000000 };

enum health {
    HEALTH_GOOD,
    HEALTH_DOWN,   /* The host has crashed, and its connections are closed. */
    HEALTH_SILENT, /* The host is cut off, and its connections stay open. */
    HEALTH_UNFIT,  /* The keeper refuses to work there. */
    HEALTH_FLAKY,  /* Each keeper dies soon after its first answer. */
    HEALTH_UNKNOWN /* The name cannot be resolved. */
};

enum order { ORDER_NONE, ORDER_REACH, ORDER_SWEEP, ORDER_PART };

struct machine {
    uint32_t slots;
    bool is_local;
    enum host_standing standing;
    bool is_withdrawn; /* The host leaves with its job, and its workers were not drained. */
    enum health health;
    double heals_s;
    double good_since_s; /* the end of the newest fault, or the newest change of the standing */
    double named_s;      /* when the operator last changed the standing */
    bool has_link, has_keeper;
    double linked_s, closes_s; /* closes_s is 0 unless the link is about to close. */
    enum order order;          /* the newest order without an answer */
    double answers_s;
    bool is_dirty;     /* Processes of an mpirun that was given up may be left. */
    bool order_sweeps; /* The open order came after the host became dirty. */
    uint32_t programs, ready;
    double ready_s;
    bool holds_state;  /* A resident program has the state of copy_step, and ends with the task. */
    int64_t copy_step; /* of the local copy of the state; -1: none */
    uint32_t reaches;  /* since counted_s */
    double counted_s;
};

struct member {
    uint32_t id; /* 0: not registered */
    uint32_t host;
    bool is_alive;
    bool is_vacant;        /* The relay has no program. */
    bool has_lost_program; /* The controller does not know yet. */
    int64_t step;
};

enum phase { PHASE_NONE, PHASE_STARTING, PHASE_OPEN, PHASE_EXITING, PHASE_GONE };

struct mpirun {
    enum phase phase;
    bool is_resident;
    uint32_t shares[MOST_HOSTS], controller_host;
    struct member members[MOST_MEMBERS];
    uint32_t member_count;
    double begun_s, ready_s, exits_s;
    double fails_s; /* when the launcher notices `failure` */
    enum outcome failure, outcome;
    double deaf_until_s;  /* The controller takes no request. */
    double stuck_until_s; /* The workers complete no step. */
    double idle_since_s;  /* The stuck workers do no work; 0: they compute. */
    bool is_told_idle, is_killed_as_hung;
    struct controller *core;
    bool has_opened, has_lineup, is_barred, wants_change, is_finishing;
    bool has_handed_over; /* The task ended without a checkpoint, for the next mpirun. */
    bool was_hit;         /* A fault has touched one of its hosts. */
    bool met_outage;      /* The program has failed, because its files or services were away. */
    bool owes_stop;       /* A stop had been asked for when the supervisor gave this mpirun up. */
    bool is_unannounced[MOST_HOSTS]; /* The host is lost, and the members wait for that news. */
    uint32_t spawn_count;
    uint32_t newcomers[MOST_HOSTS]; /* of the spawn that is under way */
    double spawned_s;               /* when they are ready; 0: there are none */
    int64_t step, order_step, commit_step;
    struct controller_action opening, end;
    struct aftermath aftermath;
};

/* What is wrong with the user's program. All but the first two strike at cluster.flaw_step. */
enum flaw { FLAW_NONE, FLAW_BAD_INPUT, FLAW_EXITS, FLAW_CRASHES, FLAW_POISON, FLAW_NEEDS_MPI };

enum wish { WISH_NONE, WISH_STOP, WISH_SCALE, WISH_DRAIN, WISH_UNDRAIN, WISH_ADD, WISH_UNLIST };

/* The run directory. */
struct disk {
    double full_until_s;
    int64_t checkpoint_step, epoch;
    bool is_complete, is_claimed, is_usurped;
    bool has_stop, has_yield, is_handover; /* requests that nobody has taken */
};

/* What really happened, for the judge. */
struct history {
    uint32_t faults, starts, planned_starts, failures, free_failures, idle_failures, outages;
    int64_t step, best_step; /* the newest complete step, and the highest ever */
    int64_t best_checkpoint;
    int64_t hung_step;   /* at which a hang has last got its restart */
    bool may_lose_steps; /* A fault has come since the newest step. */
    bool is_narrowed;    /* The task was scaled down during a hand-over. */
    bool has_signal, is_interrupted, has_stop_failed;
    bool was_planned, was_brief, was_outage; /* the end of the last incarnation */
    double stop_s;                           /* when a stop was first asked for; 0: never */
    double over_s, waits_s, disk_fails_s; /* the newest kill, wait for hosts, and failing claim */
    double asked_s; /* when an operator asked for members; 0: a fault has come since */
    double woke_s;  /* the end of the newest suspension */
    uint32_t ends;
    double outage_s; /* the first failure by an outage since the furthest step; 0: none */
    double flush_s;  /* when the newest flush began */
    bool has_flush_failed;
    bool was_justified;         /* the ending, as its flush began */
    bool saves;                 /* The task runs once more, only to save its step. */
    enum task_ending saves_for; /* the ending that must follow, or ENDING_NONE */
    uint32_t faults_before_saving;
    double saved_s; /* when that start was decided */
};

struct cluster {
    uint64_t seed, random;
    bool verbose;
    double now_s, busy_s; /* busy_s: when something last happened */
    struct supervisor_policy policy;
    struct controller_policy task;
    uint32_t wanted;
    double program_start_s;
    enum flaw flaw;
    int64_t flaw_step;
    bool has_copies;       /* A flush can read the program's copies. */
    double flushed_s;      /* when the flush under way ends; 0: there is none */
    double outage_until_s; /* Until then the program's files or services are away. */
    uint32_t faults_left;
    double fault_s, calm_s; /* the next fault, and when the last one is over */
    double pace_s;          /* the longest time between two faults */
    uint32_t failing_starts, failing_standbys;
    bool is_waking; /* The job was suspended, and the keepers have not spoken since. */
    enum wish wish; /* an operator's request that nobody has taken */
    struct machine machines[MOST_HOSTS];
    uint32_t machine_count;
    struct mpirun run, standby;
    struct disk disk;
    struct history history;
    struct supervisor *supervisor;
    uint64_t events;
    char failure[256]; /* empty: none */
};

/* ---- schedule.c ---- */

uint32_t draw_below(struct cluster *c, uint32_t bound);
bool draw_chance(struct cluster *c, uint32_t percent);
/* Returns a time between least_s and most_s from now. */
double draw_time(struct cluster *c, double least_s, double most_s);
void schedule_begin(struct cluster *c);
/* Causes the faults that are due, and serves the operator's request if somebody can take it. */
void schedule_turn(struct cluster *c);
/* May cause a fault at once, although none is due. */
void schedule_surprise(struct cluster *c);

/* ---- machines.c ---- */

void machine_add(struct cluster *c, bool is_local);
void machine_set_standing(struct cluster *c, uint32_t host, enum host_standing standing);
void machine_withdraw(struct cluster *c, uint32_t host);
void machine_fall_ill(struct cluster *c, uint32_t host, enum health health, double heals_s);
void machine_kill_keeper(struct cluster *c, uint32_t host);
void machine_lose_daemon(struct cluster *c, uint32_t host);
void machine_order(struct cluster *c, uint32_t host, enum order order);
void machine_unlink(struct cluster *c, uint32_t host);
void machine_run_programs(struct cluster *c, uint32_t host, uint32_t count);
void machines_soil(struct cluster *c, const struct mpirun *mpirun);
void machines_turn(struct cluster *c);
bool machine_is_eligible(const struct machine *machine);

/* ---- mpirun.c ---- */

/* Starts an mpirun on the hosts that the supervisor has planned. */
void mpirun_start(struct cluster *c, struct mpirun *mpirun);
void mpirun_forget(struct mpirun *mpirun);
bool mpirun_is_alive(const struct mpirun *mpirun);
/* Halts the work, and lets the launcher see `outcome` within most_s. */
void mpirun_fail(struct cluster *c, struct mpirun *mpirun, enum outcome outcome, double most_s);
void mpirun_lose_host(struct cluster *c, uint32_t host);
void mpirun_lose_member(struct cluster *c, bool only_program);
/* Returns whether the controller accepts the request. */
bool mpirun_request(struct cluster *c, enum request_type type, uint32_t host, uint32_t count);
bool mpirun_takes_requests(const struct cluster *c);
/* Counts the living members that are not drained, with or without the vacant ones. */
uint32_t mpirun_count_members(const struct mpirun *mpirun, bool with_vacant);
/* Counts the living members on a host that are not vacant. */
uint32_t mpirun_count_on_host(const struct mpirun *run, uint32_t host);
void mpiruns_turn(struct cluster *c);

/* ---- launcher.c ---- */

void launcher_pass(struct cluster *c, struct supervisor_event event);
void launcher_tell(struct cluster *c, enum supervisor_event_type type);
void launcher_turn(struct cluster *c);
bool disk_is_full(const struct cluster *c);

/* ---- judge.c ---- */

void judge_fail(struct cluster *c, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Call this before the action is carried out. */
void judge_action(struct cluster *c, const struct supervisor_action *action);
void judge_first_lineup(struct cluster *c, int64_t step);
/* Whether the task has all the members that the supervisor owes it. */
bool judge_is_whole(const struct cluster *c);
void judge_idleness(struct cluster *c);
void judge_remains(struct cluster *c);

/* ---- tell.c: the replay of one schedule ---- */

void tell(const struct cluster *c, const char *format, ...) __attribute__((format(printf, 2, 3)));
void tell_event(const struct cluster *c, const struct supervisor_event *event);
void tell_action(const struct cluster *c, const struct supervisor_action *action);
const char *tell_ending(enum task_ending ending);

#endif
