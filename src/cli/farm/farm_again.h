/* farm_again.h - makes the failed commands of a farm run again, for `onward resume --failed'. */
#ifndef FARM_FARM_AGAIN_H
#define FARM_FARM_AGAIN_H

#include "base/error.h"
#include "store/rundir/rundir.h"

/* This `prepare` hook reopens the failed commands in the run directory. The task's owner calls it
 * before starting any member. Nothing changes if no command failed. After a kill at any instant,
 * the task can be resumed with or without --failed. */
int farm_reopen_failed(void *task_record, const char *run, struct error *error);

#endif
