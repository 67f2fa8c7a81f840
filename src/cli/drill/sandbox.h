/* sandbox.h - scratch copies of the working directory, in which a drill runs a program.
 *
 * A copy has the small files, and links to the large ones. src/preload/files keeps the program from
 * writing through such a link, or anywhere else outside of the sandbox (base/sandbox.h). */
#ifndef CLI_DRILL_SANDBOX_H
#define CLI_DRILL_SANDBOX_H

#include <limits.h>
#include <time.h>

#include "base/error.h"

struct sandbox {
    char path[PATH_MAX];      /* absolute */
    char directory[PATH_MAX]; /* the copy of the working directory */
    time_t made;              /* by the file system's clock; each copied file is older */
};

/* Makes a hidden folder among the run directories of --dir, for all runs of one drill. */
int sandbox_make_base(const char *directory, char base[PATH_MAX], struct error *error);

/* Makes BASE/sandbox, and sets SANDBOX_VARIABLE and PWD for the programs that start in its
 * directory. `base` is absolute. Every run gets the same path, since programs print theirs. */
int sandbox_make(struct sandbox *sandbox, const char *base, struct error *error);
/* Renames the sandbox to BASE/NAME after its run, and updates its path. */
int sandbox_keep(struct sandbox *sandbox, const char *base, const char *name, struct error *error);

#endif
