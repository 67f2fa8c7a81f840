/* signals.c - see signals.h. */
#include "launch/supervise/signals.h"

#include <errno.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/portable.h"
#include "base/signal_handler.h"
#include "launch/batch/batch.h"
#include "launch/supervise/supervision.h"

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
    /* A repeated warning must not cut the report and the requeue short. */
    if (signals->number && signals->number != SIGINT)
        sigaddset(&signals->before, signals->number);
    if (signals->fd > 0)
        close(signals->fd);
    signals->fd = 0;
    sigprocmask(SIG_SETMASK, &signals->before, NULL);
}

void signals_take(struct supervision *s, int number)
{
    if (s->signals.number)
        return;
    s->signals.number = number;
    supervise_tell(s, (struct supervisor_event){.type = SUPERVISOR_STOP, .flag = true});
    supervise_say(s, "onward: SIG%s: asked the task to stop, with a checkpoint; Ctrl-C %s kills it",
                  portable_signal_name(number), number == SIGINT ? "once more" : "twice");
}

static void count_interrupt(struct supervision *s)
{
    double now_s = clock_now_s(), last_s = s->signals.interrupt_s;
    if (last_s > 0 && now_s - last_s > same_interrupt_s)
        supervise_tell_type(s, SUPERVISOR_INTERRUPT);
    s->signals.interrupt_s = now_s;
}

/* A plain program writes its own restart files, often on one of these signals. */
static bool is_for_ranks(const struct supervision *s, int number)
{
    const struct batch_system *batch = batch_now();
    return s->plain.settings && (number == SIGUSR1 || number == SIGUSR2) &&
           !(batch && number == batch->limit_signal);
}

void signals_look(struct supervision *s)
{
    struct signalfd_siginfo info;
    while (read(s->signals.fd, &info, sizeof info) == (ssize_t)sizeof info) {
        if (info.ssi_signo == SIGINT)
            count_interrupt(s);
        if (is_for_ranks(s, (int)info.ssi_signo))
            keepers_tell_all(&s->keepers, json_pack("{s:s, s:i}", "order", "signal", "number",
                                                    (int)info.ssi_signo));
        else if (info.ssi_signo != SIGCHLD)
            signals_take(s, (int)info.ssi_signo);
    }
}
