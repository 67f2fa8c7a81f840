/* made_inputs.h - the inputs that the job script has made, and makes again in each allocation.
 *
 * A saved state does not fit an input with other contents, such as a new random split of the data.
 * So the journal gets an ENTRY_INPUT with a checksum for each such file that a rank reads. */
#ifndef FILES_MADE_INPUTS_H
#define FILES_MADE_INPUTS_H

#include "preload/files/journal.h"

/* Returns whether the file that the program is about to read may be such an input. Needs no lock.
 */
bool made_inputs_may_be(int directory, const char *path);
/* The caller of the rest holds the lock. `path` is canonical. `is_kept` says that a later start
 * gets a first version for this read. */
void made_inputs_note(const char *path, bool is_kept);

/* Compares the inputs of those entries that `reaches` accepts. Returns ONWARD_ERR_INPUT, with the
 * first changed file as the whole text of the error, or ONWARD_ERR_MEMORY. */
int made_inputs_check(const struct entries *history,
                      bool (*reaches)(const void *context, const struct entry *entry),
                      const void *context);
/* Words that error for the user, and lets later starts refuse the file too. */
int made_inputs_refuse(void);
/* All inputs are accepted. */
void made_inputs_accept(void);

#endif
