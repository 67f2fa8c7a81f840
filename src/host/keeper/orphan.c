/* orphan.c - a keeper that misses its launcher: carries out what election.h decides.
 *
 * The launcher's order "charter" says how to start a successor. A keeper without a charter only
 * waits for a silent launcher, and ends with its connection. */
#include <fcntl.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "host/keeper/keeper.h"
#include "host/keeper/succession.h"
#include "store/rundir/lease.h"

/* The lease is renewed for a successor that starts, for at most this long. */
static const double successor_start_s = 60;
static const double prompt_access_s = 0.02, access_look_s = 0.0005;

void orphan_take_charter(struct keeper *keeper, const json_t *order)
{
    struct orphan *orphan = &keeper->orphan;
    json_decref(orphan->charter);
    orphan->charter = json_deep_copy(order);
    orphan->election.rank = (uint32_t)json_integer_value(json_object_get(order, "rank"));
    orphan->election.is_launcher_listed = json_is_true(json_object_get(order, "listed"));
    orphan->election.has_led = orphan->errand == ELECTION_SAVE;
}

/* Opens the job's file that the charter names, or else the task's log. */
static int open_output(const struct keeper *keeper, const char *key)
{
    char log[sizeof keeper->run_directory + sizeof LAUNCHER_LOG];
    char *path = channel_decode(json_object_get(keeper->orphan.charter, key), NULL);
    int fd = path ? open(path, O_WRONLY | O_APPEND | O_CLOEXEC) : -1;
    free(path);
    snprintf(log, sizeof log, "%s/" LAUNCHER_LOG, keeper->run_directory);
    return fd >= 0 ? fd : open(log, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0644);
}

static void start_successor(struct keeper *keeper)
{
    struct orphan *orphan = &keeper->orphan;
    struct error error = {.text = "out of memory"};
    char text[96];
    snprintf(text, sizeof text, "%" PRId64 " %" PRId64 " %d", orphan->won.lineage, orphan->won.term,
             (int)orphan->errand);
    bool is_set = setenv(SUCCESSOR_VARIABLE, text, 1) == 0;
    struct texts arguments = texts_decode(json_object_get(orphan->charter, "arguments"));
    struct texts environment =
        orders_merge_environment(json_object_get(orphan->charter, "environment"));
    unsetenv(SUCCESSOR_VARIABLE);
    struct child_plan plan = {.arguments = arguments.at,
                              .environment = environment.at,
                              .input = CHILD_NULL,
                              .output = open_output(keeper, "output"),
                              .error_output = open_output(keeper, "error_output"),
                              .own_session = true,
                              .outlives_parent = true};
    if (is_set && texts_are_whole(&arguments) && !environment.lacks_memory &&
        child_launch(&orphan->successor, &plan, &error) == ONWARD_OK)
        child_spare(orphan->successor.pid);
    else
        dprintf(plan.error_output, "onward: no launcher could take over: %s\n", error.text);
    wire_close(&plan.output);
    wire_close(&plan.error_output);
    texts_clear(&arguments);
    texts_clear(&environment);
}

static void access_lease(void *context)
{
    struct keeper *keeper = context;
    struct lease_access *access = &keeper->orphan.access;
    if (access->takes) {
        access->has_succeeded = lease_take(keeper->run_directory, &access->lease);
        return;
    }
    lease_show_orphan(keeper->run_directory, keeper->adoption.address);
    access->has_succeeded = lease_read(keeper->run_directory, &access->lease);
    if (access->has_succeeded && access->renews && access->lease.state == LEASE_STARTING &&
        access->lease.term == keeper->orphan.won.term)
        lease_renew(keeper->run_directory,
                    &keeper->orphan.won); /* Otherwise another orphan leads. */
}

/* Lustre and GPFS hold an access to a dead host's files for a minute or two, until they have
 * evicted that host. A keeper that blocked meanwhile would miss its adoption, and be killed as
 * stuck together with its programs. Without a thread the access is left to the next look. */
