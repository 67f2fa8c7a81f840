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
/* The launcher sets this where a spawn works on any host of the running mpirun. */
#define REMOTE_SPAWNS_VARIABLE "ONWARD_REMOTE_SPAWNS"

/* RANK_PROGRAM is the parent of every program that onward starts under mpirun. For a spawned
 * program, its arguments are RANK_SPAWNED, the program's file, and the program's argv. */
#define RANK_PROGRAM "onward-rank"
#define RANK_SPAWNED "--spawned"

/* Writes this process's environment to a private file, without MPI's per-process variables. Removes
 * the PID file of an earlier spawn. */
int spawned_write(const char *path, struct error *error);

/* Removes the environment file and the PID file. Call this once the process has started or failed
 * to start. */
void spawned_remove(const char *path);

/* Sets the file's variables whose names begin with prefix, and returns whether this process was
 * spawned. Use the prefix "" only before the program begins, since the program may set variables
 * itself. */
bool spawned_take_environment(const char *prefix);

/* Writes a spawned process's PID beside the environment file. */
void spawned_tell_process(void);

/* Returns the PID that spawned_tell_process wrote, or 0 if there is none yet. */
pid_t spawned_process(const char *path);

#endif
