/* first_versions.h - the files of the user's as the task first read them. People edit these for
 * their next experiment, and each start that no person has begun must still see the first versions.
 *
 * RUN/first-versions has these entries:
 *
 * - tree/PATH: a copy with the file's time; for a large file a link with its checksum.
 * - live/HASH: a mark that the task writes that path, or is steered by it.
 * - others/RANK: a checksum and a path for each input that exceeds the number of copies.
 * - listed/HASH: see first_listings.h.
 * - changed/PATH: a link to the copy of a changed shell script or program, for libonward-entry.
 * - started/NAME: a link to a program that has begun, until the launcher has kept it.
 * - lib/NAME: a link to the copy of a program's library.
 * - programs: the word and the path of each program that may run from its copy.
 * - nodes: the nodes of the task's jobs, each followed by a comma.
 * - job: a link to the ID of the task's newest job.
 * - begun, restarted, trained, checked, rpath: the marks below.
 *
 * The launcher keeps the programs (launch/programs/first_programs.h), and each process what it
 * reads (first_inputs.h). Paths are canonical. Nothing here depends on the rest of the library, so
 * the launcher and onward-rank link this file. A failure only means that an edit is not left out.
 */
#ifndef FILES_FIRST_VERSIONS_H
#define FILES_FIRST_VERSIONS_H

#include "base/first_versions.h"
#include "preload/files/path.h"

#define FIRST_VERSIONS_BEGUN "begun" /* A person has begun or resumed the task at that time. */
#define FIRST_VERSIONS_RESTARTED "restarted" /* The task has had another start since. */
/* A setup has ended, so onward knows what belongs to it. */
#define FIRST_VERSIONS_TRAINED "trained"
/* A start has found no newer outputs of another run, or the person has accepted them. */
#define FIRST_VERSIONS_CHECKED "checked"
/* A program or library names its libraries by a DT_RPATH, which its copy lacks. So after any
 * change, all run from their copies. */
#define FIRST_VERSIONS_RPATH "rpath"

enum first_version {
    FIRST_UNKNOWN, /* or live */
    FIRST_SAME,
    FIRST_KEPT, /* The file has changed or gone, and the copy stands in for it. */
    FIRST_LOST  /* The file has changed, and was too large for a copy. */
};

/* Writes RUN/first-versions/NAME followed by `rest`. */
bool first_versions_path(char *place, const char *run, const char *name, const char *rest);
void first_versions_mark(const char *run, const char *name);
bool first_versions_has_mark(const char *run, const char *name);

enum privacy {
    PRIVATE_NOT,
    PRIVATE_BY_UMASK,  /* Only the owner may read the file, as all others of this user. */
    PRIVATE_ON_PURPOSE /* The umask would have let others read it. */
};

enum privacy first_versions_privacy(const struct stat *status);

/* Copies the file, or else sums up to `summed_bytes` of it. Returns false if it is known already.
 */
bool first_versions_keep(const char *run, const char *path, const struct stat *status, bool copies,
                         int64_t summed_bytes);
/* `copy` gets the place of the first version. */
enum first_version first_versions_compare(const char *run, const char *path, char *copy);
bool first_versions_has_copy(const char *run, const char *path);
/* The path, and all below it, is read as it is from now on. */
void first_versions_release(const char *run, const char *path);
bool first_versions_is_live(const char *run, const char *path);
/* Visits each path that is FIRST_KEPT. */
void first_versions_visit_changed(const char *run, void (*visit)(void *context, const char *path),
                                  void *context);

/* Returns `copy` if the word names a program that has changed, and else the word. */
const char *first_versions_find_program(const char *run, const char *word, char *copy);
/* Returns whether a program or library has changed. `folder` then belongs into LD_LIBRARY_PATH. */
bool first_versions_find_libraries(const char *run, char *folder);

/* Gives a checksum of at most `most_bytes` of the file, and one that leaves the addresses out of a
 * small text. `nodes` are names, each followed by a comma. */
bool first_versions_sum(const char *path, int64_t size, int64_t most_bytes, const char *nodes,
                        uint64_t sums[2]);

#endif
