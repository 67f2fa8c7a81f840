/* find.h - where programs are: those of the project beside this one, those of the user in PATH. */
#ifndef LAUNCH_FIND_H
#define LAUNCH_FIND_H

#include <stdbool.h>
#include <stddef.h>

#include "error.h"

/* A program of the project: $`variable` if set, else beside this executable (a build tree), else
 * where such programs are installed, else in PATH. ONWARD_ERR_NOT_FOUND names it. */
int find_own(const char *name, const char *variable, char *path, size_t path_bytes,
             struct error *error);

/* Translates a path given to `configure` into its place relative to this executable, so that an
 * installation can be moved. Does not check that the file exists. Returns false if the path is too
 * long. */
bool find_installed(const char *configured, char *path, size_t path_bytes);

/* A program as execvp would find it. ONWARD_ERR_INPUT says what was expected. */
int find_program(const char *name, char *path, size_t path_bytes, struct error *error);

/* Finds a man page of section 1, such as onward-run.1. Looks below this executable first, for a
 * build tree, and then in the installation. */
bool find_page(const char *page, char *path, size_t path_bytes);

/* The program of a command that reaches hosts, such as `ssh -q'. */
int find_agent(const char *agent, struct error *error);

/* mpirun: `given` if not NULL, else $ONWARD_MPIRUN, else the one of the build, else in PATH. */
int find_mpirun(const char *given, char *path, size_t path_bytes, struct error *error);

#endif
