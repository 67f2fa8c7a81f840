/* awaited.h - tells a service whether lost workers are about to be replaced. */
#ifndef RUNTIME_AWAITED_H
#define RUNTIME_AWAITED_H

#include <stdbool.h>

struct onward;

/* Returns whether workers are missing, and a spawn or a restart will bring them. Only the
 * controller may ask. */
bool control_awaits_workers(const struct onward *ow);

#endif
