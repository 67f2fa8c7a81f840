/* facts.h - what the launcher must know of a host before it uses it. */
#ifndef HOST_FACTS_H
#define HOST_FACTS_H

#include <jansson.h>
#include <stdint.h>

/* Returns an object with the keys host, cores, addresses, visible, writable and locked. The last
 * three describe the run directory. Returns NULL if out of memory. */
json_t *facts_gather(const char *run_directory);

/* Cores that this process may use. */
uint32_t facts_core_count(void);

#endif
