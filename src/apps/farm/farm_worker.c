/* farm_worker.c - the worker's side of the farm, between the controller and the runner.
 *
 * The worker holds about ahead_s of work, so the runner never waits for a message between short
 * commands. With long commands, the worker holds only the running one. Results stay here until the
 * controller confirms that the journal has them. */
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "apps/farm/farm.h"
#include "apps/farm/farm_result.h"
#include "apps/farm/farm_worker.h"
#include "base/clock.h"
#include "store/rundir/rundir.h"

enum {
    REPORT_NS = 5000000,     /* the least time between a busy worker's reports */
    SHORT_WAIT_NS = 2000000, /* a pause that lets results pile up into a batch */
    LONG_WAIT_MS = 20,
    IDLE_WAIT_MS = 3,
    MANY = 16,
    GONE_EXIT = 70,
    ROOM_S = 300,
    MOST_PAUSE_S = 30
};

static const double ahead_s = 0.15;

struct farm_worker {
    struct onward *ow;
    struct runner *runner;
    struct farm_item items[FARM_GIVE_LIMIT]; /* a ring of unfinished subtasks, oldest first */
    uint32_t first, count;
    uint32_t passed;                                 /* how many items the runner has */
    struct runner_result results[RUNNER_MAX_ORDERS]; /* not yet confirmed by the controller */
    uint32_t result_count, told_count;
    bool hello;     /* the next report is the first after a change */
    bool awaits;    /* the last report is unanswered */
    bool has_asked; /* a request for more subtasks is unmet */
    uint32_t sequence, failed;
    uint16_t slot;
    uint16_t problem, told_problem; /* see struct farm_report */
    uint32_t behind, told_behind;
    double run_s;                 /* the average time of a subtask; 0 if unknown */
    int64_t report_ns, result_ns; /* the times of the next report and the last result */
};

struct farm_worker *farm_worker_create(struct runner *runner)
{
    struct farm_worker *worker = calloc(1, sizeof *worker);
    if (worker)
        worker->runner = runner;
    return worker;
}

/* Drops the results that the controller has confirmed. */
static void forget_told(struct farm_worker *worker)
{
    worker->result_count -= worker->told_count;
    memmove(worker->results, worker->results + worker->told_count,
            worker->result_count * sizeof *worker->results);
    worker->told_count = 0;
}

void farm_take_answer(void *context, const void *bytes, size_t size)
{
    struct farm_worker *worker = ((struct member *)context)->worker;
    struct farm_answer answer;
    if (size < sizeof answer)
        return;
    memcpy(&answer, bytes, sizeof answer);
    if (size != sizeof answer + answer.count * sizeof(struct farm_item))
        return;
    if (worker->awaits && answer.sequence == worker->sequence) {
        worker->awaits = false;
        forget_told(worker);
    }
    worker->failed = answer.failed;
    if (answer.ends)
        runner_end_all(worker->runner);
    const unsigned char *rest = (const unsigned char *)bytes + sizeof answer;
    for (uint32_t i = 0; i < answer.count && worker->count < FARM_GIVE_LIMIT; i++) {
        struct farm_item *item =
            &worker->items[(worker->first + worker->count++) % FARM_GIVE_LIMIT];
        memcpy(item, rest + i * sizeof *item, sizeof *item);
        worker->slot = (uint16_t)item->slot;
        worker->has_asked = false;
    }
}

static void pass_on(struct farm_worker *worker)
{
    while (worker->passed < worker->count) {
        uint32_t place = (worker->first + worker->passed) % FARM_GIVE_LIMIT;
        uint32_t count = worker->count - worker->passed;
        count = count < FARM_GIVE_LIMIT - place ? count : FARM_GIVE_LIMIT - place;
        count = count < RUNNER_ORDERS_AT_ONCE ? count : RUNNER_ORDERS_AT_ONCE;
        if (!runner_give(worker->runner, worker->items + place, count))
            return; /* the runner's socket is full */
        worker->passed += count;
    }
}

