/* step_rank.h - a rank that the site's launcher has started (base/job_step.h). The member is not
 * its parent, so it learns of the rank's end from the socket, and of the step's end from the board.
 */
#ifndef FIXED_RANKS_STEP_RANK_H
#define FIXED_RANKS_STEP_RANK_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/error.h"
#include "store/checkpoint/script_part.h"

struct step_rank {
    int64_t number; /* of the job step; 0: too few nodes are left for one */
    int pidfd;      /* of the rank, or -1 */
    int ended_call; /* waits for the step's end; -1: none */
    bool has_step_ended;
};

/* Returns false if the task has no job step. */
bool step_rank_open(struct step_rank *step);
/* Listens for the rank, and begins to wait for the step's end. */
int step_rank_listen(struct step_rank *step, int rank, int *listener, struct error *error);
/* Call this when ended_call is readable. */
void step_rank_take_end(struct step_rank *step);
/* Call this once the rank has connected. Only its parent is told how it ends. */
void step_rank_watch(struct step_rank *step, pid_t pid);
/* Names the end of a rank that has vanished, as in "SIGSEGV". The text is "" if Linux does not
 * tell. */
void step_rank_name_end(const struct step_rank *step, pid_t pid, char *text, size_t text_bytes);
void step_rank_close(struct step_rank *step);

/* Gives rank 0 this rank's record of its files, which is empty without a part. Rank 0 puts the
 * files back before its first line, and may be the process that starts this rank later. */
int step_rank_publish_files(const struct step_rank *step, const char *run, int rank,
                            const struct script_part *part, struct error *error);

#endif
