/* growth.c - see growth.h. A child process makes each round, because the batch system may hang. */
#include "launch/pool/growth.h"

#include <errno.h>
#include <fcntl.h>
#include <math.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "launch/pool/host_changes.h"
#include "launch/pool/joins.h"

static const double busy_round_s = 5, calm_round_s = 60, last_round_s = 10;
/* Jobs that bring no node are tried so often beyond the maximum, and then once in forgiven_s. */
static const double spare_submissions = 8, forgiven_s = 600;

struct round {
    struct demand_queue queue;
    struct demand demand;
    bool is_listed;
    struct error error;
};

static uint64_t job_of(const struct place *place)
{
    return strtoull(place->job[0] ? place->job : batch_job(), NULL, 10);
}

static const struct demand_job *find_running(const struct demand_queue *queue, uint64_t id)
{
    for (const struct demand_job *job = queue->jobs; job < queue->jobs + queue->count; job++)
        if (job->id == id && !job->is_pending)
            return job;
    return NULL;
}

static bool is_held(const struct task *task, const struct place *place)
{
    const struct supervised_host *host = task_host(task, place);
    return host->standing != STANDING_RETIRED &&
           (host->standing != STANDING_LEAVING || host->state != HOST_RELEASED);
}

/* A first job that has lost its script does not end by itself. */
static bool is_first_job_idle(const struct task *task, const struct demand_queue *queue)
{
    for (const struct place *place = task->places->list;
         place < task->places->list + task->places->count; place++)
        if (!place->job[0] && (is_held(task, place) || place->is_local))
            return false;
    return find_running(queue, strtoull(batch_job(), NULL, 10)) != NULL;
}

static void make_round(const struct growth *growth, struct round *round)
{
    struct task *task = growth->task;
    static char excluded[HOSTS_MAX * 24];
    const struct batch_growing *batch = batch_now()->growing;
    const struct succession *succession = &task->settings->succession;
    struct batch_family family = {task->settings->rundir,
                                  json_object_get(succession->charter, "environment")};
    struct words words = words_start(excluded, sizeof excluded);
    bool is_enrolled = growth->is_enrolled || succession->won.term > 0;
    round->is_listed = (is_enrolled || batch->enrol(&family, &round->error)) &&
                       batch->list(&family, &round->queue, &round->error);
    if (!round->is_listed)
        return;
    round->demand = demand_plan(&round->queue, task->settings->job.nodes, clock_since_1970_s());
    if (is_first_job_idle(task, &round->queue))
        round->demand.cancels = strtoull(batch_job(), NULL, 10);
    if (round->demand.cancels)
        batch->cancel(round->demand.cancels, &round->error);
    for (const struct place *place = task->places->list;
         place < task->places->list + task->places->count; place++)
        if (is_held(task, place) || place->is_shunned)
            words_add(&words, "%s%s", words.used ? "," : "", place->host.name);
    double allowed = fmin(round->demand.submits,
                          task->settings->job.nodes.most + spare_submissions - growth->debt);
    if (allowed < 1 && round->demand.submits > 0)
        error_set(&round->error, ONWARD_ERR_LIMIT, "the last %.0f jobs brought no node",
                  growth->debt);
    round->demand.submits = 0;
    while (round->demand.submits + 1 <= allowed &&
           batch->add_node(&family, excluded, &round->error))
        round->demand.submits++;
}

static void begin_round(struct growth *growth)
{
    double now_s = clock_now_s();
    growth->debt = fmax(0, growth->debt - (now_s - growth->asked_s) / forgiven_s);
    growth->asked_s = now_s;
    growth->round_s = now_s + calm_round_s;
    if (child_fork(&growth->clerk) == 0) {
        static struct round round;
        int socket = child_detach(growth->clerk.input);
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        make_round(growth, &round);
        _exit(send(socket, &round, sizeof round, MSG_NOSIGNAL) < 0);
    }
}

/* The first host runs the first job's script, and cannot leave that job. */
static void make_room(struct growth *growth)
{
    struct task *task = growth->task;
    const struct place *chosen = NULL;
    double first_end_s = INFINITY;
    for (const struct place *place = task->places->list;
         place < task->places->list + task->places->count; place++) {
        const struct demand_job *job = find_running(&growth->queue, job_of(place));
        const struct supervised_host *host = task_host(task, place);
        if (host->standing == STANDING_LEAVING && is_held(task, place))
            return;
        if (!job || host->state != HOST_WORKING || job->end_s > first_end_s ||
            (!place->job[0] && (place == task->places->list || place->is_local)))
            continue;
        chosen = place;
        first_end_s = job->end_s;
    }
    if (chosen && supervisor_fitting_members(&task->supervisor) >=
                      task->supervisor.policy.min_workers + chosen->host.slots)
        joins_let_go(task, chosen);
}

