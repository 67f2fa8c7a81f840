/* rank_words.h - puts onward's messages into the words of a user whose program has fixed ranks.
 *
 * The user of `onward srun', `torchrun' or onward_world.h knows ranks, hosts and steps. Members,
 * workers, lineups, incarnations and onward's own mpirun mean nothing to that user. The event log
 * and the status keep the original texts, so a text is reworded only where it is shown. */
#ifndef LAUNCH_RANK_WORDS_H
#define LAUNCH_RANK_WORDS_H

#include <stddef.h>

/* What becomes of a warning. The later value wins if several phrases occur. */
enum rank_words_use {
    RANK_WORDS_WARNING, /* The user can do something about it. */
    RANK_WORDS_NEWS,    /* The text asks for nothing, and is shown without the word "warning". */
    RANK_WORDS_REMARK,  /* The text is about a restart, and joins the line of its failure. */
    RANK_WORDS_WAIT,    /* A warning that the task stands still for a long time. */
    RANK_WORDS_LOG_ONLY
};

/* Copies `text`, and replaces each phrase that it knows. The buffers must not overlap. */
enum rank_words_use rank_words(const char *text, char *reworded, size_t reworded_bytes);

#endif
