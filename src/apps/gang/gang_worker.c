/* gang_worker.c - the worker's side of a gang: starts and ends its ranks, and reports their
 * state. */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "apps/gang/gang.h"
#include "base/clock.h"
#include "fixed_ranks/command/rank_address.h"
#include "fixed_ranks/command/rank_logs.h"
#include "fixed_ranks/command/rank_tee.h"

/* The worker polls every WAIT_MS, or every QUICK_MS just after a change. */
enum { WAIT_MS = 20, QUICK_MS = 1, QUICK_FOR_NS = 1000000000 };
enum { SAY_NS = 50000000, GONE_EXIT = 70, KILL_S = 3, RESULTS = RUNNER_RESULTS_AT_ONCE };

struct gang_worker {
    const struct rank_settings *settings;
    struct onward *ow;
    struct runner **runners; /* one per rank */
    struct rank_tee *tees;   /* two per rank: stdout and stderr */
    struct gang_standing standing;
    bool ending;
    int64_t say_ns;   /* when the standing is sent again */
    int64_t quick_ns; /* the end of polling every QUICK_MS */
};

struct gang_worker *gang_worker_create(const struct rank_settings *settings,
                                       struct runner **runners)
{
    struct gang_worker *worker = calloc(1, sizeof *worker);
    if (!worker)
        return NULL;
    worker->settings = settings;
    worker->runners = runners;
    worker->tees = calloc(2 * settings->per_worker, sizeof *worker->tees);
    for (uint32_t i = 0; worker->tees && i < 2 * settings->per_worker; i++)
        worker->tees[i].fd = -1;
    if (worker->tees)
        return worker;
    free(worker);
    return NULL;
}

void gang_worker_destroy(struct gang_worker *worker)
{
    if (!worker)
        return;
    for (uint32_t i = 0; i < 2 * worker->settings->per_worker; i++)
        rank_tee_close(&worker->tees[i]);
    free(worker->tees);
    free(worker);
}

static void begin(struct gang_worker *worker, const struct rank_order *first)
{
    worker->standing = (struct gang_standing){.sequence = worker->standing.sequence,
                                              .generation = first->name.attempt};
    worker->ending = false;
    for (uint32_t i = 0; i < worker->settings->per_worker; i++) {
        struct rank_order order = *first;
        order.name.id += i;
        order.local_rank += i;
        rank_logs_follow(worker->settings, &order, &worker->tees[2 * i]);
        if (!runner_give(worker->runners[i], &order, 1))
            _exit(GONE_EXIT);
        worker->standing.running++;
    }
}

static void end(struct gang_worker *worker)
{
    if (worker->ending)
        return;
    worker->ending = true;
    for (uint32_t i = 0; i < worker->settings->per_worker; i++)
        runner_end_all(worker->runners[i]);
}

void gang_take_answer(void *context, const void *bytes, size_t size)
{
    struct gang_worker *worker = ((struct member *)context)->worker;
    struct gang_wish wish;
    if (size != sizeof wish)
        return;
    memcpy(&wish, bytes, sizeof wish);
    struct gang_standing *standing = &worker->standing;
    if (standing->sequence != wish.sequence) {
        worker->say_ns = 0;
        worker->quick_ns = clock_ns() + QUICK_FOR_NS;
    }
    standing->sequence = wish.sequence;
    if (!wish.runs && standing->running > 0)
        end(worker);
    else if (wish.runs && standing->running == 0 && wish.first.name.attempt > standing->generation)
        begin(worker, &wish.first);
}

static void take_result(struct gang_worker *worker, const struct runner_result *result)
{
    struct gang_standing *standing = &worker->standing;
    bool good = result->exit_status == 0 && result->signal == 0 && !result->ended;
    standing->running--;
    standing->succeeded += good;
    int64_t ended_us = result->start_us + result->run_us;
    if (good || result->ended || (standing->failed && standing->failed_us <= ended_us))
        return;
    standing->failed_us = ended_us;
    standing->failed = true;
    standing->failed_rank = result->name.id;
    standing->exit_status = result->exit_status;
    standing->signal = result->signal;
}

static void look(struct gang_worker *worker)
{
    struct runner_result results[RESULTS];
    bool news = false;
    for (uint32_t i = 0; i < worker->settings->per_worker; i++) {
        int count = runner_take(worker->runners[i], results, RESULTS);
        if (count < 0)
            _exit(GONE_EXIT);
        for (int k = 0; k < count; k++)
            if (results[k].news == RUNNER_RESULT)
                take_result(worker, &results[k]);
        news |= count > 0;
        rank_tee_look(&worker->tees[2 * i], count > 0);
        rank_tee_look(&worker->tees[2 * i + 1], count > 0);
    }
    if (news) {
        worker->say_ns = 0;
        worker->quick_ns = clock_ns() + QUICK_FOR_NS;
    }
}

static void say(struct gang_worker *worker)
{
    struct gang_standing *standing = &worker->standing;
    if (clock_ns() < worker->say_ns)
        return;
    if (standing->running == 0)
        standing->port = rank_free_port();
    /* A failed send does no harm, because the message is repeated. */
    onward_send(worker->ow, 0, standing, sizeof *standing);
    worker->say_ns = clock_ns() + SAY_NS;
}

void gang_idle(void *context)
{
    struct gang_worker *worker = ((struct member *)context)->worker;
    look(worker);
    say(worker);
}

/* When the task ends, the ranks get a grace period to save. Their output is still shown during that
 * time. */
static void finish(struct gang_worker *worker)
{
    int64_t limit_ns = duration_ns(worker->settings->grace_s + KILL_S);
    int64_t deadline_ns = clock_ns() + limit_ns;
    if (worker->standing.running > 0)
        end(worker);
    while (worker->standing.running > 0 && clock_ns() < deadline_ns) {
        struct pollfd fd = {runner_fd(worker->runners[0]), POLLIN, 0};
        look(worker);
        poll(&fd, 1, WAIT_MS);
    }
    look(worker);
}

int gang_work(struct member *member)
{
    struct gang_worker *worker = member->worker;
    struct onward *ow = worker->ow = member->ow;
    struct onward_role role;
    int verdict;
    while ((verdict = onward_next(ow, &role)) > ONWARD_DONE)
        while (onward_poll(ow)) {
            struct pollfd fd = {runner_fd(worker->runners[0]), POLLIN, 0};
            look(worker);
            say(worker);
            poll(&fd, 1, clock_ns() < worker->quick_ns ? QUICK_MS : WAIT_MS);
        }
    finish(worker);
    return verdict;
}
