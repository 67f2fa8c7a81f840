/* change.h - forms the lineup together with all other members, at the start and after each loss. */
#ifndef RUNTIME_CHANGE_H
#define RUNTIME_CHANGE_H

struct onward;

/* Returns ONWARD_OK once this member has a role, knows that it has none, or knows the task's
 * outcome. Any error ends this member. */
int change_run(struct onward *ow);

#endif
