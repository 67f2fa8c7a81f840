/* output.h - copies all of mpirun's output to the log, and the program's lines to the terminal. */
#ifndef LAUNCH_OUTPUT_H
#define LAUNCH_OUTPUT_H

#include "launch/follow/noise.h"
#include "launch/follow/viewer.h"

enum { OUTPUT_LINE_BYTES = 4096 };

struct output {
    int target; /* STDOUT_FILENO or STDERR_FILENO */
    int log;    /* -1: none */
    const struct viewer *viewer;
    struct noise noise;
    char line[OUTPUT_LINE_BYTES];
    size_t line_bytes;
    size_t bar_bytes; /* so many of these are shown already */
    bool is_in_bar;   /* The line is a progress bar, which does not wait for its end. */
    char last[256];   /* the newest line that is not empty, for messages */
    char help[256];   /* the beginning of mpirun's newest help message, which `last` leaves out */
    char lost_host[256]; /* the host whose daemon mpirun lost, or "" */
    int errno_value;     /* of the newest line with a text of base/outage.h, or 0 */
    double errno_s;      /* when that line came */
    bool is_muted;       /* Nothing is shown. The log, `last` and `help` still get it. */
    bool has_abort;      /* The program has called MPI_Abort. */
};

void output_init(struct output *output, const struct viewer *viewer, int target, int log);

/* Takes bytes that came another way than by a descriptor. */
void output_take(struct output *output, const char *bytes, size_t size);

/* Reads pending output from *fd. At the end of the stream, closes *fd, sets it to -1 and calls
 * output_end. */
void output_pump(struct output *output, int *fd);

/* Shows an unfinished line or block that was held back. */
void output_end(struct output *output);

#endif