static void begin_access(struct keeper *keeper, struct lease_access wanted)
{
    struct lease_access *access = &keeper->orphan.access;
    double deadline_s = clock_now_s() + prompt_access_s;
    *access = wanted;
    access->is_running =
        background_begin(&access->task, BACKGROUND_NORMAL, access_lease, keeper, NULL) == ONWARD_OK;
    while (access->is_running && !background_is_done(&access->task) && clock_now_s() < deadline_s)
        sleep_s(access_look_s);
}

static bool may_successor_be_starting(struct orphan *orphan)
{
    return orphan->election.watch.in_state_s < successor_start_s && orphan->successor.pid > 0 &&
           !child_await(&orphan->successor, 0);
}

/* A launcher that was stopped by Ctrl-Z is silent too, but its mpirun goes on. A daemon that has
 * lost mpirun ends within --detect, by TCP keepalive. */
static bool weigh_lease(struct keeper *keeper, const struct lease *lease)
{
    struct orphan *orphan = &keeper->orphan;
    struct election *election = &orphan->election;
    election->holds_state = keeper->programs && programs_count(keeper->programs).ready > 0;
    enum election_verdict verdict = election_step(election, lease, orphan->passed_s);
    if (lease && verdict >= ELECTION_LEAD)
        begin_access(keeper,
                     (struct lease_access){.takes = true,
                                           .errand = verdict,
                                           .lease = {.term = lease->term + 1,
                                                     .lineage = election->lineage,
                                                     .state = LEASE_STARTING,
                                                     .only_saves = verdict == ELECTION_SAVE}});
    return verdict == ELECTION_EXPIRED
               ? !keeper->channel.is_closed && leftovers_have_daemon(&keeper->task)
               : verdict != ELECTION_GIVE_UP;
}

/* A term that was won needs its launcher, even if the former one has called meanwhile. */
static bool end_accesses(struct keeper *keeper)
{
    struct orphan *orphan = &keeper->orphan;
    struct lease_access *access = &orphan->access;
    bool goes_on = true;
    while (access->is_running && background_is_done(&access->task)) {
        background_end(&access->task);
        access->is_running = false;
        if (access->takes && access->has_succeeded) {
            orphan->won = access->lease;
            orphan->errand = access->errand;
            orphan->election.has_led = true;
            start_successor(keeper);
        } else if (!access->takes && orphan->misses_launcher) {
            goes_on = weigh_lease(keeper, access->has_succeeded ? &access->lease : NULL);
        }
    }
    return goes_on;
}

/* A long turn counts as a second at most: a batch system may have suspended the whole job. */
bool orphan_turn(struct keeper *keeper, bool has_heard)
{
    struct orphan *orphan = &keeper->orphan;
    double now_s = clock_now_s(), passed_s = now_s - orphan->looked_s;
    bool is_closed = keeper->channel.is_closed;
    orphan->silent_s =
        has_heard || keeper->is_local ? 0 : orphan->silent_s + fmin(1, now_s - orphan->turned_s);
    orphan->turned_s = now_s;
    if (is_closed && !orphan->charter)
        return false;
    if (is_closed && !orphan->was_closed)
        orders_end_mpirun(keeper);
    orphan->was_closed = is_closed;
    if (!orphan->misses_launcher) {
        orphan->election.was_hung_up = is_closed;
        orphan->election.watch = (struct election_watch){.outage_s = 0};
    }
    orphan->misses_launcher = is_closed || orphan->silent_s > keeper->detect_s;
    if (!orphan->misses_launcher || orphan->access.is_running ||
        passed_s < election_look_s(&orphan->election))
        return end_accesses(keeper);
    orphan->looked_s = now_s;
    orphan->passed_s = passed_s;
    if (!orphan->charter)
        return weigh_lease(keeper,
                           &(struct lease){.renewals = orphan->election.watch.seen.renewals + 1,
                                           .state = LEASE_LEADING});
    begin_access(keeper, (struct lease_access){.renews = may_successor_be_starting(orphan)});
    return end_accesses(keeper);
}

/* A batch system ends the successor with the keeper's job step, so the keeper stays as long. */
void orphan_close(struct keeper *keeper)
{
    json_decref(keeper->orphan.charter);
    wire_close(&keeper->adoption.session);
    close(STDOUT_FILENO);
    if (keeper->orphan.successor.pid > 0)
        child_await(&keeper->orphan.successor, INFINITY);
}
