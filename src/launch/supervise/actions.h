/* actions.h - carries out what the supervisor has decided. */
#ifndef LAUNCH_ACTIONS_H
#define LAUNCH_ACTIONS_H

#include "core/supervisor/supervisor.h"

struct supervision;

void actions_carry_out(struct supervision *s, const struct supervisor_action *action);

#endif
