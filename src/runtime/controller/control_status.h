/* control_status.h - status.json: how the task stands, for people and for the launcher. */
#ifndef RUNTIME_CONTROL_STATUS_H
#define RUNTIME_CONTROL_STATUS_H

#include "store/rundir/rundir.h"

struct controller_event;
struct message;
struct onward;

/* control_status.c alone knows the fields. */
struct control_status {
    struct run_status now;
    int64_t begin_ns;                       /* when this member became the controller */
    int64_t rate_epoch, rate_ns, rate_step; /* start of the rate measurement; 0 ns: not yet */
};

/* Initializes the status when this member becomes the controller. */
void control_begin_status(struct onward *ow);
/* Gives the job another end, in seconds since 1970. */
void control_move_end(struct onward *ow, double end_time_s);
/* Call this before each event. It puts off a stop whose time has come while this process stood. */
void control_excuse_pause(struct onward *ow, int64_t now_us);
void control_fill_start(const struct onward *ow, struct controller_event *start);

/* Stores the program's metrics from the message for the next status. */
void control_take_metrics(struct onward *ow, const struct message *message);
double control_steps_per_s(const struct onward *ow);
void control_write_running(struct onward *ow, int64_t now_ns);
void control_write_status(struct onward *ow, const char *state);
/* Writes the final status, with the task's outcome and the launcher's exit code. */
void control_write_end(struct onward *ow, int code, const char *text);
/* How long this member has been the controller. */
double control_seconds(const struct onward *ow);

#endif
