/* event.h - reads the fields of a JSON object, such as an event of the task's log. */
#ifndef LAUNCH_EVENT_H
#define LAUNCH_EVENT_H

#include "base/message.h"
#include <jansson.h>

/* Returns a string that the event owns, or "" if the key has no string. */
const char *event_text(const json_t *event, const char *key);
/* Returns 0 if the key has no integer. */
long long event_number(const json_t *event, const char *key);
/* Returns MESSAGE_NONE for an event without a message, such as one of an earlier release. */
enum message_id event_message(const json_t *event);

#endif
