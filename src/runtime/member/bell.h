/* bell.h - wakes a sleeping member from another process on its host.
 *
 * MPI has no call that waits without spinning, so the controller and the spares sleep between
 * polls. Every epoch change would wait for the end of that sleep. A ring carries no information:
 * a lost ring costs the rest of one sleep, and a false ring costs a few polls. */
#ifndef RUNTIME_BELL_H
#define RUNTIME_BELL_H

#include <stdbool.h>
#include <stdint.h>

/* A zeroed bell is closed. With a closed bell, bell_sleep sleeps its full time and bell_ring does
 * nothing. */
struct bell {
    bool is_open;
    int fd;
    uint64_t run;
    int64_t alert_until_ns; /* Sleeps are short until this time. */
};

/* Opens the bell of the process `pid` in the run with that number. On failure it stays closed. */
void bell_open(struct bell *bell, uint64_t run, uint32_t pid);
void bell_close(struct bell *bell);

/* Wakes the process `pid` of the same run on this host. Never blocks. */
void bell_ring(const struct bell *bell, uint32_t pid);

/* Sleeps for at most pause_ns, which must be whole milliseconds. Returns true if a ring ended the
 * sleep. */
bool bell_sleep(struct bell *bell, int64_t pause_ns);

#endif
