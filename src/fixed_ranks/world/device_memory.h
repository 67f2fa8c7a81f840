/* device_memory.h - lets the block keep items that lie in the memory of a CUDA device.
 *
 * onward does not link CUDA. It uses the driver only if the program has loaded it. A failure of the
 * device ends the process by a signal, as a loss. */
#ifndef WORLD_DEVICE_MEMORY_H
#define WORLD_DEVICE_MEMORY_H

#include <stdbool.h>
#include <stddef.h>

/* Returns host memory that stands in for the item, which is `data` itself unless CUDA owns that.
 * If `reads`, it has the item's bytes after all work of the device. Returns NULL without memory. */
void *device_memory_open(void *data, size_t size, bool reads);

/* Releases the stand-in. If `writes`, its bytes go to the item first. */
void device_memory_close(void *data, void *stand_in, size_t size, bool writes);

#endif
