/* hiding.h - takes names and secrets out of the report of onward doctor.
 *
 * A text loses the words that were added, and all words with the shape of a path, an address or a
 * long token. A label such as <host2> takes the place of each. The system's own paths stay. */
#ifndef CLI_DOCTOR_HIDING_H
#define CLI_DOCTOR_HIDING_H

#include <stdbool.h>
#include <stdint.h>

enum hidden_kind { HIDDEN_NAME, HIDDEN_HOST, HIDDEN_PATH, HIDDEN_ADDRESS, HIDDEN_SECRET };

struct hidden_word {
    char *text;
    enum hidden_kind kind;
    uint32_t number; /* counts the hosts from 1 */
};

/* A zeroed struct knows no word. The owner calls hiding_clear. */
struct hiding {
    struct hidden_word *list;
    uint32_t count, host_count;
    bool lacks_memory; /* A word is missing, so hiding_apply fails. */
};

/* The text may be NULL. A host is also hidden under its name up to the first dot. */
void hiding_add(struct hiding *hiding, enum hidden_kind kind, const char *text);
/* Adds this host, the user, the user's groups and directories, and the values of those variables
 * whose names suggest a secret or a name. */
void hiding_add_own(struct hiding *hiding);
/* Returns the text with labels, which the caller frees, or NULL if out of memory. */
char *hiding_apply(const struct hiding *hiding, const char *text);
void hiding_clear(struct hiding *hiding);

#endif
