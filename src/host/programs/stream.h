/* stream.h - the standard output or error of a resident program, passed on in whole lines. */
#ifndef HOST_STREAM_H
#define HOST_STREAM_H

#include "host/programs/programs.h"

enum { STREAM_BYTES = 16384 };

struct stream {
    int fd;     /* the reading end; -1: closed */
    int number; /* 1 or 2 */
    size_t size;
    double begun_s; /* when the unfinished line began */
    char line[STREAM_BYTES];
};

/* Opens a stream, and returns the end for the program, or -1. Standard output is a terminal, as
 * under mpirun, so that Python writes each line at once. */
int stream_open(struct stream *stream, int number);

/* Passes on what has arrived. An unfinished line, such as a progress bar, waits a moment for its
 * end. Returns false once all writers are gone. */
bool stream_turn(struct stream *stream, const struct programs_settings *settings);

/* Passes on all that is left, and closes the stream if it is open. */
void stream_close(struct stream *stream, const struct programs_settings *settings);

#endif
