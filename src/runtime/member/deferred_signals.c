/* deferred_signals.c - see deferred_signals.h. */
#define _GNU_SOURCE 1 /* dladdr */
#include "runtime/member/deferred_signals.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/shield.h"
#include "runtime/member/mpirun_status.h"

/* A task that stops begins no step once both have passed. */
enum { DELAY_STEPS = 8 };
static const double delay_s = 10;
/* A look at the handlers takes several system calls, which is too much for each short step. */
static const double look_every_s = 0.01;

/* Slurm and mpirun both send a SIGTERM. A much later one comes from an impatient person. */
static const double same_stop_s = 5;

static bool is_open;
static atomic_int stops = -1;
static double look_s;
static struct deferred {
    atomic_bool has_come;
    int steps; /* since the signal came */
    double due_s;
    struct sigaction programs;
} signals[SHIELD_SIGNAL_COUNT];

static void defer(int number)
{
    for (int i = 0; i < SHIELD_SIGNAL_COUNT; i++)
        if (shield_signal(i) == number)
            signals[i].has_come = true;
}

static void mask(int how)
{
    sigset_t set;
    sigemptyset(&set);
    for (int i = 0; i < SHIELD_SIGNAL_COUNT; i++)
        sigaddset(&set, shield_signal(i));
    pthread_sigmask(how, &set, NULL);
}

static void take_handlers(void)
{
    const struct sigaction deferring = {.sa_handler = defer, .sa_flags = SA_RESTART};
    struct sigaction before;
    for (int i = 0; i < SHIELD_SIGNAL_COUNT; i++)
        if (sigaction(shield_signal(i), &deferring, &before) == 0 && before.sa_handler != defer)
            signals[i].programs = before;
}

/* A program may end its helper processes by a signal. */
static void release_child(void)
{
    struct sigaction now;
    for (int i = 0; i < SHIELD_SIGNAL_COUNT; i++)
        if (sigaction(shield_signal(i), NULL, &now) == 0 && now.sa_handler == defer)
            sigaction(shield_signal(i), &signals[i].programs, NULL);
    mask(SIG_UNBLOCK);
}

void deferred_signals_open(void)
{
    if (is_open || !getenv(SHIELD_VARIABLE) || !getenv("ONWARD_FIXED_RANKS"))
        return;
    is_open = true;
    mask(SIG_BLOCK);
    take_handlers();
    for (int i = 0; i < SHIELD_SIGNAL_COUNT; i++)
        if (signals[i].programs.sa_handler == SIG_IGN) /* onward-rank has set that */
            signals[i].programs.sa_handler = SIG_DFL;
    pthread_atfork(NULL, NULL, release_child); /* Without it, children only inherit the mask. */
}

static void defer_stop(int number)
{
    static double first_s;
    first_s = first_s > 0 ? first_s : clock_now_s();
    defer(number);
    eventfd_write(stops, 1);
    mpirun_status_allow(); /* An mpirun that ends its ranks has a status of its own. */
    if (clock_now_s() > first_s + same_stop_s && signal(number, SIG_DFL) != SIG_ERR)
        raise(number);
}

static void release_stop(void)
{
    struct sigaction now;
    if (sigaction(SIGTERM, NULL, &now) == 0 && now.sa_handler == defer_stop)
        signal(SIGTERM, SIG_DFL);
}

/* The libraries of PSM, which libfabric may load, install a handler that only calls exit(1). */
static bool is_programs_own(const struct sigaction *action)
{
    Dl_info place;
    if (action->sa_handler == SIG_DFL)
        return false;
    return dladdr((void *)(uintptr_t)action->sa_handler, &place) == 0 || !place.dli_fname ||
           !(strstr(place.dli_fname, "/libinfinipath.so") || strstr(place.dli_fname, "/libpsm"));
}

void deferred_signals_catch_stop(void)
{
    struct sigaction before;
    if (is_open || sigaction(SIGTERM, NULL, &before) != 0 || is_programs_own(&before))
        return;
    stops = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (stops < 0)
        return;
    pthread_atfork(NULL, NULL, release_stop); /* Without it, a child needs a second signal. */
    sigaction(SIGTERM, &(struct sigaction){.sa_handler = defer_stop, .sa_flags = SA_RESTART}, NULL);
}

int deferred_signals_stops(void)
{
    return stops;
}

void deferred_signals_close(void)
{
    release_stop();
    int fd = atomic_exchange(&stops, -1);
    if (fd >= 0)
        close(fd);
}

static void deliver(struct deferred *deferred, int number)
{
    const struct sigaction deadly = {.sa_handler = SIG_DFL};
    deferred->has_come = false;
    deferred->steps = 0;
    sigaction(number, number == SIGTERM ? &deadly : &deferred->programs, NULL);
    raise(number);
    take_handlers();
}

void deferred_signals_begin_step(void)
{
    if (is_open && clock_now_s() >= look_s) {
        look_s = clock_now_s() + look_every_s;
        take_handlers();
        mask(SIG_UNBLOCK);
    }
    for (int i = 0; i < SHIELD_SIGNAL_COUNT; i++) {
        struct deferred *deferred = &signals[i];
        if (!deferred->has_come)
            continue;
        if (deferred->steps++ == 0)
            deferred->due_s = clock_now_s() + delay_s;
        if (deferred->steps > DELAY_STEPS && clock_now_s() > deferred->due_s)
            deliver(deferred, shield_signal(i));
    }
}