/* Removes a finished subtask from the ring, where it is nearly always the oldest. */
static void take_away(struct farm_worker *worker, uint32_t subtask)
{
    struct farm_item *items = worker->items;
    uint32_t at = 0;
    while (at < worker->count && items[(worker->first + at) % FARM_GIVE_LIMIT].name.id != subtask)
        at++;
    if (at == worker->count)
        return;
    for (; at > 0; at--)
        items[(worker->first + at) % FARM_GIVE_LIMIT] =
            items[(worker->first + at - 1) % FARM_GIVE_LIMIT];
    worker->first = (worker->first + 1) % FARM_GIVE_LIMIT;
    worker->count--;
    worker->passed--;
}

static void average(struct farm_worker *worker, double run_s)
{
    run_s = run_s > 1e-6 ? run_s : 1e-6;
    worker->run_s = worker->run_s > 0 ? 0.9 * worker->run_s + 0.1 * run_s : run_s;
}

static void take_results(struct farm_worker *worker)
{
    int room = RUNNER_MAX_ORDERS - (int)worker->result_count;
    struct runner_result *results = worker->results + worker->result_count;
    int taken = runner_take(worker->runner, results, room);
    if (taken < 0)
        _exit(GONE_EXIT); /* the runner died; other workers take over */
    for (int i = 0; i < taken; i++) {
        if (results[i].news == RUNNER_ROOM)
            worker->problem = results[i].problem;
        if (results[i].news == RUNNER_BACKGROUND)
            worker->behind = results[i].name.id + 1;
        if (results[i].news != RUNNER_RESULT)
            continue;
        take_away(worker, results[i].name.id);
        if (!results[i].ended)
            average(worker, (double)results[i].run_us / 1e6);
        worker->results[worker->result_count++] = results[i];
    }
    if (taken > 0 || worker->count == 0)
        worker->result_ns = clock_ns();
}

/* Hands back the queued subtasks if the running one is unexpectedly slow. Other workers may be
 * idle. */
static void give_back(struct farm_worker *worker)
{
    double since_s = (double)(clock_ns() - worker->result_ns) / 1e9;
    if (worker->passed > 1 && since_s > 2 * ahead_s && runner_drop(worker->runner)) {
        worker->run_s = worker->run_s > since_s ? worker->run_s : since_s;
        worker->result_ns = clock_ns();
    }
}

/* Returns how many subtasks the worker should hold, including the running one. */
static uint32_t target(const struct farm_worker *worker)
{
    double ahead = worker->run_s > 0 ? ahead_s / worker->run_s : 0;
    uint32_t wanted = ahead < FARM_GIVE_LIMIT - 1 ? 1 + (uint32_t)ahead : FARM_GIVE_LIMIT;
    uint32_t most =
        worker->result_count < FARM_GIVE_LIMIT ? FARM_GIVE_LIMIT - worker->result_count : 0;
    return wanted < most ? wanted : most;
}

static void send_report(struct farm_worker *worker, uint32_t want)
{
    static unsigned char message[sizeof(struct farm_report) + FARM_GIVE_LIMIT * sizeof(uint32_t) +
                                 RUNNER_MAX_ORDERS * sizeof(struct runner_result)];
    struct farm_report report = {.hello = worker->hello,
                                 .sequence = worker->sequence + 1,
                                 .want = want,
                                 .held_count = worker->hello ? worker->count : 0,
                                 .result_count = worker->result_count,
                                 .problem = worker->problem,
                                 .slot = worker->slot,
                                 .behind = worker->behind};
    unsigned char *end = message;
    memcpy(end, &report, sizeof report);
    end += sizeof report;
    for (uint32_t i = 0; i < report.held_count; i++, end += sizeof(uint32_t))
        memcpy(end, &worker->items[(worker->first + i) % FARM_GIVE_LIMIT].name.id,
               sizeof(uint32_t));
    memcpy(end, worker->results, worker->result_count * sizeof *worker->results);
    end += worker->result_count * sizeof *worker->results;
    /* If this worker is also the controller, the answer may come before onward_send returns. */
    uint32_t told = worker->told_count;
    worker->awaits = true;
    worker->sequence++;
    worker->told_count = worker->result_count;
    if (onward_send(worker->ow, 0, message, (size_t)(end - message)) != ONWARD_OK) {
        worker->awaits = false;
        worker->told_count = told;
        return;
    }
    worker->hello = false;
    worker->told_problem = report.problem;
    worker->told_behind = report.behind;
    worker->has_asked = want > 0;
    worker->report_ns = clock_ns() + REPORT_NS;
}

