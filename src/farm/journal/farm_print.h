/* farm_print.h - prints what the commands of a farm wrote, each byte once: as commands end, or in
 * their order. How far it is stands in the run directory, in the file `printed', before each write:
 * so a launcher that was killed in the middle is followed by one that goes on there. */
#ifndef LAUNCH_FARM_PRINT_H
#define LAUNCH_FARM_PRINT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "journal.h"

struct farm_print;

struct farm_print_settings {
    const char *run;
    uint32_t count; /* of commands */
    bool in_order;
    bool has_tags; /* the file `tags' has what comes before each line */
};

/* NULL: out of memory, and nothing is printed. */
struct farm_print *farm_print_create(const struct farm_print_settings *settings);
void farm_print_destroy(struct farm_print *print); /* NULL is allowed */

/* A record of the journal; all of them, in their order. */
void farm_print_take(struct farm_print *print, const struct journal_record *record);

/* Whether an earlier launcher had not printed all. */
bool farm_print_was_cut(const struct farm_print *print);
bool farm_print_has_next(struct farm_print *print);

enum farm_print_verdict {
    PRINT_DONE,    /* all that there is, or as many bytes as were wanted */
    PRINT_WAITS,   /* for the reader */
    PRINT_MISSING, /* an output is not where it should be */
    PRINT_GONE     /* the reader has gone */
};
enum farm_print_verdict farm_print_some(struct farm_print *print, size_t bytes);

/* Call when all output is printed: the next start then prints from the beginning. */
void farm_print_end(struct farm_print *print);

/* Marks the `settled` commands that stay in the journal as printed, for `resume --failed`. */
int farm_print_skip(const char *run, uint32_t settled, struct error *error);

#endif
