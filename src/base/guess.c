/* guess.c - see guess.h. The calls of the system are direct, since libonward-files wraps the
 * others. */
#include "base/guess.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define X(id, name) name,
static const char *const names[] = {GUESSES(X)};

static char folder[PATH_MAX], subjects[GUESS_COUNT][256];

static bool is_named(const char *at, enum guess id)
{
    return strcspn(at, ",") == strlen(names[id]) && !strncmp(at, names[id], strlen(names[id]));
}

static const char *next_name(const char *at)
{
    return (at = strchr(at, ',')) ? at + 1 : NULL;
}

bool guess_is_allowed(enum guess id)
{
    const char *at = getenv(GUESS_VARIABLE);
    while (at && !is_named(at, id))
        at = next_name(at);
    return !at;
}

const char *guess_find_unknown(void)
{
    for (const char *at = getenv(GUESS_VARIABLE); at && *at; at = next_name(at)) {
        int id = 0;
        while (id < GUESS_COUNT && !is_named(at, id))
            id++;
        if (id == GUESS_COUNT)
            return at;
    }
    return NULL;
}

/* A failure only costs the event. */
static void leave_note(enum guess id)
{
    char path[PATH_MAX + 64];
    int reason = errno;
    if (!*folder || !*subjects[id])
        return;
    snprintf(path, sizeof path, "%s/%s" GUESS_SUFFIX, folder, names[id]);
    syscall(SYS_mkdirat, AT_FDCWD, folder, 0700);
    syscall(SYS_symlinkat, subjects[id], AT_FDCWD, path);
    errno = reason;
}

bool guess(enum guess id, const char *subject)
{
    bool is_allowed = guess_is_allowed(id);
    if (is_allowed && !*subjects[id]) {
        snprintf(subjects[id], sizeof subjects[id], "%.255s", *subject ? subject : "-");
        leave_note(id);
    }
    return is_allowed;
}

void guess_set_run(const char *run)
{
    bool is_first = !*folder;
    snprintf(folder, sizeof folder, "%.4000s/evidence", run);
    for (int id = 0; is_first && id < GUESS_COUNT; id++)
        leave_note(id);
}
