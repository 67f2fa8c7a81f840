/* recipe_notes.h - the files in RUN/recipe by which a code's outputs follow its restart.
 *
 * The launcher writes the plan, and libonward-entry in the code's first rank writes the note. Both
 * are texts that each end with a zero (doc/developers/recipes.md). */
#ifndef BASE_RECIPE_NOTES_H
#define BASE_RECIPE_NOTES_H

#include <stddef.h>
#include <string.h>

#define RECIPE_FOLDER "recipe"
#define RECIPE_PLAN_FILE "plan"
#define RECIPE_NOTE_FILE "note"
#define RECIPE_FOLLOWED_FILE "followed" /* The first rank creates it as it begins. */

/* A code whose input onward writes gives its signs by opening these files. */
#define RECIPE_ARRIVAL_FILE "arrival" /* The repeated setup is over. */
#define RECIPE_MARK_FILE "mark."      /* and a label: the outputs fit the newest restart. */
#define RECIPE_STOP_FILE "stop"
/* The same file, for a code whose ranks pass the news on. Only the first rank then has to look. */
#define RECIPE_SHARED_STOP_FILE "./" RECIPE_STOP_FILE

enum recipe_plan_text {
    PLAN_PROGRAMS, /* an extended pattern for the name of the code's program */
    PLAN_RENAMED,  /* the name to which the code renames a whole restart; "": it gives signs */
    PLAN_MAGIC,    /* With signs: a restart file begins with this, */
    PLAN_SUMMARY,  /* and a stop adds a summary to the log, which begins with this. */
    PLAN_TEXTS
};

/* The record of onward_files_note follows these. */
enum recipe_note_text { NOTE_NUMBER, NOTE_RESTART, NOTE_LABEL, NOTE_TEXTS };

/* Finds `count` texts, and returns the bytes behind them, or NULL if a text is missing. */
static inline const char *recipe_split_texts(const char *bytes, size_t size, const char **texts,
                                             int count)
{
    const char *at = bytes;
    for (int i = 0; at && i < count; i++) {
        const char *zero = memchr(texts[i] = at, '\0', size - (size_t)(at - bytes));
        at = zero ? zero + 1 : NULL;
    }
    return at;
}

#endif
