/* line_files.h - the launcher's way into libonward-files, which keeps a line's output files. */
#ifndef LAUNCH_LINE_FILES_H
#define LAUNCH_LINE_FILES_H

#include <limits.h>

#include "base/job_files.h"
#include "preload/files/line.h"

/* Writes the path of a name in RUN/files/job, and returns it. A path that is too long is "". */
const char *line_files_path(char path[PATH_MAX], const char *run, const char *name);
/* Makes that folder, with the one for the copies. */
int line_files_make_folder(const char *run, struct error *error);

/* Does nothing for a task without that folder. Without `tell`, the warnings are printed. */
int line_files_call(struct line_call call, struct error *error);
/* The same, and a failure is a warning too. */
void line_files_try(struct line_call call);

#endif
