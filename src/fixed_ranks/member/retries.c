/* retries.c - see retries.h. Each rank that finds a difference writes the same file. */
#include "fixed_ranks/member/retries.h"

#include <stdlib.h>

#include "base/say.h"
#include "store/checkpoint/checkpoint.h"
#include "store/rundir/run_file.h"

enum { ATTEMPT_OLDER = 2 };

static const char file_name[] = "retries.json";

struct retries retries_read(const char *run)
{
    json_t *root = run_file_load(run, file_name); /* A missing file gives zeros. */
    struct retries retries = {(int)json_integer_value(json_object_get(root, "attempt")),
                              json_integer_value(json_object_get(root, "refused_incarnation")),
                              json_integer_value(json_object_get(root, "refused_step")),
                              json_is_true(json_object_get(root, "awaits_state"))};
    json_decref(root);
    return retries;
}

static bool save(const char *run, struct retries retries)
{
    struct error error;
    json_t *root =
        json_pack("{s:i, s:I, s:I, s:b}", "attempt", retries.attempt, "refused_incarnation",
                  (json_int_t)retries.refused_incarnation, "refused_step",
                  (json_int_t)retries.refused_step, "awaits_state", retries.awaits_state);
    if (run_file_save(run, file_name, root, &error) == ONWARD_OK)
        return true;
    say("%s", error.text);
    return false;
}

/* Returns whether an older checkpoint exists. If so, that of `step` is skipped from now on. */
static bool refuse(const char *run, int64_t step, const char *reason, struct retries *retries)
{
    struct checkpoint_entry *entries = NULL;
    size_t count = 0;
    bool has_older = false, has_same = false;
    if (checkpoint_list(run, NULL, &entries, &count, NULL) != ONWARD_OK)
        count = 0;
    for (size_t i = 0; i < count; i++) {
        has_older |= entries[i].id.step < step;
        has_same |= entries[i].id.step == step;
    }
    free(entries);
    retries->refused_step = has_same ? step : 0;
    return has_older && (!has_same || checkpoint_mark_failed(run, step, reason, NULL) == ONWARD_OK);
}

bool retries_advance(const char *run, struct retries retries, int64_t incarnation, int64_t step,
                     const char *reason)
{
    if (++retries.attempt < ATTEMPT_OLDER)
        return save(run, retries);
    retries.refused_incarnation = incarnation;
    if (retries.attempt == ATTEMPT_OLDER && refuse(run, step, reason, &retries))
        return save(run, retries);
    retries_give_up(run, retries);
    return false;
}

bool retries_doubt(const char *run, struct retries retries, int64_t incarnation, int64_t step,
                   const char *reason)
{
    return retries.attempt == ATTEMPT_OLDER - 1 ||
           retries_advance(run, retries, incarnation, step, reason);
}

void retries_await_state(const char *run, struct retries retries)
{
    retries.awaits_state = true;
    save(run, retries);
}

void retries_give_up(const char *run, struct retries retries)
{
    if (retries.refused_step > 0)
        checkpoint_clear_mark(run, retries.refused_step, NULL);
    save(run, (struct retries){0});
}

void retries_succeed(const char *run, struct retries retries)
{
    if (retries.attempt > 0 || retries.awaits_state)
        save(run, (struct retries){.refused_incarnation = retries.refused_incarnation});
}
