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
    char **arguments = orders_decode_words(json_object_get(orphan->charter, "arguments"));
    char **environment = orders_merge_environment(json_object_get(orphan->charter, "environment"));
    unsetenv(SUCCESSOR_VARIABLE);
    struct child_plan plan = {.arguments = arguments,
                              .environment = environment,
                              .input = CHILD_NULL,
                              .output = open_output(keeper, "output"),
                              .error_output = open_output(keeper, "error_output"),
                              .own_session = true,
                              .outlives_parent = true};
    if (is_set && arguments && arguments[0] && environment &&
        child_launch(&orphan->successor, &plan, &error) == ONWARD_OK)
        child_spare(orphan->successor.pid);
    else
        dprintf(plan.error_output, "onward: no launcher could take over: %s\n", error.text);
    wire_close(&plan.output);
    wire_close(&plan.error_output);
    orders_free_words(arguments);
    orders_free_words(environment);
}

static void run_for_term(struct keeper *keeper, int64_t term, enum election_verdict errand)
{
    struct orphan *orphan = &keeper->orphan;
    struct lease next = {.term = term,
                         .lineage = orphan->election.lineage,
                         .state = LEASE_STARTING,
                         .only_saves = errand == ELECTION_SAVE};
    if (!lease_take(keeper->run_directory, &next))
        return;
    orphan->won = next;
    orphan->errand = errand;
    orphan->election.has_led = true;
    start_successor(keeper);
}

static bool is_successor_starting(struct orphan *orphan, const struct lease *lease)
{
    return lease->term == orphan->won.term && lease->state == LEASE_STARTING &&
           orphan->election.watch.in_state_s < successor_start_s && orphan->successor.pid > 0 &&
           !child_await(&orphan->successor, 0);
}

/* A launcher that was stopped by Ctrl-Z is silent too, but its mpirun goes on. A daemon that has
 * lost mpirun ends within --detect, by TCP keepalive. */
static bool look_at_lease(struct keeper *keeper, double passed_s)
{
    struct orphan *orphan = &keeper->orphan;
    struct election *election = &orphan->election;
    struct lease lease = {.renewals = election->watch.seen.renewals + 1, .state = LEASE_LEADING};
    if (orphan->charter)
        lease_show_orphan(keeper->run_directory, keeper->adoption.address);
    bool is_read = !orphan->charter || lease_read(keeper->run_directory, &lease);
    if (is_read && is_successor_starting(orphan, &lease))
        lease_renew(keeper->run_directory, &orphan->won); /* Otherwise another orphan leads. */
    election->holds_state = keeper->programs && programs_count(keeper->programs).ready > 0;
    enum election_verdict verdict = election_step(election, is_read ? &lease : NULL, passed_s);
    if (verdict >= ELECTION_LEAD)
        run_for_term(keeper, lease.term + 1, verdict);
    return verdict == ELECTION_EXPIRED
               ? !keeper->channel.is_closed && leftovers_have_daemon(&keeper->task)
               : verdict != ELECTION_GIVE_UP;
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
    if (!orphan->misses_launcher || passed_s < election_look_s(&orphan->election))
        return true;
    orphan->looked_s = now_s;
    return look_at_lease(keeper, passed_s);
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
