/* health.h - collects the evidence for core/blame.h, records it, and carries out quarantines.
 *
 * Evidence comes from the event log, from the launcher's own findings, and from the calls of
 * Python programs (python/onward/_runtime/evidence.py). */
#ifndef LAUNCH_HEALTH_H
#define LAUNCH_HEALTH_H

#include "core/blame.h"
#include "launch/supervise/monitor.h"

struct health {
    struct task *task;
    struct monitor *monitor;
    struct blame blame;
    struct health_case { /* beside the suspect of the same index */
        json_t *text;
        uint32_t gpus;        /* how many its host has, if the suspect is a GPU */
        uint32_t taken_slots; /* from that host */
        bool is_enforced;
    } cases[BLAME_SUSPECTS];
    json_t *absent; /* stored suspects on hosts that this launcher does not have */
    json_t
        *explained; /* the joins, hangs, exceptions and kills for memory that may explain a loss */
    struct lost_daemon {
        uint32_t host;
        double at_s;                /* 0: none */
    } lost_daemon, survived_daemon; /* the newest, and the newest whose host still answered */
    uint32_t least_hosts;           /* that the job step needs, or 0 */
    int64_t step, acquitted_step, failed_step;
    double look_s, stepped_s;
};

/* Takes over the quarantines of earlier launchers. */
void health_open(struct health *health);
void health_close(struct health *health);
/* Lets the evidence fade while steps complete. */
void health_look(struct health *health);
void health_take_evidence(struct health *health, const json_t *facts);
void health_see_event(struct health *health, const json_t *event);
/* Withdraws the evidence of the newest failure, for which no host was at fault after all. */
void health_acquit(struct health *health);
/* Drops the evidence against each host that is marked. */
void health_release(struct health *health, const bool *is_marked);
/* A kill for memory is the job's doing, so the kills of that moment count against no host. */
void health_note_memory_kill(struct health *health, uint32_t host);
/* The next loss of this member will count as a hang. */
void health_note_hang(struct health *health, uint32_t member);
/* Counts a little against a host that has stopped answering. `event` has the step, or is NULL. */
void health_note_lost_host(struct health *health, const char *host, const json_t *event);
/* A host that twice loses mpirun's daemon, and yet answers the sweep, is quarantined. A lossy link
 * would otherwise use up the restarts before a survey has measured it. */
void health_note_lost_daemon(struct health *health, uint32_t host);
void health_note_answer(struct health *health, uint32_t host);
/* Returns whether the host is quarantined now. Otherwise, or without a host, the text becomes a
 * warning. */
bool health_accuse(struct health *health, const char *host, enum evidence_kind kind,
                   const char *text);

#endif
