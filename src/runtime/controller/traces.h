/* traces.h - finds a dead worker's trace: the step and subtask in which it died. */
#ifndef RUNTIME_TRACES_H
#define RUNTIME_TRACES_H

#include "runtime/controller/change_messages.h"
#include "store/copies/trace.h"

void traces_of_dead(const struct onward *ow, struct change_report *report);
/* Puts the traces of all reports into a table for traces_find. The caller releases it. */
json_t *traces_collect(const struct change_report *reports, int count);
/* Finds where a lost member was. Returns false when that is not known. */
bool traces_find(const struct onward *ow, const json_t *traces, const struct seat *lost,
                 struct trace_point *point);

#endif
