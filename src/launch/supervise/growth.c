/* growth.c - see growth.h. A child process makes each round, because the batch system may hang. */
#include "launch/supervise/growth.h"

#include <errno.h>
#include <fcntl.h>
#include <math.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/portable.h"
#include "launch/supervise/host_changes.h"
#include "launch/supervise/joins.h"
#include "launch/supervise/supervision.h"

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

static bool is_held(const struct supervision *s, const struct place *place)
{
    const struct supervised_host *host = supervise_host(s, place);
    return host->standing != STANDING_RETIRED &&
           (host->standing != STANDING_LEAVING || host->state != HOST_RELEASED);
}

/* A first job that has lost its script does not end by itself. */
static bool is_first_job_idle(const struct supervision *s, const struct demand_queue *queue)
{
    for (const struct place *place = s->places->list; place < s->places->list + s->places->count;
         place++)
        if (!place->job[0] && (is_held(s, place) || place->is_local))
            return false;
    return find_running(queue, strtoull(batch_job(), NULL, 10)) != NULL;
}

static void make_round(const struct supervision *s, struct round *round)
{
    static char excluded[HOSTS_MAX * 24];
    const struct batch_growing *batch = batch_now()->growing;
    const struct succession *succession = &s->settings->succession;
    struct batch_family family = {s->settings->rundir,
                                  json_object_get(succession->charter, "environment")};
    struct words words = words_start(excluded, sizeof excluded);
    bool is_enrolled = s->growth.is_enrolled || succession->won.term > 0;
    round->is_listed = (is_enrolled || batch->enrol(&family, &round->error)) &&
                       batch->list(&family, &round->queue, &round->error);
    if (!round->is_listed)
        return;
    round->demand = demand_plan(&round->queue, s->settings->job.nodes, clock_since_1970_s());
    if (is_first_job_idle(s, &round->queue))
        round->demand.cancels = strtoull(batch_job(), NULL, 10);
    if (round->demand.cancels)
        batch->cancel(round->demand.cancels, &round->error);
    for (const struct place *place = s->places->list; place < s->places->list + s->places->count;
         place++)
        if (is_held(s, place) || place->is_shunned)
            words_add(&words, "%s%s", words.used ? "," : "", place->host.name);
    double allowed = fmin(round->demand.submits,
                          s->settings->job.nodes.most + spare_submissions - s->growth.debt);
    if (allowed < 1 && round->demand.submits > 0)
        error_set(&round->error, ONWARD_ERR_LIMIT, "the last %.0f jobs brought no node",
                  s->growth.debt);
    round->demand.submits = 0;
    while (round->demand.submits + 1 <= allowed &&
           batch->add_node(&family, excluded, &round->error))
        round->demand.submits++;
}

static void begin_round(struct supervision *s)
{
    struct growth *growth = &s->growth;
    double now_s = clock_now_s();
    int socket;
    growth->debt = fmax(0, growth->debt - (now_s - growth->asked_s) / forgiven_s);
    growth->asked_s = now_s;
    growth->round_s = now_s + calm_round_s;
    pid_t pid = child_fork(&socket);
    if (pid == 0) {
        static struct round round;
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        dup2(socket, STDIN_FILENO);
        portable_close_range(STDERR_FILENO + 1, ~0u);
        make_round(s, &round);
        _exit(send(STDIN_FILENO, &round, sizeof round, MSG_NOSIGNAL) < 0);
    }
    if (pid < 0)
        return;
    growth->clerk = (struct child){.pid = pid, .input = -1, .output = socket, .error_output = -1};
    child_spare(pid);
}

/* The first host runs the first job's script, and cannot leave that job. */
static void make_room(struct supervision *s)
{
    const struct place *chosen = NULL;
    double first_end_s = INFINITY;
    for (const struct place *place = s->places->list; place < s->places->list + s->places->count;
         place++) {
        const struct demand_job *job = find_running(&s->growth.queue, job_of(place));
        const struct supervised_host *host = supervise_host(s, place);
        if (host->standing == STANDING_LEAVING && is_held(s, place))
            return;
        if (!job || host->state != HOST_WORKING || job->end_s > first_end_s ||
            (!place->job[0] && (place == s->places->list || place->is_local)))
            continue;
        chosen = place;
        first_end_s = job->end_s;
    }
    if (chosen && supervisor_fitting_members(&s->supervisor) >=
                      s->supervisor.policy.min_workers + chosen->host.slots)
        joins_let_go(s, chosen);
}

