/* first_programs.h - the launcher's part in the first versions (preload/files/first_versions.h).
 *
 * The launcher keeps what the kernel and the dynamic linker read past all wrappers: a program with
 * MPI and its libraries. It also keeps the command's shell scripts, and tells the user of each
 * edit. */
#ifndef LAUNCH_FIRST_PROGRAMS_H
#define LAUNCH_FIRST_PROGRAMS_H

#include <stddef.h>

#include "store/inputs/inputs.h"

/* Returns whether the task's newest start was one of this job. */
bool first_programs_are_of_job(const char *run, const char *job);

struct first_start {
    const char *run;
    const struct inputs *inputs;
    const char *job, *nodes; /* "" outside of a job. Each node is followed by a comma. */
    double job_begin_s;      /* 0 outside of a job */
    bool has_shells;         /* A job step runs the command, so its shells have libonward-entry. */
    bool takes_edits;        /* A person has begun this start. */
};

/* Call this once the task is claimed. It sets FIRST_VERSIONS_VARIABLE. */
void first_programs_begin(const struct first_start *start);

/* Keeps the program of a rank, which only a wrapper script may have named. The path may be "". */
void first_programs_add(const char *run, const char *program);
/* The same for the programs that have asked for it (base/first_build.h). Call this often. */
void first_programs_add_started(const char *run);

/* Lets a program that follows no files get its first versions all the same. `has_setup` says that
 * the program tells the end of its setup, as libonward and Python's module do. */
void first_programs_preload(const char *program, bool has_setup);

/* Returns whether any file differs from its first version. */
bool first_programs_name_edits(const char *run, char *names, size_t names_bytes);

/* Call this before each start and replacement but the first. Returns whether `text` has a line for
 * the user, which names the edits that are new. */
bool first_programs_look(const char *run, char *text, size_t text_bytes);
/* The same for the files that the command names, and that have no first version. */
bool first_programs_look_at_others(const char *run, const struct inputs *inputs, char *text,
                                   size_t text_bytes);

#endif
