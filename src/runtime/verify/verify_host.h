/* verify_host.h - what kind of processor this host has. */
#ifndef RUNTIME_VERIFY_HOST_H
#define RUNTIME_VERIFY_HOST_H

#include <stdint.h>

/* Returns a number that identifies the kind of processor, or 0 if the file does not tell. path is
 * normally /proc/cpuinfo. */
int64_t verify_processor(const char *path);

#endif
