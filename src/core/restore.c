/* restore.c - see restore.h. */
#include "core/restore.h"

#include <stdlib.h>
#include <string.h>

#include "core/copyset.h"

int64_t restore_newest(const struct restore_checkpoints *checkpoints)
{
    return checkpoints->count == 0 ? -1 : checkpoints->steps[checkpoints->count - 1];
}

/* Index of the first step that is not below `step`. */
static uint32_t place_of(const struct restore_checkpoints *checkpoints, int64_t step)
{
    uint32_t index = 0;
    while (index < checkpoints->count && checkpoints->steps[index] < step)
        index++;
    return index;
}

void restore_add(struct restore_checkpoints *checkpoints, int64_t step)
{
    int64_t *steps = checkpoints->steps;
    uint32_t index = place_of(checkpoints, step);
    if (index < checkpoints->count && steps[index] == step)
        return;
    if (checkpoints->count == CONTROLLER_MAX_CHECKPOINTS) {
        if (index == 0)
            return;
        restore_remove(checkpoints, steps[0]);
        index--;
    }
    memmove(steps + index + 1, steps + index, (checkpoints->count - index) * sizeof(*steps));
    steps[index] = step;
    checkpoints->count++;
}

bool restore_remove(struct restore_checkpoints *checkpoints, int64_t step)
{
    int64_t *steps = checkpoints->steps;
    uint32_t index = place_of(checkpoints, step);
    if (index == checkpoints->count || steps[index] != step)
        return false;
    checkpoints->count--;
    memmove(steps + index, steps + index + 1, (checkpoints->count - index) * sizeof(*steps));
    return true;
}

static bool outlives_memory(const struct held_copy *copy)
{
    return copy->level == LEVEL_LOCAL || copy->level == LEVEL_PARTNER;
}

static uint32_t collect(const struct roster *roster, struct copyset_entry *candidates)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct core_member *member = &roster->members[i]->shown;
        for (uint32_t k = 0; member->reported && k < member->held_count; k++) {
            const struct held_copy *copy = &member->held[k];
            if (outlives_memory(copy))
                candidates[count++] = (struct copyset_entry){.step = copy->step,
                                                             .shard_count = copy->shard_count,
                                                             .shard = copy->shard,
                                                             .holder = member->id};
        }
    }
    return count;
}

/* Takes the newest whole set of held copies, if it is newer than the choice so far. */
static void choose_held(struct copyset_entry *candidates, uint32_t count,
                        struct restore_choice *choice)
{
    uint32_t first;
    if (!copyset_choose(candidates, count, 0, &first) || candidates[first].step <= choice->step)
        return;
    choice->source = SOURCE_HELD;
    choice->step = candidates[first].step;
    choice->member = candidates[first].shard_count == 1 ? candidates[first].holder : 0;
}

static uint32_t held_total(const struct roster *roster)
{
    uint32_t total = 0;
    for (uint32_t i = 0; i < roster->count; i++)
        total += roster->members[i]->shown.held_count;
    return total;
}

/* Chooses the clean member with the newest step. Ties go to the lowest rank, then to the earliest
 * registered. */
static void choose_member(const struct roster *roster, struct restore_choice *choice)
{
    uint32_t best_rank = UINT32_MAX;
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct core_member *member = &roster->members[i]->shown;
        uint32_t rank = (uint32_t)member->rank; /* CONTROLLER_NO_RANK becomes the largest */
        bool better = member->complete_step > choice->step ||
                      (member->complete_step == choice->step && rank < best_rank);
        if (!member->reported || !member->clean || member->complete_step < 0 || !better)
            continue;
        *choice = (struct restore_choice){SOURCE_MEMBER, member->id, member->complete_step};
        best_rank = rank;
    }
}

int restore_choose(const struct roster *roster, const struct restore_checkpoints *checkpoints,
                   bool sharded, struct restore_choice *choice)
{
    uint32_t total = held_total(roster);
    struct copyset_entry *candidates = total > 0 ? malloc(total * sizeof(*candidates)) : NULL;
    if (total > 0 && candidates == NULL)
        return -1;
    *choice = (struct restore_choice){.source = SOURCE_FRESH, .step = -1};
    if (!sharded)
        choose_member(roster, choice);
    if (total > 0)
        choose_held(candidates, collect(roster, candidates), choice);
    free(candidates);
    if (restore_newest(checkpoints) > choice->step)
        *choice = (struct restore_choice){SOURCE_CHECKPOINT, 0, restore_newest(checkpoints)};
    if (choice->source == SOURCE_FRESH)
        choice->step = 0;
    return 0;
}
