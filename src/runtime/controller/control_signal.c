/* control_signal.c - see control_signal.h. */
#include "runtime/controller/control_signal.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include "base/process.h"
#include "base/process/detached.h"
#include "runtime/controller/control.h"
#include "runtime/controller/mpirun_hold.h"
#include "runtime/member/deferred_signals.h"
#include "store/checkpoint/flush.h"

enum { FLUSH_LIMIT_S = 600 };
static const double look_s = 0.02, kill_limit_s = 2;

struct late_flush {
    const struct onward *ow;
    pid_t controller;
    struct mpirun_hold hold;
};

static bool flush(const struct onward *ow)
{
    const struct saved_place place = handle_place(ow);
    const struct fence fence = rundir_fence(ow->control->rundir);
    return flush_host(ow->run.path, &place, ow->run.incarnation, &fence, NULL) == ONWARD_OK;
}

/* mpirun may exit before it has reaped its ranks. */
static bool is_alive(pid_t pid)
{
    struct process process;
    return process_read(pid, &process) && process.state != 'Z';
}

/* A controller that lives on writes its own checkpoint, perhaps of the same step. */
static void flush_later(void *context)
{
    const struct late_flush *late = context;
    mpirun_hold_share(&late->hold);
    for (double end_s = clock_now_s() + kill_limit_s; is_alive(late->controller); sleep_s(look_s))
        if (clock_now_s() > end_s)
            return;
    sleep_s(look_s); /* mpirun kills the workers along with it. */
    (void)flush(late->ow);
}

/* Workers with short steps overwrite their copy while it is read, until they are dead. */
static void flush_now_or_later(void *context)
{
    struct late_flush *late = context;
    mpirun_hold_share(&late->hold);
    if (!flush(late->ow))
        (void)detached_call(flush_later, late, FLUSH_LIMIT_S, false);
}

/* The fork shares the task's lock, so the next run cannot begin before it has ended. After any
 * error, the members may still save as they stop. */
static void watch(void *context)
{
    struct onward *ow = context;
    struct control_signal *signal = &ow->control->signal;
    struct late_flush late = {.ow = ow, .controller = getpid()};
    eventfd_t count;
    mpirun_hold_begin(&late.hold);
    signal->cause =
        mpirun_hold_await(&late.hold, deferred_signals_stops()) ? "mpirun's end" : "SIGTERM";
    (void)eventfd_read(deferred_signals_stops(), &count);
    bool has_forked =
        !signal->is_closing && detached_call(flush_now_or_later, &late, FLUSH_LIMIT_S, true);
    mpirun_hold_end(&late.hold, has_forked);
}

bool control_take_signal(struct onward *ow)
{
    struct control_signal *signal = &ow->control->signal;
    if (!signal->is_watching) {
        signal->is_watching =
            deferred_signals_stops() >= 0 &&
            background_begin(&signal->task, BACKGROUND_NORMAL, watch, ow, NULL) == ONWARD_OK;
        return false;
    }
    if (!background_is_done(&signal->task))
        return false;
    background_end(&signal->task);
    signal->is_watching = false;
    return true;
}

void control_release_signal(struct onward *ow)
{
    struct control_signal *signal = &ow->control->signal;
    if (!signal->is_watching)
        return;
    signal->is_closing = true;
    eventfd_write(deferred_signals_stops(), 1);
    background_end(&signal->task);
}
