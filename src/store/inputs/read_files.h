/* read_files.h - the files that a task's program has opened by names of its own, such as input.txt.
 * No command line shows these inputs, so the members note them (runtime/member/opened_files.h).
 *
 * RUN/reads holds symbolic links. A link is made atomically, and the first one of a name stays.
 *
 *     begun        when the task's first process was loaded, and when it made this link
 *     HASH         of a path: in JSON its "path", the program's "directory", and content.h's keys
 *     HASH.output  the program has opened that file for writing too, and the file has changed
 *     unknown      why the program may have read further files
 *
 * A note that cannot be written is dropped, since a full disk must not stop the task. */
#ifndef STORE_INPUTS_READ_FILES_H
#define STORE_INPUTS_READ_FILES_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

/* Returns when the task began: when its first caller was loaded. Younger files are no inputs. */
int64_t read_files_begin(const char *run, int64_t loaded_ns, int64_t now_ns);
/* `path` is absolute. Without `is_as_read`, the file has changed since, and never compares equal.
 */
void read_files_note(const char *run, const char *path, bool is_as_read);
void read_files_note_output(const char *run, const char *path);
void read_files_note_unknown(const char *run, const char *reason);

/* Returns whether the notes may lack a file, and then gives the reason. */
bool read_files_are_unknown(const char *run, char reason[PATH_MAX]);
/* Visits each noted file that has other contents now. A file that is gone is no change. If the task
 * ran in another working directory, the file's namesake below the present one counts too. */
typedef void read_files_visitor(void *context, const char *path, bool is_output);
void read_files_visit_changed(const char *run, read_files_visitor *visit, void *context);
/* The next start notes its files anew. */
void read_files_forget(const char *run);

#endif
