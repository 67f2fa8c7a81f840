/* guess.h - each guess that can change a file or a task's identity goes through here. It then
 * leaves an event, and the user can overrule it. doc/users/reference/guesses.md has one row for
 * each name. */
#ifndef BASE_GUESS_H
#define BASE_GUESS_H

#include <stdbool.h>

/* The names of the guesses that onward is not to make, with commas between them. */
#define GUESS_VARIABLE "ONWARD_NO_GUESS"
/* A process leaves RUN/evidence/NAME.guess, a link whose target is the subject. The launcher logs
 * it. */
#define GUESS_SUFFIX ".guess"

/* clang-format off */
#define GUESSES(X) \
    X(ADDRESS, "address") \
    X(PORT, "port") \
    X(TIME_STAMP, "time-stamp") \
    X(JOB_ID, "job-id") \
    X(RANDOM_NAME, "random-name") \
    X(OPTION_NAME, "option-name") \
    X(OWN_OUTPUT, "own-output") \
    X(NEW_FOLDER, "new-folder") \
    X(SHARED_FOLDER, "shared-folder") \
    X(OWN_REQUEUE, "own-requeue") \
    X(LATER_LAUNCH, "later-launch") \
    X(EXIT_TRAP, "exit-trap") \
    X(COMPRESSOR, "compressor") \
    X(CHANGED_BY_SCRIPT, "changed-by-script") \
    X(ARGUMENT_IS_OUTPUT, "argument-is-output") \
    X(HOST_LIST, "host-list") \
    X(LIBRARY_FILE, "library-file") \
    X(CACHE_NAME, "cache-name") \
    X(OUTPUT_NAME, "output-name") \
    X(RENAMED_OUTPUT, "renamed-output") \
    X(FAILURE_MARK, "failure-mark")
/* clang-format on */

enum guess {
#define X(id, name) GUESS_##id,
    GUESSES(X)
#undef X
        GUESS_COUNT
};

/* Call this once the signs for the guess are there. Returns false if the user has overruled it. The
 * first subject of each guess is noted. */
bool guess(enum guess id, const char *subject);
/* The same without a note, for a guess that is only being considered. */
bool guess_is_allowed(enum guess id);
/* Notes go to this run directory from now on, and so do those made so far. */
void guess_set_run(const char *run);
/* Returns the first name in GUESS_VARIABLE that is none of the guesses, with the rest, or NULL. */
const char *guess_find_unknown(void);

#endif
