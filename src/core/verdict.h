/* verdict.h - which worker computed wrong bits, or whether the program is the reason.
 *
 * A trial does the same steps again and again, from the same state. Each pass has another lineup,
 * so that each subtask is computed by several workers, and by each of them at several ranks. After
 * a pass the workers gather checksums. There are two kinds of trials.
 *
 * A state trial repeats the steps since the newest verified state. Pass 0 is the normal work. A
 * second pass follows only if the states then differ. The sums soon spread a wrong bit to all
 * states. The workers therefore also find the first sum in which just one worker's contribution
 * differs from the second pass. That worker is the suspect.
 *
 * A doubled-step trial repeats one step, with a checksum of each contribution. All values must
 * agree in at least two passes.
 *
 * A proof is a doubled step that tests whether all workers compute alike, as after a spawn. Its
 * second pass only turns the ranks, so that a sum of the program's own keeps its order. After a
 * difference, a third pass in the usual lineup shows whether the program repeats its own bits.
 *
 * Sharded state has only doubled steps. No worker is left out, and the shards move with the ranks.
 * The checksum of each shard after the step takes the place of a subtask's contribution. */
#ifndef CORE_VERDICT_H
#define CORE_VERDICT_H

#include <stdbool.h>
#include <stdint.h>

enum { VERDICT_MAX_PASSES = 6 };

/* VERDICT_NONE means no worker. As a subtask, it means that the verdict is about the state. */
#define VERDICT_NONE UINT32_MAX

/* Workers are numbered by their ranks in the epoch. One of them may be left out of a pass; the
 * others take ranks that are `turn` places further on. */
struct verdict_lineup {
    uint32_t left_out; /* the first or the last worker, or VERDICT_NONE */
    uint32_t turn;
};

enum verdict_kind {
    VERDICT_AGREED = 1, /* every value is the same: the state is verified */
    VERDICT_AGAIN,      /* another pass has to confirm or to decide */
    VERDICT_WORKER,     /* `worker` computed `subtask`, or its own state, wrongly */
    VERDICT_SOMEBODY,   /* an unknown worker was wrong once; all agreed on repetition */
    VERDICT_UNCLEAR,    /* two workers disagree, and each gives its own result every time */
    VERDICT_SETUP,      /* of a proof: the program repeats its bits, and the workers differ */
    VERDICT_PROGRAM     /* the values follow the rank, the number of workers, the time, or something
                           that is not restored between the passes */
};

struct verdict {
    uint8_t kind;     /* enum verdict_kind */
    bool is_lasting;  /* the states still differed after the newest pass */
    bool by_lineup;   /* PROGRAM: the same lineup gives the same values each time */
    uint32_t worker;  /* WORKER: the faulty worker; UNCLEAR: one of the two */
    uint32_t subtask; /* VERDICT_NONE: the state */
};

struct verdict_opinion {
    uint32_t worker;
    uint64_t sum;
};

struct verdict_trial {
    uint32_t size, min_workers, subtask_count;
    bool is_doubled;
    bool is_proof;      /* In its third pass, newcomers give no checksums of contributions. */
    bool is_of_shards;  /* subtask_count is then `size`, and sum_count is 1 */
    uint32_t sum_count; /* sums of a doubled step whose contributions have checksums */
    uint32_t round;     /* number of this trial; it selects the worker to leave out */
    uint32_t suspect;   /* set in a state trial after two passes; or VERDICT_NONE */
    uint32_t pass_count;
    /* Each pass has a list that starts with the checksum of each worker's state. In a doubled step,
     * the checksums of the subtasks' contributions follow, sum by sum. A missing checksum is 0. */
    const uint64_t *sums[VERDICT_MAX_PASSES];
    struct verdict_opinion *opinions; /* room for size * VERDICT_MAX_PASSES */
};

/* The lineup of a pass; that of pass 0 is the usual one. */
struct verdict_lineup verdict_plan(const struct verdict_trial *trial, uint32_t pass);
uint32_t verdict_size(const struct verdict_trial *trial, const struct verdict_lineup *lineup);
/* These map a worker to its rank in a lineup, and back. A worker that is left out has rank -1. */
int32_t verdict_rank(const struct verdict_trial *trial, const struct verdict_lineup *lineup,
                     uint32_t worker);
uint32_t verdict_worker(const struct verdict_trial *trial, const struct verdict_lineup *lineup,
                        uint32_t rank);

/* Judges the passes done so far. After VERDICT_MAX_PASSES the result is never VERDICT_AGAIN. */
struct verdict verdict_judge(const struct verdict_trial *trial);

#endif
