/* returns.h - brings in lost hosts that answer again, and hosts that an operator names.
 *
 * While members are missing, hosts that were unusable at the last start are probed every ten
 * seconds, or every minute under Slurm. A separate process probes them, because a dead host is slow
 * to time out. A usable host triggers a planned start (move.h). */
#ifndef LAUNCH_RETURNS_H
#define LAUNCH_RETURNS_H

#include <stdint.h>
#include <sys/types.h>

struct supervisor;

enum { RETURNS_ANSWER_BYTES = 4096 };

struct returns {
    int answers;                       /* the pipe from the probe process, or -1 */
    pid_t pid;                         /* the probe process */
    double next_s, deadline_s;         /* when to probe next, and when to give a probe up */
    char answer[RETURNS_ANSWER_BYTES]; /* a line each: the name of a host, or "! NAME REASON" */
    uint32_t used_bytes;
};

void returns_start(struct returns *returns);
/* Starts a probe when one is due, and reads its answer. Sets `returned` for each usable host. */
void returns_look(struct supervisor *s);
/* Makes the next probe due at once, for newly named hosts. */
void returns_hurry(struct returns *returns);
/* Cancels the probe and forgets its results, because a restart probes all hosts itself. */
void returns_end(struct supervisor *s);

#endif
