/* exits.h - records the exits that onward-rank reports (rank_report.h), and finds those that the
 * other members have not noticed.
 *
 * MPI reports a process that dies while the task runs, unless the process had not initialized MPI
 * or had finalized it. In those cases all members wait for the process, and only a restart of
 * mpirun helps. */
#ifndef LAUNCH_EXITS_H
#define LAUNCH_EXITS_H

#include "base/beat_sender.h"
#include "launch/detect/beats.h"

enum { EXITS_CHAINS = 4096 };

struct process_exit {
    struct notice notice;
    double ended_s;        /* when the launcher heard of the end; 0: the process runs */
    bool is_settled;       /* The other members continue without this process. */
    bool has_stuck_others; /* A survivor has asked for a restart. */
    bool is_told;          /* The exit was already checked for a failed join. */
    bool is_of_lost_host;
    uint32_t next; /* index + 1 of the next process in its chain; 0: the end */
};

struct exits {
    int64_t incarnation;
    uint32_t count;
    struct process_exit *list;
    /* Each hash of a host maps to the index + 1 of its newest process, or to 0. */
    uint32_t chains[EXITS_CHAINS];
};

/* Forgets all processes for a new incarnation. A zeroed struct is valid input. */
void exits_begin(struct exits *exits, int64_t incarnation);
void exits_clear(struct exits *exits);

/* Records a notice whose token the caller has checked. Returns the process, or NULL if the notice
 * is ignored: it belongs to another incarnation, the process has ended, or the list is full. */
struct process_exit *exits_take(struct exits *exits, const struct notice *notice, double now_s);

/* Returns how the process ended, or NULL if it still runs or its exit was not reported. */
const struct process_exit *exits_find(const struct exits *exits, const char *host, int64_t pid);

/* Returns true if the start of this process was reported, but not yet its exit. */
bool exits_awaits(const struct exits *exits, const char *host, int64_t pid);
/* From now on, no report is awaited of the processes of that host. */
void exits_lose_host(struct exits *exits, const char *host);

/* Returns the process that ended first, or NULL if none has ended. */
const struct process_exit *exits_first(const struct exits *exits);

/* Returns the process whose end made mpirun exit with this status, or NULL. */
const struct process_exit *exits_cause(const struct exits *exits, int exit_status);

/* Returns whether processes on two hosts have crashed by the same fault of their own code. SIGABRT
 * is none, because libraries abort when a peer has died. */
bool exits_crashed_alike(const struct exits *exits);

/* Returns the next ended process that MPI should have reported to the waiting members by now, or
 * that has caused a member's request (enum notice_request), or NULL. The caller marks it as
 * settled, or takes mpirun down. */
struct process_exit *exits_unnoticed(struct exits *exits, const struct beats *beats,
                                     double detect_s, double now_s);

/* Names the processes with no reported exit, as in "process 77 on host n1 and 3 others".
 * Returns false if there are none. */
bool exits_name_running(const struct exits *exits, char *text, size_t text_bytes);

/* Names the kind of exit, as in "SIGSEGV" or "exit status 3". */
void exits_name(const struct process_exit *process, char *text, size_t text_bytes);

/* Writes a text like "worker 1 (process 77 on host n1) was ended by signal 9 (Killed)". Adds the
 * phase if no step has begun. worker is the number in the lineup, or -1 if there is none. The text
 * never has the MPI rank: that counts the controller, so it is neither a worker's number nor a rank
 * of the program. */
void exits_describe(const struct process_exit *process, int32_t worker, int64_t epoch, char *text,
                    size_t text_bytes);

#endif
