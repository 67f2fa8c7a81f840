/* restore_compare.h - compares the kept items (base/digests.h) of several runs of one program. */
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
    struct item_difference lasting;  /* the first of those that still differs at the last step */
    struct item_difference saved;    /* the first that differs from the run without saves */
};

/* Returns the last step of rank 0 in this incarnation, or -1 if it has saved nothing. */
long long restore_last_step(const char *run, long long incarnation);

/* The arguments are run directories. The later incarnations of `restored` began with a restore.
 * `unsaved` has saved at its last step, or never. */
struct restore_comparison restore_compare(const char *undisturbed, const char *restored,
                                          const char *unsaved);

/* Prints a line for each item that holds a pointer. */
void restore_show_pointers(const char *run);

#endif
