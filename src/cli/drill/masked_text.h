/* masked_text.h - compares two texts line by line, in any order, and leaves their times aside.
 *
 * A *number* is a word with a digit in it. A line's *shape* is the line without its numbers. A
 * number is masked if the words around it speak of time or memory. So is a number at a place of a
 * shape that differs between two runs which should be equal, and a fraction of up to three digits
 * in the lines around such a place. */
#ifndef CLI_DRILL_MASKED_TEXT_H
#define CLI_DRILL_MASKED_TEXT_H

#include <stdbool.h>

struct text_difference {
    long missing, extra; /* lines of the expected text that the other lacks, and the reverse */
    char line[160];      /* the first of the missing lines, or else of the extra ones */
    long numbers;        /* of the expected text that are not masked */
};

/* The arguments are paths. `twin` is a second run of what made `expected`, or NULL. With
 * `may_repeat`, a line counts once however often it appears, and extra lines do not count. */
struct text_difference masked_text_compare(const char *expected, const char *twin, const char *got,
                                           bool may_repeat);

#endif
