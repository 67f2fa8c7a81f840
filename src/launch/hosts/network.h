/* network.h - which network carries the messages between hosts. */
#ifndef LAUNCH_NETWORK_H
#define LAUNCH_NETWORK_H

#include <stdbool.h>
#include <stddef.h>

/* The fast network devices of this host, with blanks between; "": none. root: where the kernel
 * lists devices by class, /sys/class. */
void network_find(const char *root, char *devices, size_t devices_bytes);

/* Whether recovery in place uses one of these devices. The Open MPI of this mpirun needs the
 * component uct for that, which by default takes only the devices mlx4_0 and mlx5_0. */
bool network_survives(const char *devices, const char *mpirun);

/* In words, as it goes behind "messages go over". restarts: MPI chooses as it does without onward.
 */
const char *network_text(const char *devices, const char *mpirun, bool restarts);

#endif
