/* stopping.c - see stopping.h. */
#include "launch/supervise/stopping.h"

#include <errno.h>
#include <string.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/portable.h"
#include "base/say.h"
#include "launch/supervise/supervise_internal.h"
#include "store/rundir/rundir_request.h"

/* A stopping task finishes its step and writes its state, which may take long. A long limit is
 * safe: the controller abandons work that makes no progress, and is itself watched. */
static const double taken_stop_s = 3600;
/* Slurm allows 30 s after the job's time limit (KillWait). The second half is reserved for killing
 * leftovers and requeueing the job. A job that still runs after more_time_s must have had its limit
 * extended. */
static const double job_grace_s = 15, more_time_s = 60;
/* A person does not press Ctrl-C twice within this time. */
static const double same_interrupt_s = 0.3;
static const double early_s = 1, look_every_s = 0.2;

int stopping_open(struct stopping *stopping, struct error *error)
{
    sigset_t caught;
    sigemptyset(&caught);
    sigaddset(&caught, SIGINT);
    sigaddset(&caught, SIGTERM);
    sigaddset(&caught, SIGHUP);
    sigaddset(&caught, SIGCHLD);
    sigprocmask(SIG_BLOCK, &caught, &stopping->before);
    signal(SIGPIPE, SIG_IGN);
    stopping->signal_fd = signalfd(-1, &caught, SFD_CLOEXEC | SFD_NONBLOCK);
    if (stopping->signal_fd < 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "signals cannot be received");
    return ONWARD_OK;
}

void stopping_close(struct stopping *stopping)
{
    if (stopping->signal_fd > 0)
        close(stopping->signal_fd);
    stopping->signal_fd = 0;
    sigprocmask(SIG_SETMASK, &stopping->before, NULL);
}

void stopping_ask(struct supervisor *s)
{
    struct run_request request = {.request = "stop"};
    struct error error;
    if (rundir_put_request(s->settings->rundir, &request, &error) == ONWARD_OK)
        return;
    display_clear(s->settings->display);
    say("the task cannot be asked to stop: %s", error.text);
    s->stopping.fails = true;
}

static void count_signal(struct stopping *stopping, int number)
{
    double now_s = clock_now_s();
    stopping->count++;
    if (number != SIGINT)
        return;
    if (stopping->interrupts == 0 || now_s - stopping->interrupt_s > same_interrupt_s)
        stopping->interrupts++;
    stopping->interrupt_s = now_s;
}

void stopping_take_signal(struct supervisor *s, int number, bool is_own)
{
    struct stopping *stopping = &s->stopping;
    if (is_own)
        count_signal(stopping, number);
    if (stopping->signal)
        return;
    stopping->signal = number;
    stopping->asked_s = clock_now_s();
    stopping_ask(s);
    display_clear(s->settings->display);
    if (!stopping->fails)
        say("SIG%s: asked the task to stop, with a checkpoint; Ctrl-C %s kills it",
            portable_signal_name(number), number == SIGINT ? "once more" : "twice");
}

void stopping_look(struct supervisor *s)
{
    struct signalfd_siginfo info;
    while (read(s->stopping.signal_fd, &info, sizeof info) == (ssize_t)sizeof info)
        if (info.ssi_signo != SIGCHLD)
            stopping_take_signal(s, (int)info.ssi_signo, true);
}

bool stopping_is_asked(const struct supervisor *s)
{
    return s->stopping.signal || s->result->was_asked_to_stop;
}

bool stopping_hurries(const struct supervisor *s)
{
    double asked_s = clock_now_s() - s->stopping.asked_s;
    return stopping_is_asked(s) && (s->stopping.is_taken || asked_s > early_s);
}

/* There is nothing to save if no incarnation has begun a step. */
static bool has_nothing_to_save(const struct supervisor *s)
{
    return s->mpirun.has_started && s->result->restarts == 0 && !s->plain.settings &&
           s->watch.status.epoch == 0 && beats_epoch(s->detector.beats) <= 0;
}

void stopping_look_for_request(struct supervisor *s)
{
    struct run_request request;
    double now_s = clock_now_s();
    bool found = false;
    if (now_s < s->stopping.look_s || now_s - s->mpirun.begun_s < early_s ||
        !has_nothing_to_save(s))
        return;
    s->stopping.look_s = now_s + look_every_s;
    if (rundir_take_request_of(s->settings->rundir, "stop", &request, &found, NULL) == ONWARD_OK &&
        found)
        requests_answer(s, &request, NULL);
}

double stopping_limit_s(const struct supervisor *s, bool is_taken)
{
    return is_taken ? taken_stop_s : s->settings->stop_s;
}

/* The delay lets a program that is just opening its task take the request. A stop after a restart
 * is never early, because completed steps may exist only in the hosts' memory. */
bool stopping_is_early(const struct supervisor *s)
{
    return stopping_is_asked(s) && clock_now_s() - s->stopping.asked_s > early_s &&
           has_nothing_to_save(s);
}

bool stopping_must_end(const struct supervisor *s)
{
    const struct stopping *stopping = &s->stopping;
    double past_end_s = clock_since_1970_s() - s->settings->end_time_s;
    bool job_ends =
        s->settings->end_time_s > 0 && past_end_s > job_grace_s && past_end_s < more_time_s;
    bool is_overdue =
        job_ends || clock_now_s() - stopping->asked_s > stopping_limit_s(s, stopping->is_taken);
    return stopping->interrupts > 1 || stopping_is_early(s) ||
           (stopping_is_asked(s) && (stopping->fails || is_overdue));
}
