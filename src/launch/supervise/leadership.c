/* leadership.c - see leadership.h.
 *
 * A process of its own renews the lease. It goes on while Ctrl-Z or a slow reader holds the
 * launcher up, and it sees when the launcher is killed. */
#include "launch/supervise/leadership.h"

#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/portable.h"
#include "launch/supervise/inheritance.h"
#include "launch/supervise/supervision.h"
#include "store/rundir/lease.h"

enum { RENEWALS_PER_DETECTION = 8 };

/* When a host crashes, the renewer may see the launcher die just before it dies itself. */
static const double crash_s = 0.1;
static const double look_every_s = 1, last_renewal_s = 5;

/* A failed renewal is repeated by the next. A launcher without other hosts writes only changes. */
static void renew_until_end(const struct supervision *s, int socket)
{
    struct lease lease = s->leadership.lease;
    const char *run = rundir_path(s->settings->rundir);
    int every_ms =
        s->places->is_alone ? -1 : (int)(s->settings->detect_s * 1e3 / RENEWALS_PER_DETECTION);
    setsid();
    prctl(PR_SET_NAME, "onward-lease");
    dup2(socket, STDIN_FILENO);
    portable_close_range(STDOUT_FILENO, ~0u);
    for (lease_renew(run, &lease); lease.state < LEASE_RESIGNED; lease_renew(run, &lease)) {
        if (poll(&(struct pollfd){STDIN_FILENO, POLLIN, 0}, 1, every_ms) <= 0 ||
            recv(STDIN_FILENO, &lease.state, sizeof lease.state, 0) > 0)
            continue;
        sleep_s(crash_s);
        lease.state = LEASE_KILLED;
    }
    _exit(0);
}

/* Starts the renewer unless it runs. If no process can be had, the launcher renews meanwhile. */
static void keep_renewing(struct supervision *s)
{
    struct child *renewer = &s->leadership.renewer;
    int socket;
    if (renewer->pid > 0 && !child_await(renewer, 0))
        return;
    if (renewer->pid > 0)
        close(renewer->input);
    pid_t pid = child_fork(&socket);
    if (pid == 0)
        renew_until_end(s, socket);
    *renewer = (struct child){
        .pid = pid, .input = pid > 0 ? socket : -1, .output = -1, .error_output = -1};
    if (pid > 0)
        child_spare(pid);
    else
        lease_renew(rundir_path(s->settings->rundir), &s->leadership.lease);
}

/* A launcher that the user starts begins a new lineage, which ends the orphans of the last one. */
static bool begin_lineage(const char *run, struct lease *lease)
{
    if (!lease_read(run, lease))
        return false;
    *lease = (struct lease){.term = lease->term + 1, .lineage = lease->term + 1};
    return lease_take(run, lease);
}

int leadership_open(struct supervision *s, struct error *error)
{
    const struct succession *succession = &s->settings->succession;
    const char *run = rundir_path(s->settings->rundir);
    struct lease lease = succession->won;
    uint64_t number;
    if (!succession->charter)
        return ONWARD_OK;
    int code = rundir_number(s->settings->rundir, &number, error);
    if (code != ONWARD_OK)
        return code;
    if (lease.term == 0 && !begin_lineage(run, &lease)) {
        if (errno == EEXIST)
            return error_set(error, ONWARD_ERR_IN_USE,
                             "%s: another host has just taken the task over", run);
        supervise_say(s, "warning: %s/lease: %m; the task will not outlive this launcher", run);
        return ONWARD_OK;
    }
    lease.state = LEASE_WAITING;
    lease.only_saves = succession->errand == ELECTION_SAVE;
    s->leadership.lease = lease;
    snprintf(s->places->lease, sizeof s->places->lease, "%" PRId64 " %" PRId64 " %" PRIu64,
             lease.lineage, lease.term, number);
    keep_renewing(s);
    return ONWARD_OK;
}

static void publish(struct leadership *leadership, enum lease_state state)
{
    if (state != leadership->lease.state &&
        send(leadership->renewer.input, &state, sizeof state, MSG_DONTWAIT | MSG_NOSIGNAL) > 0)
        leadership->lease.state = state;
}

void leadership_close(struct supervision *s)
{
    struct leadership *leadership = &s->leadership;
    if (s->result->has_resigned)
        inheritance_store(s);
    json_decref(leadership->inherited);
    json_decref(leadership->stored);
    if (leadership->renewer.pid <= 0)
        return;
    publish(leadership, leadership->has_left ? LEASE_RESIGNED : LEASE_OVER);
    child_await(&leadership->renewer, last_renewal_s);
    child_close(&leadership->renewer);
}

/* A launcher of another lineage fences this one by its claim. */
bool leadership_holds(struct supervision *s)
{
    struct leadership *leadership = &s->leadership;
    struct lease newest;
    if (leadership->lease.term > 0 && !s->places->is_alone &&
        lease_read(rundir_path(s->settings->rundir), &newest))
        leadership->has_left |=
            newest.term > leadership->lease.term && newest.lineage <= leadership->lease.lineage;
    return !leadership->has_left;
}

bool leadership_resign(struct supervision *s)
{
    if (s->leadership.stored)
        s->leadership.has_left = s->result->has_resigned = true;
    return s->result->has_resigned;
}

/* The first count only removes old signs. Each count spans several looks of every orphan. */
static void take_census(struct supervision *s)
{
    struct leadership *leadership = &s->leadership;
    if (clock_now_s() < leadership->census_s)
        return;
    uint32_t count = lease_count_orphans(rundir_path(s->settings->rundir));
    if (leadership->census_s > 0)
        supervise_tell(s, (struct supervisor_event){.type = SUPERVISOR_ORPHANS, .count = count});
    leadership->census_s = clock_now_s() + fmax(look_every_s, s->settings->detect_s / 3);
}

void leadership_look(struct supervision *s)
{
    struct leadership *leadership = &s->leadership;
    const struct census *census = &s->supervisor.next.census;
    if (leadership->lease.term == 0)
        return;
    if (census->is_wanted)
        take_census(s);
    else
        leadership->census_s = 0;
    if (census->is_outnumbered && !leadership->has_told_split)
        supervise_say(s,
                      "warning: %u hosts are alive but out of reach: waiting for the network, or "
                      "for one of them to take over",
                      census->orphans);
    leadership->has_told_split = census->is_outnumbered;
    publish(leadership, census->is_outnumbered                  ? LEASE_OUTNUMBERED
                        : supervisor_is_running(&s->supervisor) ? LEASE_LEADING
                                                                : LEASE_WAITING);
    if (clock_now_s() < leadership->look_s)
        return;
    leadership->look_s = clock_now_s() + look_every_s;
    if (leadership_holds(s))
        inheritance_store(s);
    keep_renewing(s);
}

void leadership_send_charters(struct supervision *s)
{
    bool is_listed = false;
    int rank = 0;
    if (!s->leadership.stored)
        return;
    for (uint32_t i = 0; i < s->places->count; i++)
        is_listed |= s->places->list[i].is_local;
    for (uint32_t i = 0; i < s->places->count; i++) {
        struct link *link = s->keepers.links[i];
        if (!link || !supervisor_host_answers(&s->supervisor.hosts[i]))
            continue;
        if (!link->has_charter) {
            json_t *order =
                json_pack("{s:s, s:i, s:b}", "order", "charter", "rank", rank, "listed", is_listed);
            json_object_update(order, s->settings->succession.charter);
            link_send(link, order);
        }
        link->has_charter = true;
        rank += !s->places->list[i].is_local;
    }
}
