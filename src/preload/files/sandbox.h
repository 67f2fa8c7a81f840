/* sandbox.h - keeps a drilled program's writes within its sandbox (base/sandbox.h). The caller
 * holds the lock. A file outside that the program removes stays visible to it. */
#ifndef FILES_SANDBOX_H
#define FILES_SANDBOX_H

#include "preload/files/process.h"

/* Returns an enum onward_error. */
int sandbox_begin(void);
bool sandbox_is_on(void);
/* Replaces a canonical path by its place in the sandbox, if it is there or is about to change.
 * Returns false, with errno, if the file cannot be copied. */
bool sandbox_map(char *path, bool changes, bool needs_bytes);

#endif
