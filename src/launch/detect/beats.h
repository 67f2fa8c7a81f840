/* beats.h - finds silent and hanging members from their heartbeats.
 *
 * Five things can be found:
 *     silent       a member sent no heartbeat for detect_s, and had not announced its exit
 *     silent host  all members of another host are silent
 *     hang         a member's heartbeats come, but its main thread has been in the program's step
 *                  for hang_s, in which no worker of the lineup moved and some waited for it
 *     stuck        every worker has been in the program for an explicit hang_s, so no single worker
 *                  can be blamed
 *     standstill   every worker waits for a transfer that does not end
 * A relay beats for a program that is another process. That program is found if it hangs, and as
 * silent if a signal stops it for detect_s. The relay outlives it, and is watched on.
 * The caller handles each finding, then calls beats_forget, beats_defer, beats_missing or
 * beats_killed. This module reads no clock: the caller passes the time in. */
#ifndef LAUNCH_BEATS_H
#define LAUNCH_BEATS_H

#include "base/beat.h"

enum { BEATS_MAX_MEMBERS = 12288 };

struct beats;

struct beats_settings {
    double detect_s;
    double hang_s;    /* 0: no limit; negative: 20 times the longest step, at least 60 s */
    const char *host; /* of the launcher; copied */
};

enum beats_kind {
    BEATS_NOTHING,
    BEATS_SILENT,
    BEATS_SILENT_HOST,
    BEATS_HANG,
    BEATS_STUCK,
    BEATS_STANDSTILL
};

struct beats_finding {
    enum beats_kind kind;
    uint32_t index; /* for beats_forget and the like */
    uint32_t member;
    int32_t pid;    /* the process to kill: a relay's program, unless the relay is silent */
    int32_t rank;   /* the rank in the lineup, or -1 */
    int64_t step;   /* the step that the member is in, or begins next */
    double limit_s; /* the limit that was exceeded */
    /* beats_find_late sets the time after which the worker is killed; 0 means never. */
    double kill_s;
    uint32_t late_count, worker_count; /* for a hang: the workers in their step, and all */
    bool is_common;     /* Most workers are late, so the cause is probably none of them. */
    bool has_timed_out; /* The limit is that of the ranks that have waited. */
    bool is_last_copy;  /* Steps would be lost with the late workers. */
    bool is_local;      /* on the launcher's host */
    bool again;         /* The process was already killed or found missing. */
    char host[BEAT_HOST_BYTES];
};

struct beats *beats_create(const struct beats_settings *settings); /* NULL: out of memory */
void beats_destroy(struct beats *beats);

/* Forgets all members, but not their longest step. Only heartbeats of the given incarnation are
 * accepted from now on. */
void beats_begin(struct beats *beats, int64_t incarnation);

/* A worker of this incarnation serves several ranks, so even the only one is no lone worker. */
void beats_note_several_ranks(struct beats *beats);

/* A rank has aborted after it had waited for waited_s in a collective. The culprit is then a rank
 * that has not waited. */
void beats_note_timeout(struct beats *beats, double waited_s, double now_s);

/* Shortens the limit for a hanging worker, regardless of hang_s. This is for a task that was asked
 * to stop. */
void beats_hurry(struct beats *beats, bool hurries);

/* Records a heartbeat whose token the caller has checked. The heartbeat is ignored if it is out of
 * order, belongs to another incarnation, or the table is full. */
void beats_take(struct beats *beats, const struct beat *beat, double now_s);

/* Registers a member that may have died before its first heartbeat. An unknown member counts as
 * silent after detect_s from now. */
void beats_expect(struct beats *beats, const char *host, int32_t pid, int64_t epoch, double now_s);

/* Discounts a pause in which the launcher did not listen. At most a quarter of detect_s counts as
 * silence. Read the queued heartbeats after this call and before beats_find. */
void beats_excuse(struct beats *beats, double pause_s, double now_s);

