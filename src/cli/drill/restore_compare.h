/* restore_compare.h - compares the checksums (base/digests.h) and the output of two runs of one
 * program: an undisturbed run, and one whose later incarnations began with a restore. */
#ifndef CLI_RESTORE_COMPARE_H
#define CLI_RESTORE_COMPARE_H

#include <stdbool.h>
#include <stddef.h>

struct item_difference {
    bool is_found;
    long long step;
    int rank;
    long place; /* of the item in its step */
    char name[128];
};

struct restore_comparison {
    struct item_difference unsteady; /* the first item that differs before any restore */
    struct item_difference restored; /* the first other item that differs after one */
};

/* Returns the last step of rank 0 in this incarnation, or -1 if it has saved nothing. */
long long restore_last_step(const char *run, long long incarnation);

/* The arguments are run directories. */
struct restore_comparison restore_compare(const char *undisturbed, const char *restored);

/* Prints the last few lines of the file `expected` that the file `got` lacks, below a heading. */
void restore_show_missing_lines(const char *expected, const char *got);

#endif
