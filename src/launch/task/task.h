/* task.h - the launcher's handle on its task. Through it each part of the launcher tells the
 * supervisor (core/supervisor/supervisor.h), the user and the controller what has happened. */
#ifndef LAUNCH_TASK_H
#define LAUNCH_TASK_H

#include "base/message.h"
#include "base/words.h"
#include "core/supervisor/supervisor.h"
#include "launch/batch/batch.h"
#include "launch/follow/watch.h"
#include "launch/hosts/keepers.h"
#include "launch/task/request_queue.h"
#include "launch/task/settings.h"

struct task {
    const struct supervise_settings *settings;
    struct supervise_result *result;
    struct supervisor supervisor;
    struct places *places;
    struct keepers keepers;
    struct board board;
    struct request_queue requests;
    int64_t incarnation;
    double end_time_s;  /* as in the settings, but it follows the job's limit */
    struct watch watch; /* the status and the events of that incarnation */
    struct {
        int64_t count;                      /* of mpirun, including standbys that were given up */
        int64_t best_step, best_checkpoint; /* the furthest that earlier incarnations got */
        int64_t earlier_step;               /* in the status, as this launcher began */
        int64_t last_step;                  /* how far the last incarnation with a lineup got */
    } starts;
    enum batch_shedding shedding;
    char cut_off[192];  /* the reason for OUTCOME_CUT_OFF or OUTCOME_UNSTARTED */
    int request_code;   /* the result of the last attempt to take a request */
    struct error error; /* why the launcher cannot go on; its code is ONWARD_OK otherwise */
};

/* Passes an event to the supervisor, at the present time. */
void task_tell(struct task *task, struct supervisor_event event);
void task_tell_type(struct task *task, enum supervisor_event_type type);
void task_tell_outcome(struct task *task, enum outcome outcome);
void task_cut_off(struct task *task, enum outcome outcome, const char *reason);
/* Ends the task with this error, unless an earlier one does. */
void task_fail(struct task *task, const struct error *error);
/* The same for a process that has not started, unless another incarnation may succeed. */
void task_fail_start(struct task *task, const struct error *error);

/* The supervisor's record of a place. */
const struct supervised_host *task_host(const struct task *task, const struct place *place);
uint32_t task_host_index(const struct task *task, const struct place *place);

/* Whether the task waits for hosts, or for the end of an outage. No controller runs then. */
bool task_is_waiting(const struct task *task);

/* Shows a line to the user, without logging it. */
void task_say(struct task *task, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The same for a message, whose ID decides how the user of fixed ranks gets it. */
void task_show(struct task *task, enum message_id id, const char *text);
void task_show_message(struct task *task, const struct user_message *message);
/* These write a warning to the event log. The first releases the event's keys. */
void task_log_warning(struct task *task, json_t *extra);
void task_warn_message(struct task *task, const struct user_message *message);
void task_warn(struct task *task, const char *text);
/* Logs a warning about a host that an operator named, since the operator may be waiting for an
 * answer. host is NULL if the warning concerns no host. */
void task_warn_of_host(struct task *task, const char *host, const char *text);
/* Runs the command of --notify while the task goes on. hosts may be NULL. */
void task_notify(const struct task *task, const char *event, const char *text, const char *hosts,
                 int64_t step);

/* Takes the next request in place of the controller, or returns false if there is none. A file that
 * is not a valid request is moved away, with a warning in the event log. */
bool task_take_request(struct task *task, struct run_request *request);

/* Sends a request to the controller. Does nothing while the task waits. */
void task_put_request(struct task *task, struct run_request *request);
void task_put_host_request(struct task *task, const char *verb, const char *host, const char *by);

#endif
