/* slow_events.h - writes the decisions about slow workers to the event log, with their figures. */
#ifndef RUNTIME_SLOW_EVENTS_H
#define RUNTIME_SLOW_EVENTS_H

#include "core/pace/pace.h"

struct onward;

void slow_event_log(struct onward *ow, const struct pace *pace, const struct pace_action *action);
/* Returns by which part a step is longer than a healthy one: 0.2 for a fifth, and at least 0. */
double slow_event_excess(double step_ns, double healthy_step_ns);

#endif
