/* waiting.h - waits for hosts while those that answer cannot hold the minimum number of workers. */
#ifndef LAUNCH_WAITING_H
#define LAUNCH_WAITING_H

#include <stdbool.h>
#include <stdint.h>

struct supervisor;

struct waiting {
    bool is_on;      /* The task is waiting, so no controller takes requests. */
    bool is_stopped; /* an operator stopped the task meanwhile */
};

/* Waits for hosts until --wait expires or a stop is requested. Returns how many members fit
 * then. */
uint32_t waiting_for_hosts(struct supervisor *s, int64_t incarnation, uint32_t members);

#endif
