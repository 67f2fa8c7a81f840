/* task_kind.c - see task_kind.h. */
#include "store/rundir/task_kind.h"

#include <assert.h>
#include <string.h>

/* clang-format off */
static const struct task_kind kinds[] = {
    {"run",      NULL,              NULL,                  0,  .has_mpirun_line = true, .has_user_program = true, .links_library = true},
    {"plain",    "onward-rank",     "ONWARD_RANK_PROGRAM", 0,  .has_mpirun_line = true, .has_user_program = true, .is_plain = true},
    {"torchrun", "onward-torchrun", "ONWARD_TORCHRUN",     10, .starts_commands = true, .has_user_program = true, .has_ranks = true, .saves_ranks = true},
};
/* clang-format on */

enum { MOST_ADDED = 8 };
static const struct task_kind *added[MOST_ADDED];
static size_t added_count;

void task_kind_add(const struct task_kind *kind)
{
    assert(added_count < MOST_ADDED);
    added[added_count++] = kind;
}

const struct task_kind *task_kind_named(const char *name)
{
    static const struct task_kind by_hand = {.name = "mpirun"};
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (strcmp(kinds[i].name, name) == 0)
            return &kinds[i];
    for (size_t i = 0; i < added_count; i++)
        if (strcmp(added[i]->name, name) == 0)
            return added[i];
    return &by_hand;
}
