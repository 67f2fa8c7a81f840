/* gang_kind.h - what a task of onward gang can do, for its members and for the command onward. */
#ifndef GANG_GANG_KIND_H
#define GANG_GANG_KIND_H

#include "store/rundir/task_kind.h"

static const struct task_kind gang_kind = {.name = "gang",
                                           .member = "onward-gang",
                                           .member_variable = "ONWARD_GANG",
                                           .grace_s = 10,
                                           .starts_commands = true,
                                           .has_user_program = true,
                                           .has_ranks = true,
                                           .counts_seconds = true};

#endif
