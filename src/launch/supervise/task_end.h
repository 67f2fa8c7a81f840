/* task_end.h - puts the supervisor's ending into words, and records it in the run directory. */
#ifndef LAUNCH_TASK_END_H
#define LAUNCH_TASK_END_H

struct supervision;

/* Tells of a start that only saves. The result gets its words now, because that start replaces what
 * the launcher knows of the cause. */
void task_end_announce(struct supervision *s);

/* Fills in the result, or the launcher's error, and decides what the parting keepers remove. */
void task_end(struct supervision *s);

#endif
