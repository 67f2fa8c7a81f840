/* outputs.h - lets the files of a program with the block follow its state (preload/files/files.h).
 */
#ifndef WORLD_OUTPUTS_H
#define WORLD_OUTPUTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

struct outputs_start {
    const char *run_directory;
    int rank, ranks;
    int64_t number;     /* grows with each start */
    const void *record; /* of the restored state; NULL: none */
    size_t record_bytes;
    void (*warn)(const char *text);
};

/* Call this before MPI starts, so that inherited descriptors are told from the program's. */
void outputs_note_inherited(void);
int outputs_open(const struct outputs_start *start, struct error *error);
/* Returns whether the files go back to a record. */
bool outputs_are_restored(void);
/* Lets a repeated setup see the task's files. */
void outputs_show(void);
/* Call this when the program first reaches its block. */
int outputs_end_setup(struct error *error);
/* Gives the record for the state of `step`, valid until the next call. It is NULL if the user has
 * turned the files off. */
int outputs_note(int64_t step, const void **record, size_t *size, struct error *error);
/* Call this when the program exits with status 0. */
void outputs_end(void);
/* Passes the warnings about files on to the user. */
void outputs_warn(void);

#endif
