/* line_match.h - decides whether two words are the same word of one line in two allocations.
 *
 * A job script builds its launching line anew at each start. Two kinds of differences are passing:
 *
 *     kind      examples                                       the ranks get
 *     address   a node, an IP address, a port, --rdzv_id       the new text, or they cannot meet
 *     label     a time stamp, the job's ID, a UUID, --run_id   the old text, or their files split
 *
 * A number counts as a time stamp only if it shows the time of its own allocation. Any other
 * date is a real setting, as is every other difference. No function here looks at a file.
 */
#ifndef LAUNCH_LINE_MATCH_H
#define LAUNCH_LINE_MATCH_H

#include <stdbool.h>
#include <time.h>

#include "launch/hosts/hosts.h"

/* Where and when a line was run. An unknown text is "". */
struct line_origin {
    const char *job;
    const char *node_list; /* in the batch system's notation */
    struct hosts nodes;
    time_t begin_s, line_s; /* when the allocation and the line began */
};

struct line_origins {
    struct line_origin was, is;
    /* Returns whether an old path has ended with its job, as a node's scratch folder does. The
     * ranks then get the new path. May be NULL. */
    bool (*is_gone)(const char *was, const char *is);
    /* Returns whether the files show that two other fields mean the same. The ranks then get the
     * old one. May be NULL. */
    bool (*is_same)(const struct line_origins *origins, const char *was, const char *is);
    const void *context;
    bool notes_guesses; /* The match is final, and no mere trial (base/guess.h). */
};

/* Returns the word for the ranks, which the caller frees. Returns NULL if the words differ in a
 * real setting, or if memory runs out. `before` is the preceding word, which may name the option. A
 * word may be a whole command, as behind `bash -c'. */
char *line_match_word(const struct line_origins *origins, const char *before, const char *was,
                      const char *is);

/* Returns a stored word with the new nodes in the places of the old ones, or NULL without memory.
 * The caller frees it. */
char *line_move_word(const struct line_origins *origins, const char *was);

/* Calls `take` for each field in which a result of line_match_word differs from the new word.
 */
void line_list_labels(const char *kept, const char *is,
                      void (*take)(void *context, const char *kept, const char *is), void *context);
/* Returns the word with `kept` for each `is` that is a whole field, or the beginning of a path. The
 * caller frees the result, which is NULL without memory. */
char *line_replace_label(const char *word, const char *is, const char *kept);

/* Returns whether the text has a time stamp of this origin. */
bool line_has_stamp(const struct line_origin *origin, const char *text);

#endif
