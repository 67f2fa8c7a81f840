/* blame.h - weighs the evidence against hosts and GPUs, and decides which get no more workers.
 *
 * A failure is evidence against its place at once. The work is then done again elsewhere. If it
 * fails alike there, the program is at fault, and the evidence is withdrawn. Evidence adds up, and
 * fades while the task works. Only the excess over a typical host counts, because evidence against
 * most hosts points to something that they share. */
#ifndef CORE_BLAME_H
#define CORE_BLAME_H

#include <stdbool.h>
#include <stdint.h>

enum { BLAME_SUSPECTS = 1024, BLAME_SUBTASKS = 8, BLAME_WHOLE_HOST = -1 };

enum evidence_kind {
    EVIDENCE_REMARK,     /* is only told, as a lost host, which has a back-off of its own */
    EVIDENCE_KILL,       /* A person may be the cause. */
    EVIDENCE_EARLY_KILL, /* of a replacement in its first steps */
    EVIDENCE_FAILURE,    /* an exception, a crash, a hang, or one wrong result */
    EVIDENCE_PROOF,      /* a bad link, a failed health check, or results that stay wrong */
    EVIDENCE_KINDS
};

struct evidence {
    enum evidence_kind kind;
    uint32_t host;
    int32_t gpu;
    int64_t step, subtask; /* -1 if unknown */
    double now_s;
};

struct suspect {
    struct evidence last;
    double score, step_score;   /* of all evidence, and of that in the step of `last` */
    uint32_t count, step_count; /* likewise; a count of 0 marks a free entry */
    bool is_quarantined;
};

/* The failures in each subtask of one step. Only the first subtasks that fail are counted. */
struct opinions {
    int64_t step;
    uint32_t used;
    struct opinion {
        int64_t subtask;
        uint32_t first_host, failures;
        bool is_seconded; /* by another host */
    } of[BLAME_SUBTASKS];
};

struct blame {
    struct suspect suspects[BLAME_SUSPECTS];
    uint32_t used;
    struct opinions opinions;
};

/* Counts a failure, and returns all that is known of its subtask. */
struct opinion blame_add_opinion(struct opinions *opinions, const struct evidence *evidence);
/* Returns whether the subtask would end any further worker, in a task with so many hosts. */
bool blame_is_deadly(struct opinion opinion, uint32_t hosts);
/* Returns the suspect, or NULL if the evidence counts against nobody. */
struct suspect *blame_add(struct blame *blame, const struct evidence *evidence);
/* Withdraws the evidence of a step in which the program was at fault. */
void blame_acquit(struct blame *blame, int64_t step);
/* Withdraws a kill on the host since that time, because the job has run out of memory there. */
void blame_excuse_kill(struct blame *blame, uint32_t host, double since_s);
void blame_fade(struct blame *blame, double worked_s);
/* Returns whether the suspect should get no more workers, in a task with so many hosts. */
bool blame_convicts(const struct blame *blame, const struct suspect *suspect, uint32_t hosts);

#endif
