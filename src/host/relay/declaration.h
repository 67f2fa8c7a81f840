/* declaration.h - the options and arrays of a resident program.
 *
 * A program declares them without a relay, and every later relay needs them again. A declaration is
 * a list of entries. Each entry has three words, and each word ends with a NUL:
 *
 *     set          NAME   VALUE                          as for onward_set
 *     array        NAME   PLACE BYTES TYPE EXTENT...     PLACE is in the file of initial values
 *     keeps        (two empty words)                     onward_keep
 *     gave_up      (empty)  TEXT                         the program failed before its loop */
#ifndef HOST_DECLARATION_H
#define HOST_DECLARATION_H

#include "host/programs/wire.h"
#include "onward.h"

struct declaration {
    size_t size; /* 0: none */
    char bytes[WIRE_MAX_BYTES];
};

void declaration_take(struct declaration *declaration, const struct wire_message *message);

/* After an error, onward_text(NULL) has the reason. */
int declaration_set_options(const struct declaration *declaration, struct onward_options *options);

/* Allocates the arrays, and returns their number. The task ends before its first lineup if the
 * library refuses an array, or if the program has given up. */
int declaration_allocate(const struct declaration *declaration, struct onward *ow);
/* Returns whether the program keeps its own state, as with onward_keep. */
bool declaration_keeps(const struct declaration *declaration);

/* Reads the initial values, unless the member has a state already. Returns false on failure. */
bool declaration_read_initial(const struct declaration *declaration, int fd, struct onward *ow);

/* Returns whether both have the same arrays and parts. Other options, such as a time, may differ.
 */
bool declaration_fits(const struct declaration *one, const struct declaration *other);

#endif