static void take_round(struct growth *growth, const struct round *round)
{
    struct task *task = growth->task;
    char text[ERROR_TEXT_BYTES + 64];
    snprintf(text, sizeof text, "--grow: %s; it is tried again later", round->error.text);
    if (round->error.code != ONWARD_OK && !growth->has_warned)
        task_warn(task, text);
    growth->has_warned = round->error.code != ONWARD_OK;
    if (!round->is_listed)
        return;
    uint32_t held = 0;
    double pause_s = calm_round_s;
    growth->is_enrolled = true;
    growth->debt += round->demand.submits;
    for (const struct place *place = task->places->list;
         place < task->places->list + task->places->count; place++) {
        /* A job may have started and joined since the list was made. */
        bool is_over = !find_running(&round->queue, job_of(place)) &&
                       task_host(task, place)->state == HOST_LOST;
        if (!is_over || !is_held(task, place))
            continue;
        joins_let_go(task, place);
        if (!place->job[0]) /* Nothing is left to give back. */
            host_changes_set_standing(task, place, STANDING_RETIRED);
    }
    growth->queue = round->queue;
    for (const struct demand_job *job = round->queue.jobs;
         job < round->queue.jobs + round->queue.count; job++) {
        held += job->is_pending ? 0 : job->nodes;
        if (!job->is_pending && job->end_s > 0)
            pause_s = fmin(pause_s, (job->end_s - job->start_s) / 24);
    }
    if (round->demand.makes_room && held == growth->working)
        make_room(growth);
    if (round->demand.submits > 0)
        task_say(task, "asked %s for %u more node%s", batch_now()->name, round->demand.submits,
                 round->demand.submits == 1 ? "" : "s");
    if (held != growth->working || round->demand.submits || round->demand.cancels)
        pause_s /= 4;
    growth->round_s = clock_now_s() + fmax(busy_round_s, pause_s);
}

/* A job that lends its node withdraws it by itself. */
static void leave_ending_job(struct growth *growth)
{
    struct task *task = growth->task;
    const struct demand_job *job = find_running(&growth->queue, strtoull(batch_job(), NULL, 10));
    if (growth->is_job_ending || !job || !joins_must_leave(job->end_s, &task->watch.status))
        return;
    growth->is_job_ending = true;
    for (const struct place *place = task->places->list;
         place < task->places->list + task->places->count; place++)
        if (!place->job[0] && is_held(task, place))
            joins_let_go(task, place);
}

void growth_look(struct growth *growth)
{
    struct task *task = growth->task;
    static struct round round;
    bool has_lineup =
        task->supervisor.state == TASK_RUNNING && task->supervisor.run.progress.has_lineup;
    if (task->settings->job.nodes.most == 0 || task->supervisor.stop.is_asked ||
        (!has_lineup && task->supervisor.state != TASK_WAITING_FOR_HOSTS))
        return;
    uint32_t working = 0;
    for (uint32_t i = 0; i < task->places->count; i++) {
        const struct supervised_host *host = &task->supervisor.hosts[i];
        working += host->state == HOST_WORKING;
        /* A launcher whose own job ends cannot wait for hosts. */
        if (!has_lineup && host->is_local && host->standing == STANDING_LEAVING)
            task_tell_type(task, SUPERVISOR_STOP);
    }
    if (working > growth->working)
        growth->debt = fmax(0, growth->debt - (working - growth->working));
    if (working != growth->working)
        growth->round_s = fmin(growth->round_s, clock_now_s() + busy_round_s);
    growth->working = working;
    leave_ending_job(growth);
    if (growth->clerk.pid == 0 && clock_now_s() >= growth->round_s)
        begin_round(growth);
    if (growth->clerk.pid == 0)
        return;
    ssize_t got = recv(growth->clerk.input, &round, sizeof round, MSG_DONTWAIT);
    if (got < 0 && errno == EAGAIN)
        return;
    child_close(&growth->clerk);
    growth->clerk.pid = 0;
    if (got == (ssize_t)sizeof round)
        take_round(growth, &round);
}

void growth_close(struct growth *growth)
{
    if (growth->clerk.pid == 0)
        return;
    child_finish(&growth->clerk, last_round_s);
    child_close(&growth->clerk);
}
