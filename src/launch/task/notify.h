/* notify.h - --notify CMD: runs a command of the user when something happened to the task.
 *
 * A separate process runs the commands in turn, each for at most NOTIFY_LIMIT_S. The launcher
 * therefore never waits for a command before the task ends. Hosts lost within NOTIFY_GATHER_S share
 * one call, and such calls are at least NOTIFY_APART_S apart. */
#ifndef LAUNCH_NOTIFY_H
#define LAUNCH_NOTIFY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

#ifndef NOTIFY_LIMIT_S
#define NOTIFY_LIMIT_S 30.0
#define NOTIFY_GATHER_S 3.0
#define NOTIFY_APART_S 60.0
#endif

struct notify;

/* The command receives these fields in its environment. Texts that are too long are cut. */
struct notification {
    /* complete, stopped, failed, waiting, host-lost, slow, quarantine, or interrupted (the launcher
     * died) */
    const char *event;
    const char *text;  /* the event, described for a person */
    const char *hosts; /* the lost hosts as NAME,..., or NULL */
    int64_t step;
    int exit_code; /* the launcher's exit status, or -1 while the task continues */
};

/* base/task is the run directory. */
int notify_open(const char *command, const char *base, const char *task, struct notify **notify,
                struct error *error);
/* The functions below accept a NULL notify, which means that --notify was not given. */
void notify_tell(struct notify *notify, const struct notification *notice);
/* Returns true once after a command has failed, and describes the failure in text. */
bool notify_has_failed(struct notify *notify, char *text, size_t text_bytes);
/* Call this if another launcher goes on with the task, and will report its end. */
void notify_hand_over(struct notify *notify);

/* Waits for pending notifications, at most slightly longer than NOTIFY_LIMIT_S. */
void notify_close(struct notify *notify);

#endif
