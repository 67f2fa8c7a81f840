/* ask.h - turns a key press into a request to a task. After the user confirms, the matching verb
 * runs, such as `onward stop'. The verb's last line is shown as the answer. */
#ifndef LAUNCH_TOP_ASK_H
#define LAUNCH_TOP_ASK_H

#include <stdbool.h>

#include "base/process/child.h"
#include "store/rundir/rundir.h"

struct ask {
    enum { ASK_NOTHING, ASK_VALUE, ASK_SURE } stage;
    const struct ask_kind *kind;
    char task[RUNDIR_TASK_BYTES];
    char value[RUNDIR_HOST_BYTES]; /* a number of workers, a host or a member */
    struct child child;            /* The pid is 0 while no verb runs. */
    double asked_s;                /* when the verb was started */
    char line[512];                /* the question or the answer */
};

/* Returns true if key stands for a request, and opens its question unless a verb still runs. */
bool ask_begin(struct ask *ask, int key, const char *task);
/* Handles a key while a question is open. */
void ask_key(struct ask *ask, int key, const char *base);
/* Reads any new output of the verb. */
void ask_look(struct ask *ask);
/* Gives the verb time to deliver its request, but does not wait for the answer. */
void ask_end(struct ask *ask);

#endif
