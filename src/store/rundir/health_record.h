/* health_record.h - health.json, the evidence against the hosts and GPUs of a task. */
#ifndef STORE_HEALTH_RECORD_H
#define STORE_HEALTH_RECORD_H

#include <jansson.h>

#define HEALTH_RECORD "health.json"

enum { HEALTH_LINE_BYTES = 512 };

/* Returns a new array of the suspects. A missing or damaged file has none. */
json_t *health_record_load(const char *run);
/* Describes one suspect for an administrator, and returns `line`. */
const char *health_record_describe(const json_t *suspect, char line[HEALTH_LINE_BYTES]);
/* Tells the launcher that onward itself ends this process, which is no evidence against its host.
 */
void health_record_excuse(const char *host, int pid);

#endif
