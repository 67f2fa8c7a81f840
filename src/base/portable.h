/* portable.h - stands in for calls that glibc 2.28 and Linux 4.18 lack, which many clusters run. */
#ifndef BASE_PORTABLE_H
#define BASE_PORTABLE_H

#include <sys/types.h>

/* As sigabbrev_np: "KILL" for SIGKILL, and NULL for a number without a name. */
const char *portable_signal_name(int number);

/* Closes the descriptors from first to last. It may be called between fork and exec. */
void portable_close_range(unsigned first, unsigned last);

/* As pidfd_open. Returns -1 where the process is gone, or the kernel has no such descriptors. */
int portable_pidfd_open(pid_t pid);
/* Sends the signal by the descriptor, or by the process ID where the descriptor is -1. */
int portable_pidfd_signal(int pidfd, pid_t pid, int number);

#endif
