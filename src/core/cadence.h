/* cadence.h - whether sharded state is copied after every step (--host-failures). */
#ifndef CORE_CADENCE_H
#define CORE_CADENCE_H

#include <stdbool.h>
#include <stdint.h>

enum { CADENCE_AUTO = -1, CADENCE_MAX_FAILURES = 8 };
#define CADENCE_FAILURES_EXPECTED "auto, or 0 to 8 hosts"

/* Parses "auto" or a number of hosts. Returns false for any other text, and leaves *count. */
bool cadence_parse_failures(const char *text, int64_t *count);

#endif
