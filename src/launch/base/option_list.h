/* option_list.h - the options of a verb as one list, made from the tables that argp reads. Help,
 * completion and messages are made from this list, so that they cannot disagree with the parser. */
#ifndef LAUNCH_OPTION_LIST_H
#define LAUNCH_OPTION_LIST_H

#include <argp.h>
#include <stdbool.h>
#include <stddef.h>

/* The purpose of an option, as the `group' of its argp entry. Help shows groups in this order. */
enum option_group {
    GROUP_OWN, /* of this verb alone */
    GROUP_VALUES,
    GROUP_HOSTS,
    GROUP_STEPS,
    GROUP_LOSSES,
    GROUP_JOB,
    GROUP_OUTPUT,
    GROUP_TRIALS,
    GROUP_COUNT
};

/* Entries for the table of a verb, which argp passes over. NAMES are long names between blanks:
 * those that help shows first, and those of shared tables that mean nothing for this verb. They are
 * still accepted, as earlier releases did. */
#define OPTIONS_FIRST(NAMES)                                                                       \
    {                                                                                              \
        NAMES, 0, NULL, OPTION_DOC, "first", 0                                                     \
    }
#define OPTIONS_WITHOUT(NAMES)                                                                     \
    {                                                                                              \
        NAMES, 0, NULL, OPTION_DOC, "without", 0                                                   \
    }

enum { OPTION_LIST_MAX = 128 };

struct option_entry {
    const struct argp_option *option; /* its aliases stand behind it in its table */
    bool hidden;                      /* means nothing for this verb */
    int first;                        /* its place among those shown first, from 1; 0: none */
};

struct option_list {
    struct option_entry entries[OPTION_LIST_MAX];
    int count, first_count;
};

/* Lists the options of argp and its children, in the order of help. */
void option_list_make(struct option_list *list, const struct argp *argp);

/* Writes what is wrong with `word', which argp did not take, into text: "--hots: no such option;
 * the nearest is --hosts". False: nothing is wrong with it. */
bool option_list_explain(const struct option_list *list, const char *word, char *text,
                         size_t text_bytes);

#endif