static void take_round(struct supervision *s, const struct round *round)
{
    struct growth *growth = &s->growth;
    char text[ERROR_TEXT_BYTES + 64];
    snprintf(text, sizeof text, "--grow: %s; it is tried again later", round->error.text);
    if (round->error.code != ONWARD_OK && !growth->has_warned)
        supervise_warn(s, text);
    growth->has_warned = round->error.code != ONWARD_OK;
    if (!round->is_listed)
        return;
    uint32_t held = 0;
    double pause_s = calm_round_s;
    growth->is_enrolled = true;
    growth->debt += round->demand.submits;
    for (const struct place *place = s->places->list; place < s->places->list + s->places->count;
         place++) {
        /* A job may have started and joined since the list was made. */
        bool is_over = !find_running(&round->queue, job_of(place)) &&
                       supervise_host(s, place)->state == HOST_LOST;
        if (!is_over || !is_held(s, place))
            continue;
        joins_let_go(s, place);
        if (!place->job[0]) /* Nothing is left to give back. */
            host_changes_set_standing(s, place, STANDING_RETIRED);
    }
    growth->queue = round->queue;
    for (const struct demand_job *job = round->queue.jobs;
         job < round->queue.jobs + round->queue.count; job++) {
        held += job->is_pending ? 0 : job->nodes;
        if (!job->is_pending && job->end_s > 0)
            pause_s = fmin(pause_s, (job->end_s - job->start_s) / 24);
    }
    if (round->demand.makes_room && held == growth->working)
        make_room(s);
    if (round->demand.submits > 0)
        supervise_say(s, "asked %s for %u more node%s", batch_now()->name, round->demand.submits,
                      round->demand.submits == 1 ? "" : "s");
    if (held != growth->working || round->demand.submits || round->demand.cancels)
        pause_s /= 4;
    growth->round_s = clock_now_s() + fmax(busy_round_s, pause_s);
}

/* A job that lends its node withdraws it by itself. */
static void leave_ending_job(struct supervision *s)
{
    const struct demand_job *job = find_running(&s->growth.queue, strtoull(batch_job(), NULL, 10));
    if (s->growth.is_job_ending || !job || !joins_must_leave(job->end_s, &s->watch.status))
        return;
    s->growth.is_job_ending = true;
    for (const struct place *place = s->places->list; place < s->places->list + s->places->count;
         place++)
        if (!place->job[0] && is_held(s, place))
            joins_let_go(s, place);
}

void growth_look(struct supervision *s)
{
    static struct round round;
    struct growth *growth = &s->growth;
    bool has_lineup = s->supervisor.state == TASK_RUNNING && s->supervisor.run.progress.has_lineup;
    if (s->settings->job.nodes.most == 0 || s->supervisor.stop.is_asked ||
        (!has_lineup && s->supervisor.state != TASK_WAITING_FOR_HOSTS))
        return;
    uint32_t working = 0;
    for (uint32_t i = 0; i < s->places->count; i++) {
        const struct supervised_host *host = &s->supervisor.hosts[i];
        working += host->state == HOST_WORKING;
        /* A launcher whose own job ends cannot wait for hosts. */
        if (!has_lineup && host->is_local && host->standing == STANDING_LEAVING)
            supervise_tell_type(s, SUPERVISOR_STOP);
    }
    if (working > growth->working)
        growth->debt = fmax(0, growth->debt - (working - growth->working));
    if (working != growth->working)
        growth->round_s = fmin(growth->round_s, clock_now_s() + busy_round_s);
    growth->working = working;
    leave_ending_job(s);
    if (growth->clerk.pid == 0 && clock_now_s() >= growth->round_s)
        begin_round(s);
    if (growth->clerk.pid == 0)
        return;
    ssize_t got = recv(growth->clerk.output, &round, sizeof round, MSG_DONTWAIT);
    if (got < 0 && errno == EAGAIN)
        return;
    child_close(&growth->clerk);
    growth->clerk.pid = 0;
    if (got == (ssize_t)sizeof round)
        take_round(s, &round);
}

void growth_close(struct growth *growth)
{
    if (growth->clerk.pid == 0)
        return;
    if (!child_await(&growth->clerk, last_round_s))
        kill(growth->clerk.pid, SIGKILL);
    child_close(&growth->clerk);
}
