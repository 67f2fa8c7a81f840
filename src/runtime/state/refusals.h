/* refusals.h - arrays that could not be protected, though the program goes on as if they were.
 *
 * Such an array would have other bits after a loss, and nobody would know. So the next onward_next
 * ends the task instead, with the reason. */
#ifndef RUNTIME_REFUSALS_H
#define RUNTIME_REFUSALS_H

#include <stdbool.h>

struct change_report;
struct onward;

enum refused_call { REFUSED_ARRAY, REFUSED_DESCRIPTION };

/* Records the result of a call that protects or describes the named array, with ow->error on
 * failure. A later success of the same call for that name clears the failure. Returns code. */
int refusals_note(struct onward *ow, enum refused_call call, const char *name, int code);
/* Records that the program ends this member before the task starts, so that no member waits for
 * it. */
void refusals_note_end(struct onward *ow, const char *text);
/* Adds a refusal to the report, so that the controller ends the task. */
void refusals_report(const struct onward *ow, struct change_report *report);
/* Ends the task between two steps if a refusal is recorded. Returns false if there is none. */
bool refusals_end_task(struct onward *ow);
void refusals_release(struct onward *ow);

#endif
