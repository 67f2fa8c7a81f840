/* retries.h - what a task tries next if a restored script does not repeat its steps.
 *
 *     attempt   restores          the script
 *     0         the newest state  may be preloaded, and skips batches without loading them
 *     1         the same          starts afresh, and loads every batch
 *     2         an older one      the same
 *
 * A doubt leads to attempt 1, and only a proof beyond it (python/onward/_script/check/judge.py).
 * After the last attempt the task fails with all state kept, and a resume begins with attempt 0.
 * RUN/retries.json carries the attempt from one start to the next. */
#ifndef FIXED_RANKS_RETRIES_H
#define FIXED_RANKS_RETRIES_H

#include <stdbool.h>
#include <stdint.h>

struct retries {
    int attempt;
    int64_t refused_incarnation; /* local copies up to this incarnation are skipped; 0: none */
    int64_t refused_step;        /* the checkpoint that is marked as failed; 0: none */
    bool awaits_state;           /* The ranks start only once the whole state has been read. */
};

struct retries retries_read(const char *run);
/* Prepares the next attempt, after the state of `step` has failed. Returns false if there is none.
 */
bool retries_advance(const char *run, struct retries retries, int64_t incarnation, int64_t step,
                     const char *reason);
/* The same without a proof. An older state has failed if it gives any cause for doubt. */
bool retries_doubt(const char *run, struct retries retries, int64_t incarnation, int64_t step,
                   const char *reason);
/* The ranks have started early, for a state that could not be read. The next start may try the same
 * state again, since an I/O error rules out nothing for good. */
void retries_await_state(const char *run, struct retries retries);
/* Lets a resume begin with attempt 0, and with the newest state. */
void retries_give_up(const char *run, struct retries retries);
void retries_succeed(const char *run, struct retries retries);

#endif
