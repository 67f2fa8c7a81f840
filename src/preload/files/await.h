/* await.h - how a rank waits for a file that another rank publishes in RUN/files/START.
 *
 * Rank 0 looks for the other ranks' files. Those ranks sleep in a call to their host's keeper until
 * rank 0 *announces* its own file on the launcher's board (doc/developers/channel.md). So the calls
 * into the run directory do not grow with the number of ranks that wait.
 *
 * A wait ends after 10 minutes in which the directory has not changed. The functions that return an
 * int return an enum onward_error, and add the file's entries to `entries`. */
#ifndef FILES_AWAIT_H
#define FILES_AWAIT_H

#include "preload/files/journal.h"

/* `expected` completes the message of a timeout. */
int await_file(const char *name, struct entries *entries, const char *expected);

/* The same for a file that rank 0 announces. A rank without a keeper looks for the file. */
int await_announced(const char *name, struct entries *entries);
/* Rank 0 calls this once it has published the file. */
void await_announce(const char *name);

#endif
