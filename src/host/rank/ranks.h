/* ranks.h - records how each rank ended, for a program that does not use libonward.
 *
 * mpirun exits with 0 even after a host was lost. So onward-rank, the parent of each rank, writes
 * the result to the run directory. Each host has its own file, so that no two machines append to
 * the same one:
 *
 *     RUN/ranks/INCARNATION/HOST      begun RANK PID
 *                                     ended RANK EXIT_STATUS SIGNAL MICROSECONDS_SINCE_1970 */
#ifndef LAUNCH_RANKS_H
#define LAUNCH_RANKS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"

#define RANKS_FOLDER "ranks" /* A job step has it in its own folder. */

enum { RANKS_HOST_BYTES = 256, RANKS_LINE_BYTES = 128 };

struct rank {
    bool begun, ended;
    int32_t pid;
    int32_t exit_status, signal; /* valid once ended; signal is 0 after a normal exit */
    int64_t ended_us;
    char host[RANKS_HOST_BYTES]; /* from gethostname() */
};

struct ranks {
    uint32_t count;
    struct rank *list;
    uint32_t begun, ended, succeeded;
    int64_t first_bad; /* the rank that failed first, or -1 */
};

/* Allocates `count` empty entries. Call ranks_clear() afterwards, even on failure. */
int ranks_init(struct ranks *ranks, uint32_t count, struct error *error);
void ranks_clear(struct ranks *ranks);

/* RUN/ranks/INCARNATION */
int ranks_directory(const char *run, int64_t incarnation, char *path, size_t path_bytes,
                    struct error *error);

/* Reads every host's file in the directory. Malformed lines and ranks out of range are skipped. */
int ranks_read(struct ranks *ranks, const char *directory, struct error *error);
/* The pause between two reads, so that the file server's load does not grow with the hosts. */
#define RANKS_READ_S_PER_HOST 0.025

/* Adds facts from another source about a rank whose lines could not be written. Facts already read
 * from lines are kept. */
void ranks_add(struct ranks *ranks, uint32_t rank, const struct rank *how);

/* Each function writes one line with its newline, and returns the length. text needs
 * RANKS_LINE_BYTES. */
int ranks_begun_line(uint32_t rank, int32_t pid, char *text);
int ranks_ended_line(uint32_t rank, const struct rank *how, char *text);

/* Describes the first failure, such as "rank 2 on host n1 ended with exit status 3". The text is
 * empty if no rank failed. */
void ranks_describe(const struct ranks *ranks, char *text, size_t text_bytes);

#endif
