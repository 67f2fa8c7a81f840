/* activity.h - tells whether any process below a given one is working. */
#ifndef BASE_PROCESS_ACTIVITY_H
#define BASE_PROCESS_ACTIVITY_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

enum activity {
    ACTIVITY_NONE,
    ACTIVITY_COMPUTES,  /* A process used 5 % of a core. One that waits by spinning does, too. */
    ACTIVITY_MOVES_DATA /* A process read or wrote 64 KiB a second. */
};

/* The kernel adds the numbers of a reaped child to those of its parent. */
struct activity_sample {
    pid_t pid;
    double processor_s, bytes;
    double main_processor_s, main_bytes; /* of the main thread alone */
};

struct activity_meter {
    struct activity_sample *samples; /* one for each process at the last look */
    int count;
    double looked_s;
};

/* Returns the most that one descendant of `root` has done since the last look with this meter,
 * which begins zeroed. The first look gives ACTIVITY_NONE. The helpers of onward and MPI do not
 * count. */
enum activity activity_look(struct activity_meter *meter, pid_t root);
/* Looks at the roots too, and counts each byte that a main thread has moved. Returns -1 if there
 * was any work but the computing of the roots' main threads. Otherwise moves the roots that have
 * computed to the front of the list, and returns their number. The first look gives 0. */
int activity_find_busy_roots(struct activity_meter *meter, pid_t *roots, int root_count);
/* Returns the bytes that the main thread has read and written so far, or 0 if that is unknown. */
double activity_read_main_bytes(pid_t pid);
/* The next look leaves out what this process's main thread has moved so far. */
void activity_overlook_writes(struct activity_meter *meter, pid_t pid);
void activity_clear(struct activity_meter *meter);

struct activity_flow {
    double bytes, looked_s;
};

/* Returns whether a thread of this process has moved data since the last look with `flow`, which
 * begins zeroed. The first look gives false. */
bool activity_thread_moves_data(struct activity_flow *flow, pid_t thread);

#endif
