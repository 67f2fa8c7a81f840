/* turns.c - see turns.h. */
#include "runtime/worker/turns.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/doubt.h"
#include "runtime/state/state.h"
#include "runtime/worker/worker.h"
#include "store/io/file.h"

/* Step 0 may fill all arrays, and the step behind a restore may write what an array already has. */
enum { WATCHED_STEPS = TURNS_PERIOD + 1 };

typedef char row[ONWARD_MAX_ARRAYS];

static bool may_be_swapped(const struct onward *ow, uint32_t i, uint32_t k)
{
    const struct protected_array *one = &ow->state->protected[i], *other = &ow->state->protected[k];
    return i != k && one->bytes == other->bytes && !one->is_ours && !other->is_ours &&
           !one->pointer && !other->pointer &&
           !((one->flags | other->flags) & (ONWARD_SHARDED | ONWARD_ATOMIC));
}

static bool take_turns(row *steps, uint32_t i, uint32_t k)
{
    unsigned one = 0, other = 0;
    for (int step = 0; step < TURNS_PERIOD; step++) {
        one |= (unsigned)!!steps[step][i] << step;
        other |= (unsigned)!!steps[step][k] << step;
    }
    /* a bit for each set of steps that has every second step, or every third */
    static const uint64_t rings =
        1ull << 025 | 1ull << 052 | 1ull << 011 | 1ull << 022 | 1ull << 044;
    return (rings >> one & rings >> other & 1) && !(one & other);
}

/* Worker 0 adds the row of the running step. A missing row says that no array has changed. */
static void exchange_rows(struct onward *ow, const char *own, row first[WATCHED_STEPS])
{
    char path[PATH_MAX];
    bool adds = ow->role.rank == 0 && ow->complete_step < WATCHED_STEPS;
    int fd = file_join(path, sizeof path, ow->run.path, "turns", NULL) == ONWARD_OK
                 ? open(path, (adds ? O_RDWR | O_CREAT : O_RDONLY) | O_CLOEXEC, 0600)
                 : -1;
    if (adds &&
        (fd < 0 || pwrite(fd, own, sizeof(row), ow->complete_step * (off_t)sizeof(row)) < 0))
        worker_note_warning(ow, "cannot write the file `turns' of the run directory, so swapped "
                                "buffers may go unnoticed");
    if (fd < 0)
        return;
    if (pread(fd, first, WATCHED_STEPS * sizeof(row), 0) < 0)
        memset(first, 0, WATCHED_STEPS * sizeof(row));
    close(fd);
}

/* If the task's first steps were interrupted, only the later ones show that the arrays take turns.
 */
static bool have_changed_places(struct turns *turns, row *first, uint32_t i, uint32_t k)
{
    bool is_early = turns->first_step < WATCHED_STEPS;
    if (!take_turns(is_early ? turns->changed : first + 1, i, k))
        return false;
    for (int64_t step = !is_early; step < WATCHED_STEPS && step < turns->first_step; step++) {
        const char *now = turns->changed[step % TURNS_PERIOD];
        if (first[step][i] && !first[step][k] && !now[i] && now[k])
            return true;
    }
    return false;
}

/* The saved state is wrong too, so the doubt has to outlast a resume. */
static bool fail(struct onward *ow, uint32_t i, uint32_t k)
{
    char path[PATH_MAX], text[WARNING_BYTES];
    snprintf(text, sizeof text,
             "the arrays %.32s and %.32s have changed places since the restore of step %lld, so "
             "the state is wrong: expected ONWARD_BY_POINTER for a pointer that steps swap",
             ow->arrays[i < k ? i : k].name, ow->arrays[i < k ? k : i].name,
             (long long)ow->worker->turns.first_step);
    if (file_join(path, sizeof path, ow->run.path, DOUBT_FILE, NULL) == ONWARD_OK)
        (void)file_replace(path, text, strlen(text), NULL); /* The task fails in any case. */
    onward_fail(ow, text);
    return false;
}

bool turns_hold(struct onward *ow)
{
    struct turns *turns = &ow->worker->turns;
    int64_t step = ow->complete_step;
    if (turns->epoch != ow->role.epoch || turns->next_step != step)
        turns->first_step = step;
    turns->epoch = ow->role.epoch;
    turns->next_step = step + 1;
    if (step >= turns->first_step + WATCHED_STEPS)
        return true;
    bool has_pair = false;
    char text[WARNING_BYTES], *own = turns->changed[step % TURNS_PERIOD];
    for (uint32_t i = 0; i < ow->array_count; i++) {
        uint32_t k = 0;
        while (k < ow->array_count && !may_be_swapped(ow, i, k))
            k++;
        has_pair |= own[i] = k < ow->array_count && slots_has_changed(ow, i);
    }
    row first[WATCHED_STEPS] = {{0}};
    if (has_pair && (ow->role.rank == 0 || turns->first_step > 0))
        exchange_rows(ow, own, first);
    for (uint32_t i = 0; has_pair && i < ow->array_count; i++)
        for (uint32_t k = 0; k < ow->array_count; k++) {
            if (!may_be_swapped(ow, i, k))
                continue;
            if (have_changed_places(turns, first, i, k) && !doubt_is_accepted())
                return fail(ow, i, k);
            if (step != TURNS_PERIOD || ow->role.rank != 0 || i > k || !take_turns(first + 1, i, k))
                continue;
            snprintf(text, sizeof text,
                     "the arrays %.32s and %.32s change in turns. If steps swap pointers to "
                     "them, a loss ends the task: expected ONWARD_BY_POINTER",
                     ow->arrays[i].name, ow->arrays[k].name);
            worker_note_warning(ow, text);
        }
    return true;
}
