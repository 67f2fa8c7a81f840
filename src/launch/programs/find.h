/* find.h - finds onward's own programs and man pages, and the user's programs. */
#ifndef LAUNCH_FIND_H
#define LAUNCH_FIND_H

#include <stdbool.h>
#include <stddef.h>

#include "base/error.h"

/* With this program in OMPI_PRTERUN, a plain mpirun starts onward (src/cli/prterun). */
#define PRTERUN_PROGRAM "onward-prterun"

/* Finds one of onward's programs. The environment variable named by `variable` overrides the
 * search. The search looks beside this executable, then in the installation, then in PATH. */
int find_own(const char *name, const char *variable, char *path, size_t path_bytes,
             struct error *error);

/* Translates a path given to `configure` into its place relative to this executable, so that an
 * installation can be moved. Does not check that the file exists. Returns false if the path is too
 * long. */
bool find_installed(const char *configured, char *path, size_t path_bytes);

/* Finds one of onward's shared libraries, in a build tree or in the installation. */
int find_library(const char *name, char *path, size_t path_bytes, struct error *error);

/* Finds a program as execvp would. A missing program is ONWARD_ERR_INPUT. */
int find_program(const char *name, char *path, size_t path_bytes, struct error *error);

/* Finds a man page of section 1, such as onward-run.1. Looks below this executable first, for a
 * build tree, and then in the installation. */
bool find_page(const char *page, char *path, size_t path_bytes);

/* Checks that the program of an agent command, such as `ssh -q', exists. */
int find_agent(const char *agent, struct error *error);

/* Finds the mpirun that a wheel brings along for onward's own members. */
bool find_own_mpirun(char *path, size_t path_bytes);

/* The site's mpirun: `given` if not NULL, else $ONWARD_MPIRUN, else the one of the build, else in
 * PATH. */
int find_mpirun(const char *given, char *path, size_t path_bytes, struct error *error);

#endif