static void report(struct farm_worker *worker, bool wants)
{
    uint32_t most = wants ? target(worker) : 0;
    uint32_t want = most > worker->count ? most - worker->count : 0;
    bool asks = want > 0 && !worker->has_asked;
    /* The controller's answer may depend on this news, so the news is sent without waiting. */
    bool has_news =
        worker->problem != worker->told_problem || worker->behind != worker->told_behind;
    if (worker->awaits && !has_news)
        return;
    if (worker->hello || has_news ||
        ((worker->result_count > 0 || asks) &&
         (clock_ns() >= worker->report_ns || worker->count == 0)))
        send_report(worker, want);
}

static void turn(struct farm_worker *worker, bool wants)
{
    take_results(worker);
    pass_on(worker);
    give_back(worker);
    report(worker, wants);
    pass_on(worker); /* report() may have been answered at once */
}

void farm_idle(void *context)
{
    struct farm_worker *worker = ((struct member *)context)->worker;
    turn(worker, false);
}

static void pause_turn(const struct farm_worker *worker)
{
    struct pollfd fd = {runner_fd(worker->runner), POLLIN, 0};
    if (worker->count >= MANY)
        sleep_ns(SHORT_WAIT_NS);
    else
        poll(&fd, 1, worker->count > 0 && !worker->awaits ? LONG_WAIT_MS : IDLE_WAIT_MS);
}

void farm_changed(void *context)
{
    struct farm_worker *worker = ((struct member *)context)->worker;
    worker->hello = true;
    worker->awaits = worker->has_asked = false;
    worker->told_count = 0;
}

static void work_until_change(struct farm_worker *worker, const struct onward_role *role)
{
    while (onward_poll(worker->ow)) {
        turn(worker, true);
        if (role->rank == 0)
            onward_metric(worker->ow, "failed", worker->failed);
        pause_turn(worker);
    }
}

/* Writes the result files, waiting for room on a full disk. If none comes, the task stops and can
 * be resumed. */
static void write_results(struct onward *ow, const struct farm_settings *settings)
{
    const char *run = settings->run, *task = strrchr(run, '/'), *room = getenv("ONWARD_ROOM_S");
    double limit_s = room && atof(room) > 0 ? atof(room) : ROOM_S, pause_s = 0.25;
    int64_t begin_ns = clock_ns(), next_ns = begin_ns;
    struct error error;
    for (bool was_told = false;; was_told = true) {
        if (farm_write_results(ow, run, task ? task + 1 : run, settings, &error) == ONWARD_OK)
            return;
        if (!was_told || !rundir_may_recover(&error))
            onward_warn(ow, error.text);
        if (!rundir_may_recover(&error))
            return;
        pause_s = pause_s < MOST_PAUSE_S ? 2 * pause_s : MOST_PAUSE_S;
        next_ns = clock_ns() + duration_ns(pause_s);
        if ((double)(next_ns - begin_ns) / 1e9 > limit_s)
            break;
        while (clock_ns() < next_ns) {
            onward_poll(ow);
            sleep_ns(SHORT_WAIT_NS);
        }
    }
    onward_give_up(ow, ONWARD_ERR_STOPPED, error.text);
}

int farm_work(struct member *member)
{
    struct farm_worker *worker = member->worker;
    struct onward *ow = worker->ow = member->ow;
    struct onward_role role;
    int verdict;
    while ((verdict = onward_next(ow, &role)) > ONWARD_DONE) {
        if (verdict == ONWARD_STEP)
            work_until_change(worker, &role);
        else if (role.rank == 0)
            write_results(ow, member->settings);
    }
    return verdict;
}
