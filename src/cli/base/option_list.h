/* option_list.h - the options of a verb as one list, made from the tables that argp reads. Help,
 * completion and messages are made from this list, so that they cannot disagree with the parser. */
#ifndef LAUNCH_OPTION_LIST_H
#define LAUNCH_OPTION_LIST_H

#include <argp.h>
#include <stdbool.h>
#include <stddef.h>

/* The purpose of an option, as the `group' of its argp entry. Help shows groups in this order. */
enum option_group {
    GROUP_OWN, /* options that only this verb has */
    GROUP_VALUES,
    GROUP_HOSTS,
    GROUP_STEPS,
    GROUP_LOSSES,
    GROUP_JOB,
    GROUP_OUTPUT,
    GROUP_TRIALS,
    GROUP_COUNT
};

/* These macros make entries of a verb's option table that argp ignores. NAMES lists long option
 * names, separated by blanks. OPTIONS_FIRST names the options that help shows first.
 * OPTIONS_WITHOUT names shared options that mean nothing for this verb, which refuses them. A name
 * such as -d takes only that letter from its option. OPTIONS_INSTEAD also says what the verb
 * expects. */
#define OPTIONS_FIRST(NAMES)                                                                       \
    {                                                                                              \
        NAMES, 0, NULL, OPTION_DOC, "first", 0                                                     \
    }
#define OPTIONS_WITHOUT(NAMES) OPTIONS_INSTEAD(NAMES, "an option that --help lists")
#define OPTIONS_INSTEAD(NAMES, EXPECTED)                                                           \
    {                                                                                              \
        NAMES, 0, EXPECTED, OPTION_DOC, "without", 0                                               \
    }

enum { OPTION_LIST_MAX = 128 };

struct option_entry {
    const struct argp_option *option; /* Aliases follow the option in its table. */
    bool hidden;                      /* Help and completion leave the option out. */
    const char *expected;             /* in place of an option that the verb refuses, or NULL */
    char letter;                      /* of its short form, or 0 */
    int first; /* the position in OPTIONS_FIRST, counted from 1, or 0 if absent */
};

struct option_list {
    struct option_entry entries[OPTION_LIST_MAX];
    int count;
};

/* Lists the options of argp and its children, in the order of help. */
void option_list_make(struct option_list *list, const struct argp *argp);

/* Returns the index of the first word behind argv[0] that is no option of the verb, nor the
 * value of one. Another program's arguments follow from there. */
int option_list_count_leading(const struct argp *argp, int argc, char **argv);

/* Explains in text why argp rejected `word', as in "--hots: no such option; the nearest is
 * --hosts". Returns false if the word is valid. */
bool option_list_explain(const struct option_list *list, const char *word, char *text,
                         size_t text_bytes);

#endif
