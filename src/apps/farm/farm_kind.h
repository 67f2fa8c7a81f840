/* farm_kind.h - what a task of onward farm can do, for its members and for the command onward. */
#ifndef FARM_FARM_KIND_H
#define FARM_FARM_KIND_H

#include "store/rundir/task_kind.h"

static const struct task_kind farm_kind = {.name = "farm",
                                           .member = "onward-farm",
                                           .member_variable = "ONWARD_FARM",
                                           .grace_s = 5,
                                           .starts_commands = true,
                                           .counts_commands = true};

#endif
