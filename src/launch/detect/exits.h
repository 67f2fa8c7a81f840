/* exits.h - how the processes of the task ended, as onward-rank tells it (rank_report.h), and which
 * end the others wait for in vain.
 *
 * MPI tells the others of a process that dies while the task runs. It does not where the process
 * had not yet started MPI, or ended it itself: then all wait for it, and only mpirun's restart
 * helps. */
#ifndef LAUNCH_EXITS_H
#define LAUNCH_EXITS_H

#include "beats.h"

struct process_exit {
    struct notice notice;
    double ended_s;  /* when the launcher heard of the end; 0: the process runs */
    bool is_settled; /* the others go on without it */
    bool is_told;    /* as a spawned one that did not join */
};

struct exits {
    int64_t incarnation;
    uint32_t count, room;
    struct process_exit *list;
};

/* A new incarnation: forgets all. Of an exits that is zeroed, too. */
void exits_begin(struct exits *exits, int64_t incarnation);
void exits_clear(struct exits *exits);

/* A notice, its token checked. One of another incarnation, or one too many, is ignored. */
void exits_take(struct exits *exits, const struct notice *notice, double now_s);

/* How that process ended; NULL: it runs, or nobody told. */
const struct process_exit *exits_find(const struct exits *exits, const char *host, int64_t pid);

/* It was told that this process started, and not yet how it ended. */
bool exits_awaits(const struct exits *exits, const char *host, int64_t pid);
/* The same of any process of the host. */
bool exits_awaits_host(const struct exits *exits, const char *host);

/* The process that was the first to end; NULL: none did. */
const struct process_exit *exits_first(const struct exits *exits);

/* The next process that ended and that the others have been waiting for, too long for MPI to tell
 * them yet; NULL: none. The caller settles it, or takes mpirun down. */
struct process_exit *exits_unnoticed(struct exits *exits, const struct beats *beats,
                                     double detect_s, double now_s);

/* "rank 2 (process 77 on host n1) and 3 others": those of which no end was told. False: none. */
bool exits_name_running(const struct exits *exits, char *text, size_t text_bytes);

/* "SIGSEGV", "exit status 3" */
void exits_name(const struct process_exit *process, char *text, size_t text_bytes);

/* "worker 1 (process 77 on host n1) was ended by signal 9 (Killed)", and in which phase, where no
 * step was begun. worker: its rank in the lineup; -1: it has none yet, and is named by its rank in
 * MPI, where the first worker is rank 1. */
void exits_describe(const struct process_exit *process, int32_t worker, int64_t epoch, char *text,
                    size_t text_bytes);

#endif
