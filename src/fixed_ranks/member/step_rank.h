/* step_rank.h - ranks that the site's launcher has started (base/job_step.h). The member is not
 * their parent. It learns of a rank's end from the socket, and of the step's from the board. */
#ifndef FIXED_RANKS_STEP_RANK_H
#define FIXED_RANKS_STEP_RANK_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/error.h"
#include "runtime/member/served.h"
#include "store/checkpoint/script_part.h"

struct step_rank {
    int64_t number; /* of the job step; 0: too few nodes are left for one */
    int ended_call; /* waits for the step's end; -1: none */
    bool has_step_ended;
};

/* Returns false if the task has no job step. */
bool step_rank_open(struct step_rank *step);
/* Reads which of so many members serves each rank. The list lasts as long as the process. */
int step_rank_read_served(struct served_ranks *served, uint32_t member_count, struct error *error);
int step_rank_listen(uint32_t rank, int *listener, struct error *error);
/* Wakes the ranks. Call this once all members listen. */
void step_rank_announce(void);
/* Begins to wait for the step's end. */
int step_rank_expect_end(struct step_rank *step, struct error *error);
/* Call this when ended_call is readable. */
void step_rank_take_end(struct step_rank *step);
/* Returns a pidfd of a rank that has connected, or -1. Only its parent is told how it ends. */
int step_rank_watch(pid_t pid);
/* Names the end of a rank that has vanished, as in "SIGSEGV". The text is "" if Linux does not
 * tell. */
void step_rank_name_end(int pidfd, pid_t pid, char *text, size_t text_bytes);
void step_rank_close(struct step_rank *step);

/* Gives rank 0 this rank's record of its files, which is empty without a part. Rank 0 puts the
 * files back before its first line, and may be the process that starts this rank later. */
int step_rank_publish_files(const struct step_rank *step, const char *run, int rank,
                            const struct script_part *part, struct error *error);

#endif
