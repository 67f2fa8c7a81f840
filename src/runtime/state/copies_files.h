/* copies_files.h - the files of a worker that writes large copies into memory itself.
 *
 * The kernel takes longer to provide and free pages than a worker to fill them. So the worker's
 * copies take turns in two files (snapshot_files.h), whose pages a thread reserves. */
#ifndef RUNTIME_COPIES_FILES_H
#define RUNTIME_COPIES_FILES_H

#include "runtime/member/handle.h"

/* Returns whether a thread is reserving pages for the next copy, and starts one where needed. */
bool copies_files_reserve(struct onward *ow);
/* Returns whether a file waits for the next copy. Its pages then need no further room. */
bool copies_files_have_free(struct onward *ow);
/* Returns ERR_ARGUMENT if this copy needs a file of its own. */
int copies_files_write(struct onward *ow, const struct copy_id *id, uint64_t *bytes,
                       struct error *error);
/* Gives up this worker's files. Each copy in them stays for as long as it has its name. */
void copies_files_release(struct onward *ow);
/* Also removes the files of dead workers. Call this in a change, once all members take part. */
void copies_files_clear(struct onward *ow);

#endif
