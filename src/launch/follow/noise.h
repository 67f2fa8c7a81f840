/* noise.h - filters Open MPI's own messages out of mpirun's output. The log keeps them. */
#ifndef LAUNCH_NOISE_H
#define LAUNCH_NOISE_H

#include <stdbool.h>
#include <stddef.h>

enum { NOISE_BLOCK_BYTES = 8192 };

/* The filter of one stream. A block between two dashed lines is held back until it is closed. */
enum { NOISE_DASHES = 74 }; /* the line before and after a help message */

struct noise {
    char block[NOISE_BLOCK_BYTES];
    size_t block_bytes;     /* 0: outside of a block */
    bool empty_follows;     /* the dropped message ends with an empty line */
    bool has_closed_socket; /* inside the report of an abort for a dead peer's socket */
    char left_out[1024];    /* the "[host:pid]" of each process whose abort is being dropped */
};

/* Filters one line, given without its newline. Calls `show` for each line or held block that is not
 * Open MPI's. */
void noise_line(struct noise *noise, const char *line, size_t bytes,
                void (*show)(void *context, const char *text, size_t bytes), void *context);

/* mpirun writes one message to standard output, in one piece: that a daemon has not started.
 * Returns where the first such report begins, and its length; without one, `size` and 0. */
size_t noise_find_report(const char *bytes, size_t size, size_t *length);

/* Returns true, and copies the host's name, if mpirun reports a lost daemon in this line. */
bool noise_lost_host(const char *line, char *host, size_t host_bytes);

/* At the end of the stream: shows a block that was never closed. */
void noise_end(struct noise *noise, void (*show)(void *context, const char *text, size_t bytes),
               void *context);

#endif
