/* shell_scripts.h - knows the programs that hand their arguments to another shell, such as sh -c,
 * eval and ssh. */
#ifndef FARM_SHELL_SCRIPTS_H
#define FARM_SHELL_SCRIPTS_H

#include "apps/farm/commands/shell_values.h"

/* The units from `begin` up to, but without, `end`. */
struct shell_span {
    const shell_unit *begin, *end;
};

/* `list` has a blank on both sides of each word. */
bool shell_word_is(struct shell_span word, const char *list);

/* Returns the part of a simple command that another shell will read as code; it is empty if there
 * is none. The words have lost their quotes, and lie in one buffer with a blank between them. Sets
 * *reads_input if that shell reads its code from standard input instead. */
struct shell_span shell_find_script(const struct shell_span *words, uint32_t count,
                                    bool *reads_input);

#endif