/* Records a logged loss. host and pid identify a process that died before a heartbeat carried its
 * member ID. pid is 0 if unknown. */
void beats_lost(struct beats *beats, uint32_t member, const char *host, int64_t pid);

/* Returns the next finding, or BEATS_NOTHING. A finding repeats until the caller has handled it. */
struct beats_finding beats_find(const struct beats *beats, double now_s);

/* Finds a worker that deserves a warning because its step takes much longer than earlier steps.
 * BEATS_HANG means that others wait for it. BEATS_STUCK means that all workers are late, and names
 * the first. BEATS_NOTHING means that no worker is late, or that this step was already reported. */
struct beats_finding beats_find_late(struct beats *beats, double now_s);

/* Returns how long all workers have waited for transfers that do not end, or 0. */
double beats_standstill_s(const struct beats *beats, double now_s);

/* Returns the newest heartbeat of a process below beats_count, or NULL unless it is a worker. */
const struct beat *beats_worker(const struct beats *beats, uint32_t index);

/* Returns true if some worker is in its step and still within the time limit for a step. */
bool beats_workers_work(const struct beats *beats, double now_s);

/* Returns when a worker last moved. That is now_s unless the lineup is settled, and some worker is
 * in the program. */
double beats_moved_s(const struct beats *beats, double now_s);

/* Returns true if a member is gone and recovery only awaits a worker whose step is within the time
 * limit. */
bool beats_await_step(const struct beats *beats, double now_s);

/* The newest status update that a controller announced in a heartbeat. */
struct beats_telling {
    double when_s;  /* when the update came, or 0 if none has */
    int disk_errno; /* errno of the controller's status write, or 0 */
};
struct beats_telling beats_telling(const struct beats *beats);

/* Returns true if the other members know that this process is lost. */
bool beats_is_lost(const struct beats *beats, const char *host, int32_t pid);

/* Returns true if the process has been in an epoch, was killed by the detector, or was found
 * missing. */
bool beats_is_accounted(const struct beats *beats, const char *host, int32_t pid);
/* Returns true if a heartbeat of this process has arrived. */
bool beats_knows(const struct beats *beats, const char *host, int32_t pid);
/* Returns how many processes have been heard. */
uint32_t beats_count(const struct beats *beats);

/* Returns the newest epoch of any member. The result is 0 before the first epoch, and -1 before any
 * member has opened the task. */
int64_t beats_epoch(const struct beats *beats);

/* Returns how long all members except pid have waited in the library without progress. Members that
 * wait there have received any news of that process. */
double beats_idle_s(const struct beats *beats, const char *host, int32_t pid, double now_s);

/* Returns true if every surviving member has announced its exit. */
bool beats_have_left(const struct beats *beats);

/* Returns the newest step that any member has completed, or -1. */
int64_t beats_newest_step(const struct beats *beats);

/* Returns true if a heartbeat came from the host. */
bool beats_heard(const struct beats *beats, const char *host);
/* Stops watching a process that is gone. */
void beats_forget(struct beats *beats, uint32_t index);
/* Gives another detect_s to a process with a reason for its silence, such as a debugger. */
void beats_defer(struct beats *beats, uint32_t index, double now_s);
/* Records a kill. The finding repeats after detect_s, unless beats_lost is called first. */
void beats_killed(struct beats *beats, uint32_t index, double now_s);
/* Records that the process was gone before it could be killed. MPI gets detect_s to report the
 * loss. */
void beats_missing(struct beats *beats, uint32_t index, double now_s);
/* Applies beats_missing to every member of a silent host. */
void beats_host_missing(struct beats *beats, const char *host, double now_s);
/* Returns true if all remaining members have sent heartbeats steadily for detect_s. A stalled
 * member can keep the others from noticing a loss. */
bool beats_are_settled(const struct beats *beats, double now_s);
/* Returns true if the process has been missing for too long for a stalled member to explain the
 * unnoticed loss. */
bool beats_is_overdue(const struct beats *beats, uint32_t index, double now_s);

#endif
