/* task.c - see task.h. */
#include "launch/task/task.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/message.h"
#include "base/process/child.h"
#include "launch/task/notify.h"

void task_tell(struct task *task, struct supervisor_event event)
{
    event.now_s = clock_now_s();
    supervisor_step(&task->supervisor, &event, NULL);
}

void task_tell_type(struct task *task, enum supervisor_event_type type)
{
    task_tell(task, (struct supervisor_event){.type = type});
}

void task_tell_outcome(struct task *task, enum outcome outcome)
{
    task_tell(task, (struct supervisor_event){.type = SUPERVISOR_OUTCOME, .outcome = outcome});
}

void task_fail(struct task *task, const struct error *error)
{
    if (task->error.code == ONWARD_OK)
        task->error = *error;
    task_tell_type(task, SUPERVISOR_ERROR);
}

void task_fail_start(struct task *task, const struct error *error)
{
    if (child_may_start_later(error))
        task_cut_off(task, OUTCOME_UNSTARTED, error->text);
    else
        task_fail(task, error);
}

uint32_t task_host_index(const struct task *task, const struct place *place)
{
    return (uint32_t)(place - task->places->list);
}

const struct supervised_host *task_host(const struct task *task, const struct place *place)
{
    return &task->supervisor.hosts[task_host_index(task, place)];
}

bool task_is_waiting(const struct task *task)
{
    return task->supervisor.state == TASK_WAITING_FOR_HOSTS ||
           task->supervisor.state == TASK_PAUSING;
}

void task_say(struct task *task, const char *format, ...)
{
    char text[2 * VIEWER_LINE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    task_show(task, MESSAGE_NONE, text);
}

void task_show(struct task *task, enum message_id id, const char *text)
{
    task->settings->viewer->warning(task->settings->viewer->context, text, message_use(id));
}

void task_show_message(struct task *task, const struct user_message *message)
{
    task_show(task, message->id, message->text);
}

void task_log_warning(struct task *task, json_t *extra)
{
    rundir_event(task->settings->rundir, "warning", task->watch.status.epoch,
                 task->watch.status.step, extra, NULL);
    json_decref(extra);
}

void task_warn_message(struct task *task, const struct user_message *message)
{
    task_log_warning(task, rundir_encode_message(message));
}

void task_warn_of_host(struct task *task, const char *host, const char *text)
{
    task_log_warning(task, json_pack("{s:s, s:s*}", "text", text, "host", host));
}

void task_warn(struct task *task, const char *text)
{
    task_warn_of_host(task, NULL, text);
}

void task_cut_off(struct task *task, enum outcome outcome, const char *reason)
{
    snprintf(task->cut_off, sizeof task->cut_off, "%.191s", reason);
    task_tell_outcome(task, outcome);
}

void task_notify(const struct task *task, const char *event, const char *text, const char *hosts,
                 int64_t step)
{
    notify_tell(task->settings->notify,
                &(struct notification){event, text, hosts, step, .exit_code = -1});
}

/* A request that cannot be read or moved away fails on every call, so its error is reported only
 * once. */
bool task_take_request(struct task *task, struct run_request *request)
{
    struct error error = {.text = ""};
    bool found = false;
    int code = request_queue_take(&task->requests, request, &found, &error);
    bool is_new = code == ONWARD_ERR_INPUT || code != task->request_code;
    task->request_code = code;
    if (is_new && code != ONWARD_OK && code != ONWARD_ERR_FENCED)
        task_warn(task, error.text);
    return code == ONWARD_OK && found;
}

void task_put_request(struct task *task, struct run_request *request)
{
    struct error error;
    if (task_is_waiting(task)) /* The next start uses the hosts as they are by then. */
        return;
    if (request_queue_put(&task->requests, request, &error) != ONWARD_OK)
        task_warn(task, error.text);
}

void task_put_host_request(struct task *task, const char *verb, const char *host, const char *by)
{
    struct run_request request = {.count = 0};
    snprintf(request.by, sizeof request.by, "%s", by);
    snprintf(request.request, sizeof request.request, "%s", verb);
    snprintf(request.host, sizeof request.host, "%s", host);
    task_put_request(task, &request);
}
