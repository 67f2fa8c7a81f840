/* step_logs.h - a rank's logs: the files behind `> FILE` or `| tee FILE` within its job step.
 *
 * A restart would empty them. So each gets two marks in RUN/files/job/logs: NAME and NAME.INODE.
 * libonward-entry lets a shell or tee append to a marked file, and the mirror keeps it like any
 * output. No rollback cuts a log, because a rank does not print a repeated step's lines. */
#ifndef FILES_STEP_LOGS_H
#define FILES_STEP_LOGS_H

#include <stdbool.h>

/* Call this before the rank redirects its streams. The caller of both calls holds the lock. */
void step_logs_begin(bool restores);
/* Call this before the mirror's update. */
void step_logs_note(void);

#endif
