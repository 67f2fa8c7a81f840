/* host_changes.h - hosts that come and go while the task runs, by the file of --hostfile or by an
 * operator's request. */
#ifndef LAUNCH_HOST_CHANGES_H
#define LAUNCH_HOST_CHANGES_H

#include <jansson.h>
#include <stdbool.h>

#include "launch/hosts/hosts.h"

struct supervisor;

/* Checks the host file for changes. */
void host_changes_look(struct supervisor *s);
/* Call the first when the task has accepted a request, and the second when it has a new lineup. */
void host_changes_accepted(struct supervisor *s, const char *verb, const json_t *event);
void host_changes_epoch(struct supervisor *s);
/* Parses the hosts that a request adds; the caller clears them. Returns false if text names
 * none. */
bool host_changes_parse(const char *text, struct hosts *hosts);

#endif
