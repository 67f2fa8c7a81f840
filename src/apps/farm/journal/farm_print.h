/* farm_print.h - prints each byte of a farm's output once, either as commands end or in command
 * order. Before each write, the position is saved in the run directory's file `printed'. If the
 * launcher is killed, the next launcher continues from that position. */
#ifndef FARM_FARM_PRINT_H
#define FARM_FARM_PRINT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "apps/farm/journal/journal.h"

struct farm_print;

struct farm_print_settings {
    const char *run;
    uint32_t count; /* the number of commands */
    bool in_order;
    bool has_tags; /* each line gets a prefix from the file `tags' */
};

/* Returns NULL if memory runs out; nothing is printed then. */
struct farm_print *farm_print_create(const struct farm_print_settings *settings);
void farm_print_destroy(struct farm_print *print); /* NULL is allowed */

/* Call this for every record of the journal, in order. */
void farm_print_take(struct farm_print *print, const struct journal_record *record);

/* Returns whether an earlier launcher stopped before it had printed everything. */
bool farm_print_was_cut(const struct farm_print *print);
bool farm_print_has_next(struct farm_print *print);

enum farm_print_verdict {
    PRINT_DONE,    /* all available output, or the requested amount, was printed */
    PRINT_WAITS,   /* the reader is not ready for more */
    PRINT_MISSING, /* an output is not where it should be */
    PRINT_GONE     /* the reader has gone */
};
enum farm_print_verdict farm_print_some(struct farm_print *print, size_t bytes);

/* Call when all output is printed: the next start then prints from the beginning. */
void farm_print_end(struct farm_print *print);

/* Marks the `settled` commands that stay in the journal as printed, for `resume --failed`. */
int farm_print_skip(const char *run, uint32_t settled, struct error *error);

#endif
