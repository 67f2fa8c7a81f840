/* signals.c - see signals.h. */
#include "launch/supervise/signals.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/portable.h"
#include "base/signal_handler.h"
#include "launch/batch/batch.h"

/* A person does not press Ctrl-C twice within this time. */
static const double same_interrupt_s = 0.3;

int signals_open(struct signals *signals, struct error *error)
{
    sigset_t caught;
    sigemptyset(&caught);
    sigaddset(&caught, SIGINT);
    sigaddset(&caught, SIGTERM);
    if (!signal_is_unwanted(SIGHUP))
        sigaddset(&caught, SIGHUP);
    sigaddset(&caught, SIGCHLD);
    sigaddset(&caught, SIGUSR1);
    sigaddset(&caught, SIGUSR2);
    sigprocmask(SIG_BLOCK, &caught, &signals->before);
    signal(SIGPIPE, SIG_IGN);
    signals->fd = signalfd(-1, &caught, SFD_CLOEXEC | SFD_NONBLOCK);
    if (signals->fd < 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "signals cannot be received");
    return ONWARD_OK;
}

void signals_close(struct signals *signals)
{
    if (signals->lost_count > 0)
        batch_now()->shed_hosts(signals->task->places, &(struct hosts){.count = 0}, SHED_NOTHING);
    /* A repeated warning must not cut the report and the requeue short. */
    if (signals->task->result->signal && signals->task->result->signal != SIGINT)
        sigaddset(&signals->before, signals->task->result->signal);
    if (signals->fd > 0)
        close(signals->fd);
    signals->fd = 0;
    sigprocmask(SIG_SETMASK, &signals->before, NULL);
}

static void ask_for_stop(struct task *task, int number)
{
    if (task->result->signal)
        return;
    task->result->signal = number;
    task_tell(task, (struct supervisor_event){.type = SUPERVISOR_STOP, .flag = true});
    if (number == SIGTERM && task->settings->job.requeues && !isatty(STDERR_FILENO) &&
        !task->settings->plain)
        return; /* A preemption ends with one line. */
    task_say(task, "onward: SIG%s: asked the task to stop, with a checkpoint%s",
             portable_signal_name(number),
             number == SIGINT        ? "; Ctrl-C once more kills it"
             : isatty(STDERR_FILENO) ? "; Ctrl-C twice kills it"
                                     : "");
}

static void count_interrupt(struct signals *signals)
{
    double now_s = clock_now_s(), last_s = signals->interrupt_s;
    if (last_s > 0 && now_s - last_s > same_interrupt_s)
        task_tell_type(signals->task, SUPERVISOR_INTERRUPT);
    signals->interrupt_s = now_s;
}

/* A plain program writes its own restart files, often on one of these signals. In a job that is to
 * be requeued they warn of its end, so the program is stopped once it has had time for that. */
static bool is_for_ranks(const struct task *task, int number)
{
    const struct batch_system *batch = batch_now();
    return task->settings->plain && (number == SIGUSR1 || number == SIGUSR2) &&
           !(batch && number == batch->limit_signal);
}

static void pass_to_ranks(struct task *task, int number)
{
    keepers_tell_all(&task->keepers, json_pack("{s:s, s:i}", "order", "signal", "number", number));
    if (task->settings->job.requeues)
        ask_for_stop(task, number);
}

void signals_look(struct signals *signals)
{
    struct signalfd_siginfo info;
    while (read(signals->fd, &info, sizeof info) == (ssize_t)sizeof info) {
        if (info.ssi_signo == SIGINT)
            count_interrupt(signals);
        if (is_for_ranks(signals->task, (int)info.ssi_signo))
            pass_to_ranks(signals->task, (int)info.ssi_signo);
        else if (info.ssi_signo != SIGCHLD)
            ask_for_stop(signals->task, (int)info.ssi_signo);
    }
}

/* ---- news of the batch system ---- */

static const struct batch_listener *find_listener(void)
{
    return batch_now() ? batch_now()->listener : NULL;
}

void signals_stop_listening(struct signals *signals)
{
    if (signals->is_listening)
        find_listener()->stop();
    signals->is_listening = false;
}

/* The listener runs on the first two hosts of the job, and starts again only if they change. */
void signals_listen(struct signals *signals)
{
    struct task *task = signals->task;
    const struct batch_listener *listener = find_listener();
    uint32_t hosts[2] = {0, 0}, count = 0;
    for (uint32_t i = 0; i < task->places->count && count < 2; i++)
        if (task->places->list[i].usable && !task->places->list[i].job[0])
            hosts[count++] = i + 1;
    if (!listener || task->places->is_alone ||
        (signals->is_listening && !memcmp(hosts, signals->heard_on, sizeof hosts)))
        return;
    signals_stop_listening(signals);
    listener->start(task->places, task->settings->job.give_back,
                    !task->supervisor.policy.has_lease);
    if (task->settings->job.follows_limit)
        listener->follow_limit(task->places);
    memcpy(signals->heard_on, hosts, sizeof hosts);
    signals->is_listening = true;
}

