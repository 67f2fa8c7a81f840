/* task_kind.c - see task_kind.h. */
#include "store/rundir/task_kind.h"

#include <string.h>

/* clang-format off */
static const struct task_kind kinds[] = {
    {"run",      NULL,              NULL,                  0,  .has_mpirun_line = true, .has_user_program = true, .links_library = true},
    {"plain",    "onward-rank",     "ONWARD_RANK_PROGRAM", 0,  .has_mpirun_line = true, .has_user_program = true, .is_plain = true},
    {"torchrun", "onward-torchrun", "ONWARD_TORCHRUN",     10, .starts_commands = true, .has_user_program = true, .has_ranks = true, .saves_ranks = true},
    {"gang",     "onward-gang",     "ONWARD_GANG",         10, .starts_commands = true, .has_user_program = true, .has_ranks = true, .counts_seconds = true},
    {"farm",     "onward-farm",     "ONWARD_FARM",         5,  .starts_commands = true, .counts_commands = true},
    {"train",    "onward-train",    "ONWARD_TRAIN",        0,  .trains_model = true},
};
/* clang-format on */

const struct task_kind *task_kind_named(const char *name)
{
    static const struct task_kind by_hand = {.name = "mpirun"};
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (strcmp(kinds[i].name, name) == 0)
            return &kinds[i];
    return &by_hand;
}
