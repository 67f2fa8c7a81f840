/* earlier_logs.h - keeps the logs that the next allocation may empty.
 *
 * Slurm empties a requeued job's log unless it appends, and the shell does so with `> FILE`. A job
 * cannot find out the first beforehand. So a launcher that leaves its task unfinished copies the
 * files behind its output, and the next one removes a copy if the file still has its content. */
#ifndef LAUNCH_EARLIER_LOGS_H
#define LAUNCH_EARLIER_LOGS_H

#include "launch/task/task.h"

/* `fd` is standard output or standard error. Both functions ignore any other kind of file. */
void earlier_logs_keep(struct task *task, int fd);
/* Warns if the file has been emptied, and names the copy. */
void earlier_logs_look(struct task *task, int fd);

#endif
