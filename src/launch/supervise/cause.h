/* cause.h - why an incarnation or the task ended: as facts for the supervisor, and in words for the
 * user and the run directory. */
#ifndef LAUNCH_CAUSE_H
#define LAUNCH_CAUSE_H

#include "launch/job_step/job_step.h"
#include "launch/supervise/diagnosis.h"
#include "launch/supervise/monitor.h"
#include "launch/supervise/program_end.h"
#include "launch/supervise/rank_ends.h"
#include "launch/supervise/requests.h"
#include "launch/supervise/script_news.h"

enum { CAUSE_BYTES = 1024 };

struct cause {
    struct task *task;
    struct monitor *monitor;
    const struct yield *yield;
    struct job_step *job_step;
    struct diagnosis diagnosis;
    int errno_value; /* that the failed program has met, once cause_weigh has run */
    struct script_news script;
    struct rank_ends ends;
    struct program_end program_end;
    struct error disk_error; /* why the newest claim could not be written */
    char lost_host[192];     /* the reason for OUTCOME_HOST_LOST */
    char text[512];          /* the description of the outcome, once cause_weigh has run */
    bool is_bad_input;       /* The program refused its input before it opened the task. */
    bool has_named_hosts;    /* The user has heard why hosts failed before the first start. */
    bool had_lost_daemon;    /* before it was killed, which makes mpirun report daemons too */
};

/* Forgets the incarnation before. */
void cause_begin(struct cause *cause);
/* Remembers the first working host that the launcher has lost. */
void cause_note_lost_host(struct cause *cause, const struct place *place, bool was_silent);

/* Asks the host of a lost process whether the kernel has just killed one, and takes the answer. */
void cause_ask_for_memory_kill(struct cause *cause, const char *host);
void cause_take_memory_kill(struct cause *cause, uint32_t host, int64_t limit_mib);

/* Takes the call by which a member tells how its rank has ended. */
void cause_take_rank_end(struct cause *cause, const json_t *call);
/* By what is known so far: whether the incarnation fails for an outage, and whether it fails for
 * that, for a bug, or for an error that several hosts have had. */
bool cause_sees_outage(const struct cause *cause);
bool cause_excuses_hosts(const struct cause *cause);

/* Gathers the facts about the incarnation. Call it once, when its mpirun is dead. */
struct aftermath cause_weigh(struct cause *cause);
/* Returns whether a job step's new spare may have caused the failure (job_step/step_nodes.h). The
 * aftermath then asks for a start that costs no restart. */
bool cause_blame_spare(struct cause *cause, struct aftermath *aftermath);

/* Writes the description, followed by the reason for each host that the incarnation has lost. The
 * names of those hosts are appended to `lost`, unless that is NULL. */
void cause_describe_with_hosts(const struct cause *cause, char *text, size_t text_bytes,
                               json_t *lost);

/* Writes the failure in the words of a user with fixed ranks. Returns whether the text names the
 * ranks or hosts that have failed. */
bool cause_tell_failure(const struct cause *cause, char *text, size_t text_bytes);

/* Writes the failure with the system's error. */
void cause_describe_outage(const struct cause *cause, char *text, size_t text_bytes);
void cause_name_duration(double seconds, char *text, size_t text_bytes);

/* Tells of a start that only saves. The result gets its words now, because that start replaces what
 * the launcher knows of the cause. */
void cause_announce_saving(struct cause *cause);

/* Fills in the result, or the launcher's error, and records an end that the controller has not. */
void cause_end_task(struct cause *cause);

#endif
