/* train_kind.h - what a task of onward train can do, for its members and for the command onward. */
#ifndef TRAIN_TRAIN_KIND_H
#define TRAIN_TRAIN_KIND_H

#include "store/rundir/task_kind.h"

static const struct task_kind train_kind = {.name = "train",
                                            .member = "onward-train",
                                            .member_variable = "ONWARD_TRAIN",
                                            .trains_model = true};

#endif
