/* spawned.h - passes the spawner's environment to a process that MPI_Comm_spawn starts.
 *
 * MPI passes on only a few hundred bytes; the rest of the environment comes from mpirun's daemon.
 * Variables set by a wrapper script, as for a Python virtual environment, would be missing. The
 * spawner therefore writes its environment to a file, which ONWARD_SPAWNED names for the new
 * process. */
#ifndef BASE_SPAWNED_H
#define BASE_SPAWNED_H

#include <stdbool.h>
#include <sys/types.h>

#include "base/error.h"

#define SPAWNED_VARIABLE "ONWARD_SPAWNED"
/* Names a key of the launcher's board, which onward-rank sets when a spawned program has ended. */
#define SPAWNED_END_VARIABLE "ONWARD_SPAWNED_END"

/* RANK_PROGRAM is the parent of every program that onward starts under mpirun. For a spawned
 * program, its arguments are RANK_SPAWNED, the program's file, and the program's argv. */
#define RANK_PROGRAM "onward-rank"
#define RANK_SPAWNED "--spawned"

/* Writes this process's environment to a private file, without MPI's per-process variables. It also
 * leaves out what the process `daemon` has too, unless that is 0. Such variables may belong to this
 * host, and the new process gets them from its own daemon. */
int spawned_write(const char *path, pid_t daemon, const char *end_key, struct error *error);

/* Sets the file's variables whose names begin with prefix, and returns whether this process was
 * spawned. Use the prefix "" only before the program begins, since the program may set variables
 * itself. */
bool spawned_take_environment(const char *prefix);

#endif
