/* spawned.h - passes the spawner's environment to a process that MPI_Comm_spawn starts.
 *
 * MPI passes on only a few hundred bytes; the rest of the environment comes from mpirun's daemon.
 * Variables set by a wrapper script, as for a Python virtual environment, would be missing. The
 * spawner therefore stores its environment, and ONWARD_SPAWNED names that place for the new
 * process: a key of the launcher's board, or without a launcher the absolute path of a file. */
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

/* Returns this process's environment without MPI's per-process variables, or NULL without memory.
 * It also leaves out what the process `daemon` has too, unless that is 0. Such variables may belong
 * to this host, and the new process gets them from its own daemon. The caller frees the text. */
char *spawned_encode_environment(pid_t daemon, const char *end_key);
/* Writes that text to a private file. */
int spawned_write(const char *path, const char *environment, struct error *error);

/* In a spawned process, these set the spawner's variables. The first sets all from the board,
 * before the program begins, and returns false if the launcher does not answer. The second sets
 * only onward's own from the file, since the program may have set others itself. */
bool spawned_fetch_environment(void);
void spawned_read_settings(void);

#endif
