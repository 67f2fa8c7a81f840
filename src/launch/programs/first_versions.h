/* first_versions.h - a restart runs what the task began with, although people rebuild and edit
 * while a job runs.
 *
 * The launcher holds on to the files of its first start: to small ones by a copy in memory, and to
 * large ones by a descriptor. If a program with MPI or one of its libraries has changed, the first
 * version goes to RUN/first-versions, and runs from there. Any other change is only named, because
 * the launcher cannot tell a user's edit from the program's output. */
#ifndef LAUNCH_FIRST_VERSIONS_H
#define LAUNCH_FIRST_VERSIONS_H

#include <stdint.h>

#include "store/inputs/inputs.h"

struct first_versions;

/* Takes the files of these inputs. Returns NULL without memory, which all functions accept. */
struct first_versions *first_versions_create(const struct inputs *inputs);
void first_versions_destroy(struct first_versions *versions);

struct first_versions_listener {
    void *context;
    void (*warn)(void *context, const char *text);
};

/* Warns of each file that has changed, once. Exports FIRST_LIBRARIES_VARIABLE if that is needed. */
void first_versions_look(struct first_versions *versions, const char *run,
                         struct first_versions_listener listener);

/* Returns the first version of the program that `word` names, or the word itself. */
const char *first_versions_find(const struct first_versions *versions, const char *word);
/* Returns the command with first versions in the place of changed programs. The result is valid
 * until the next call. */
const char *const *first_versions_apply(struct first_versions *versions, const char *const *words,
                                        uint32_t count);

#endif