/* Such a signal ends mpirun's daemons. Until mpirun noticed that, the workers of the launcher's
 * host would train on alone, and leave the other programs and their shards behind. */
static void take_signal_of_steps(struct task *task, int number)
{
    const struct supervisor *supervisor = &task->supervisor;
    ask_for_stop(task, number);
    if (!supervisor->policy.is_resident || task->places->count == 1 ||
        supervisor->stop.restarts > 0 || !supervisor_is_running(supervisor) ||
        !supervisor->run.progress.has_lineup)
        return;
    task_cut_off(task, OUTCOME_CUT_OFF, "the job's steps were signalled");
}

/* The controller is told at each answer, since one that takes over knows only the first limit. */
static void take_end_time(struct task *task, double job_end_s)
{
    static const double endless_s = 1e9;
    const struct supervisor *supervisor = &task->supervisor;
    struct run_request request = {.request = "end-time",
                                  .end_time_s = job_end_s - task->settings->job.lead_s};
    double left_s = job_end_s - clock_since_1970_s();
    char text[32];
    if (task->result->cannot_go_on ||
        (request.end_time_s == task->end_time_s && task->end_time_s == task->settings->end_time_s))
        return;
    bool is_news = request.end_time_s != task->end_time_s && !supervisor->stop.is_asked;
    is_news &= task->end_time_s > 0 || left_s <= endless_s;
    if (is_news && left_s > endless_s)
        task_say(task, "onward: the job has no time limit any more");
    else if (is_news)
        task_say(task, "onward: the job's time limit has changed: %.0f s are left", left_s);
    task->end_time_s = request.end_time_s;
    task_tell(task, (struct supervisor_event){.type = SUPERVISOR_JOB_END, .linger_s = left_s});
    snprintf(text, sizeof text, "%.0f", task->end_time_s);
    setenv("ONWARD_END_TIME", text, 1);
    if (!task->settings->plain && supervisor->state == TASK_RUNNING && !supervisor->stop.is_asked)
        task_put_request(task, &request);
}

static bool is_lost(const struct task *task, uint32_t host)
{
    const struct place *place = &task->places->list[host];
    return !place->is_local && !place->job[0] &&
           task_host(task, place)->standing == STANDING_LISTED &&
           !supervisor_host_answers(task_host(task, place));
}

/* A host that the job has given up cannot return. Slurm does not always show --no-kill. */
static bool awaits_lost_host(const struct task *task)
{
    const struct supervisor_policy *policy = &task->supervisor.policy;
    return !task->settings->job_step && policy->wait_s > 0 && !policy->grows &&
           supervisor_fitting_members(&task->supervisor) < policy->min_workers;
}

static void shed_lost_hosts(struct signals *signals)
{
    const struct task *task = signals->task;
    struct hosts lost = {.list = NULL};
    uint32_t count = 0;
    if (!task->supervisor.policy.by_batch || task->supervisor.state == TASK_REACHING ||
        task->supervisor.state >= TASK_FLUSHING)
        return;
    for (uint32_t host = 0; host < task->places->count; host++)
        count += is_lost(task, host);
    enum batch_shedding need = count > 0 && awaits_lost_host(task) ? SHED_NOTHING : task->shedding;
    if ((count == signals->lost_count && need == signals->shedding) || !batch_now()->shed_hosts ||
        !(lost.list = calloc(count + 1, sizeof *lost.list)))
        return;
    for (uint32_t host = 0; host < task->places->count; host++)
        if (is_lost(task, host))
            lost.list[lost.count++] = task->places->list[host].host;
    batch_now()->shed_hosts(task->places, &lost, need);
    signals->shedding = need;
    signals->lost_count = count;
    hosts_clear(&lost);
}

void signals_look_at_batch(struct signals *signals)
{
    struct task *task = signals->task;
    shed_lost_hosts(signals);
    const struct batch_listener *listener = find_listener();
    struct batch_news item;
    if (task->settings->job.ends_with_host && task->result->hosts_lost > 0 &&
        !task->result->signal) {
        task_say(task, "onward: %s will kill this job step with the lost host", batch_now()->name);
        ask_for_stop(task, SIGTERM);
    }
    while (listener && listener->take(&item))
        if (item.end_time_s > 0)
            take_end_time(task, item.end_time_s);
        else if (item.signal)
            take_signal_of_steps(task, item.signal);
        else
            task_put_host_request(task, item.drains ? "drain" : "undrain", item.host,
                                  batch_now()->name);
}
