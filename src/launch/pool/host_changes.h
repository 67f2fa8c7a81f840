/* host_changes.h - hosts that come and go while the task runs, by the file of --hostfile or by an
 * operator's request. */
#ifndef LAUNCH_HOST_CHANGES_H
#define LAUNCH_HOST_CHANGES_H

#include "launch/hosts/host_watch.h"
#include "launch/task/task.h"

/* Lists a host, or lists it again, and has it reached at once. Returns NULL if the list is full. */
struct place *host_changes_want(struct task *task, const struct host *host);
void host_changes_set_standing(struct task *task, const struct place *place,
                               enum host_standing standing);
/* Sets the number of workers and spares that are wanted, at most that of --max. */
void host_changes_set_members(struct task *task, uint32_t count);

/* Sets the number of workers that an operator wants, and raises --max if that is lower. */
void host_changes_scale(struct task *task, uint32_t workers);

void host_changes_set_slots(struct task *task, struct place *place, uint32_t slots);

/* Checks the host file for changes. */
void host_changes_look(struct task *task, struct host_watch *watch);
/* Call the first when the task has accepted a request, and the second when it has a new lineup. */
void host_changes_accepted(struct task *task, const char *verb, const json_t *event);
void host_changes_epoch(struct task *task);
/* Parses the hosts that a request adds; the caller clears them. Returns false if text names
 * none. */
bool host_changes_parse(const char *text, struct hosts *hosts);

#endif
