/* refusals.h - remembers refusals: errors of the calls that protect or describe an array.
 *
 * If the program ignored such an error, an unprotected array would be silently wrong after a loss.
 * So the next onward_next ends the task, with the reason. */
#ifndef RUNTIME_REFUSALS_H
#define RUNTIME_REFUSALS_H

#include <stdbool.h>

struct change_report;
struct onward;

enum refused_call { REFUSED_ARRAY, REFUSED_DESCRIPTION };

/* Records the result of a call that protects or describes the named array, with ow->error on
 * failure. A later success of the same call for that name clears the failure. Returns code. */
int refusals_note(struct onward *ow, enum refused_call call, const char *name, int code);
/* Records as a refusal that the program leaves before its first onward_next. The first change then
 * ends the task. */
void refusals_note_end(struct onward *ow, const char *text);
/* Records onward_go_back. The launcher restarts a task that ends with ONWARD_ERR_TOO_FEW. */
void refusals_note_return(struct onward *ow, const char *text);
/* Adds a refusal to the report, so that the controller ends the task. */
void refusals_report(const struct onward *ow, struct change_report *report);
/* Ends the task between two steps if a refusal is recorded. Returns false if there is none. */
bool refusals_end_task(struct onward *ow);
void refusals_release(struct onward *ow);

#endif
