/* viewer.h - the calls through which a person sees a running task. The launcher decides nothing by
 * them, and does not know whether they reach a terminal. */
#ifndef LAUNCH_VIEWER_H
#define LAUNCH_VIEWER_H

#include "base/message.h"
#include "store/rundir/rundir.h"

enum { VIEWER_LINE_BYTES = 512 };

struct viewer {
    void *context;
    /* An event of the log. If in_seconds, the task's steps are seconds. A positive restart_s is how
     * long the restart took that this incarnation began with. */
    void (*event)(void *context, const json_t *event, bool in_seconds, double restart_s);
    void (*status)(void *context, const struct run_status *status);
    /* A line of the launcher's own, which even a quiet viewer shows. */
    void (*warning)(void *context, const char *text, enum message_use use);
    /* A line of the program, without its newline, for standard output or standard error. A NUL
     * comes at or soon after its end. */
    void (*output)(void *context, int fd, const char *text, size_t bytes);
    /* Called several times a second while mpirun runs. */
    void (*turn)(void *context);
    /* Gets a progress bar as it comes, in place of `output`. */
    void (*bytes)(void *context, int fd, const char *bytes, size_t size);
    bool takes_raw_output; /* All of standard output goes to `bytes`. */
};

#endif
