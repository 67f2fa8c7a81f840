/* leadership.c - see leadership.h.
 *
 * A process of its own renews the lease. It goes on while Ctrl-Z or a slow reader holds the
 * launcher up, and it sees when the launcher is killed. */
#include "launch/supervise/leadership.h"

#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/portable.h"
#include "launch/follow/event.h"
#include "launch/pool/host_changes.h"
#include "launch/slurm/end_time.h"
#include "store/rundir/lease.h"

enum { RENEWALS_PER_DETECTION = 8 };

/* When a host crashes, the renewer may see the launcher die just before it dies itself. */
static const double crash_s = 0.1;
static const double look_every_s = 1, last_renewal_s = 5;

/* A failed renewal is repeated by the next. A launcher without other hosts writes only changes. */
static void renew_until_end(const struct leadership *leadership, int socket)
{
    struct lease lease = leadership->lease;
    const char *run = rundir_path(leadership->task->settings->rundir);
    int every_ms = leadership->task->places->is_alone
                       ? -1
                       : (int)(leadership->task->settings->detect_s * 1e3 / RENEWALS_PER_DETECTION);
    socket = child_detach(socket);
    prctl(PR_SET_NAME, "onward-lease");
    portable_close_range(STDOUT_FILENO, STDERR_FILENO);
    for (lease_renew(run, &lease); lease.state < LEASE_RESIGNED; lease_renew(run, &lease)) {
        if (poll(&(struct pollfd){socket, POLLIN, 0}, 1, every_ms) <= 0 ||
            recv(socket, &lease.state, sizeof lease.state, 0) > 0)
            continue;
        sleep_s(crash_s);
        lease.state = LEASE_KILLED;
    }
    _exit(0);
}

/* Starts the renewer unless it runs. If no process can be had, the launcher renews meanwhile. */
static void keep_renewing(struct leadership *leadership)
{
    struct child *renewer = &leadership->renewer;
    if (renewer->pid > 0 && !child_await(renewer, 0))
        return;
    if (renewer->pid > 0)
        close(renewer->input);
    pid_t pid = child_fork(renewer);
    if (pid == 0)
        renew_until_end(leadership, renewer->input);
    if (pid < 0)
        lease_renew(rundir_path(leadership->task->settings->rundir), &leadership->lease);
}

/* A launcher that the user starts begins a new lineage, which ends the orphans of the last one. */
static bool begin_lineage(const char *run, struct lease *lease)
{
    if (!lease_read(run, lease))
        return false;
    *lease = (struct lease){.term = lease->term + 1, .lineage = lease->term + 1};
    return lease_take(run, lease);
}

int leadership_open(struct leadership *leadership, struct error *error)
{
    struct task *task = leadership->task;
    const struct succession *succession = &task->settings->succession;
    const char *run = rundir_path(task->settings->rundir);
    struct lease lease = succession->won;
    uint64_t number;
    if (!succession->charter)
        return ONWARD_OK;
    int code = rundir_number(task->settings->rundir, &number, error);
    if (code != ONWARD_OK)
        return code;
    if (lease.term == 0 && !begin_lineage(run, &lease)) {
        if (errno == EEXIST)
            return error_set(error, ONWARD_ERR_IN_USE,
                             "%s: another host has just taken the task over", run);
        task_say(task, "warning: %s/lease: %m; the task will not outlive this launcher", run);
        return ONWARD_OK;
    }
    lease.state = LEASE_WAITING;
    lease.only_saves = succession->errand == ELECTION_SAVE;
    leadership->lease = lease;
    snprintf(task->places->lease, sizeof task->places->lease, "%" PRId64 " %" PRId64 " %" PRIu64,
             lease.lineage, lease.term, number);
    keep_renewing(leadership);
    return ONWARD_OK;
}

static void publish(struct leadership *leadership, enum lease_state state)
{
    if (state != leadership->lease.state &&
        send(leadership->renewer.input, &state, sizeof state, MSG_DONTWAIT | MSG_NOSIGNAL) > 0)
        leadership->lease.state = state;
}

void leadership_close(struct leadership *leadership)
{
    if (leadership->task->result->has_resigned)
        leadership_store(leadership);
    json_decref(leadership->inherited);
    json_decref(leadership->stored);
    if (leadership->renewer.pid <= 0)
        return;
    publish(leadership, leadership->has_left ? LEASE_RESIGNED : LEASE_OVER);
    child_await(&leadership->renewer, last_renewal_s);
    child_close(&leadership->renewer);
}

/* A launcher of another lineage fences this one by its claim. */
bool leadership_holds(struct leadership *leadership)
{
    struct lease newest;
    if (leadership->lease.term > 0 && !leadership->task->places->is_alone &&
        lease_read(rundir_path(leadership->task->settings->rundir), &newest))
        leadership->has_left |=
            newest.term > leadership->lease.term && newest.lineage <= leadership->lease.lineage;
    return !leadership->has_left;
}

bool leadership_resign(struct leadership *leadership)
{
    if (leadership->stored)
        leadership->has_left = leadership->task->result->has_resigned = true;
    return leadership->task->result->has_resigned;
}

/* The first count only removes old signs. Each count spans several looks of every orphan. */
static void take_census(struct leadership *leadership)
{
    if (clock_now_s() < leadership->census_s)
        return;
    uint32_t count = lease_count_orphans(rundir_path(leadership->task->settings->rundir));
    if (leadership->census_s > 0)
        task_tell(leadership->task,
                  (struct supervisor_event){.type = SUPERVISOR_ORPHANS, .count = count});
    leadership->census_s =
        clock_now_s() + fmax(look_every_s, leadership->task->settings->detect_s / 3);
}

void leadership_look(struct leadership *leadership)
{
    const struct census *census = &leadership->task->supervisor.next.census;
    if (leadership->lease.term == 0)
        return;
    if (census->is_wanted)
        take_census(leadership);
    else
        leadership->census_s = 0;
    if (census->is_outnumbered && !leadership->has_told_split)
        task_say(leadership->task,
                 "warning: %u hosts are alive but out of reach: waiting for the network, or "
                 "for one of them to take over",
                 census->orphans);
    leadership->has_told_split = census->is_outnumbered;
    publish(leadership, census->is_outnumbered                                 ? LEASE_OUTNUMBERED
                        : supervisor_is_running(&leadership->task->supervisor) ? LEASE_LEADING
                                                                               : LEASE_WAITING);
    if (clock_now_s() < leadership->look_s)
        return;
    leadership->look_s = clock_now_s() + look_every_s;
    if (leadership_holds(leadership))
        leadership_store(leadership);
    keep_renewing(leadership);
}

void leadership_send_charters(struct leadership *leadership)
{
    struct task *task = leadership->task;
    bool is_listed = false;
    int rank = 0;
    if (!leadership->stored)
        return;
    for (uint32_t i = 0; i < task->places->count; i++)
        is_listed |= task->places->list[i].is_local;
    for (uint32_t i = 0; i < task->places->count; i++) {
        struct link *link = task->keepers.links[i];
        if (!link || !supervisor_host_answers(&task->supervisor.hosts[i]))
            continue;
        if (!link->has_charter) {
            json_t *order =
                json_pack("{s:s, s:i, s:b}", "order", "charter", "rank", rank, "listed", is_listed);
            json_object_update(order, task->settings->succession.charter);
            link_send(link, order);
        }
        link->has_charter = true;
        rank += !task->places->list[i].is_local;
    }
}

/* ---- what a successor inherits ---- */

static const char file_name[] = "lease/supervisor.json";

/* Keepers ignore the relays of an older start, and the newest starts may not have been stored. */
enum { UNSTORED_STARTS = 100 };

static json_t *describe(const struct leadership *leadership)
{
    struct task *task = leadership->task;
    char own[HOSTS_NAME_BYTES] = "";
    const struct supervisor *supervisor = &task->supervisor;
    json_t *hosts = json_array();
    gethostname(own, sizeof own - 1);
    for (uint32_t i = 0; i < task->places->count; i++) {
        const struct place *place = &task->places->list[i];
        const struct supervised_host *host = &supervisor->hosts[i];
        bool is_gone = place->is_offered || (host->standing == STANDING_LEAVING &&
                                             host->state == HOST_RELEASED && !place->job[0]);
        json_array_append_new(
            hosts, json_pack("{s:s, s:i, s:i, s:i, s:s, s:b, s:b, s:i}", "name", place->host.name,
                             "slots", (int)place->host.slots, "share", (int)host->share, "standing",
                             (int)(is_gone ? STANDING_RETIRED : host->standing), "job",
                             place->is_offered ? "" : place->job, "local", place->is_local,
                             "shunned", place->is_shunned, "job_gpus", (int)place->job_gpus));
    }
    return json_pack(
        "{s:s, s:o, s:o*, s:i, s:I, s:i, s:i, s:i, s:b, s:b}", "launcher", own, "hosts", hosts,
        "host_file", json_string(leadership->host_file), "members", (int)supervisor->wanted,
        "starts", (json_int_t)task->starts.count, "used_restarts", supervisor->budget.used,
        "restarts", task->result->restarts, "hosts_lost", (int)task->result->hosts_lost, "stops",
        supervisor->stop.is_asked, "outnumbered", supervisor->next.census.is_outnumbered);
}

void leadership_store(struct leadership *leadership)
{
    char path[PATH_MAX];
    struct fence fence = rundir_fence(leadership->task->settings->rundir);
    json_t *now = leadership->lease.term > 0 ? describe(leadership) : NULL;
    char *text = now && !json_equal(now, leadership->stored) ? json_dumps(now, JSON_COMPACT) : NULL;
    if (text &&
        file_join(path, sizeof path, rundir_path(leadership->task->settings->rundir), file_name,
                  NULL) == ONWARD_OK &&
        file_replace_unsynced(path, text, strlen(text), &fence, NULL) == ONWARD_OK) {
        json_decref(leadership->stored);
        leadership->stored = json_incref(now);
    }
    json_decref(now);
    free(text);
}

static void stop(struct task *task)
{
    task->result->was_asked_to_stop = true;
    task_tell(task, (struct supervisor_event){.type = SUPERVISOR_STOP, .flag = true});
}

void leadership_see_host(struct leadership *leadership, uint32_t host, bool answers)
{
    if (leadership->suspect != host + 1)
        return;
    leadership->suspect = 0;
    if (!answers)
        return;
    leadership->task->result->follows_kill = true;
    task_warn(leadership->task, "the launcher was killed, since its host is alive: the task stops");
    stop(leadership->task);
}

/* The name goes to the agent, so it is checked like one that the user typed. */
static struct place *find_or_add(struct task *task, const json_t *entry)
{
    struct hosts parsed = {.list = NULL};
    struct place *place = NULL;
    if (hosts_parse_list(event_text(entry, "name"), file_name, &parsed, NULL) != ONWARD_OK)
        return NULL;
    place = places_find(task->places, parsed.list->name);
    if (!place && places_add(task->places, parsed.list, NULL) == ONWARD_OK)
        place = &task->places->list[task->places->count - 1];
    hosts_clear(&parsed);
    return place;
}

static bool take_host(struct leadership *leadership, const json_t *entry, bool has_moved)
{
    struct task *task = leadership->task;
    const struct batch_system *batch = batch_now();
    int64_t slots = event_number(entry, "slots"), share = event_number(entry, "share");
    int64_t standing = event_number(entry, "standing");
    bool has_led = json_is_true(json_object_get(entry, "local"));
    struct place *place = find_or_add(task, entry);
    if (!place || slots < 0 || slots > INT32_MAX || share < 0 || share > INT32_MAX ||
        standing < 0 || standing > STANDING_LEAVING)
        return false;
    uint32_t host = task_host_index(task, place);
    if (has_led && has_moved && place->is_local) { /* "localhost" meant the lost launcher's host. */
        standing = STANDING_RETIRED;
        place->is_local = false;
    }
    if (has_led && task->settings->succession.errand == ELECTION_LEAD_IF_CRASHED)
        leadership->suspect = host + 1;
    place->host.slots = place->listed_slots = (uint32_t)slots;
    place->is_shunned = json_is_true(json_object_get(entry, "shunned"));
    places_refuse(place, "it ", "does not answer");
    task_tell(task, (struct supervisor_event){.type = SUPERVISOR_HOST_LISTED,
                                              .host = host,
                                              .count = (uint32_t)slots,
                                              .flag = place->is_local});
    host_changes_set_standing(task, place, (enum host_standing)standing);
    bool is_doubtful =
        share == 0 || (has_led && task->settings->succession.errand != ELECTION_SAVE);
    task_tell(task, (struct supervisor_event){.type = SUPERVISOR_HOST_INHERITED,
                                              .host = host,
                                              .count = (uint32_t)share,
                                              .flag = is_doubtful});
    snprintf(place->job, sizeof place->job, "%s", event_text(entry, "job"));
    place->job_gpus = (uint32_t)event_number(entry, "job_gpus");
    return !place->job[0] || (batch && batch->lending &&
                              batch->lending->add(&(struct hosts){&place->host, 1}, place->job,
                                                  place->job_gpus, NULL) == ONWARD_OK);
}

static void take_counts(struct task *task, const json_t *root)
{
    struct run_status status;
    task->starts.count = (uint32_t)event_number(root, "starts") + UNSTORED_STARTS;
    task->result->restarts = (int)event_number(root, "restarts");
    task->result->hosts_lost = (uint32_t)event_number(root, "hosts_lost");
    host_changes_scale(task, (uint32_t)event_number(root, "members") -
                                 task->settings->allotment->spare_count);
    task_tell(task,
              (struct supervisor_event){.type = SUPERVISOR_INHERIT,
                                        .count = (uint32_t)event_number(root, "used_restarts")});
    if (json_is_true(json_object_get(root, "outnumbered")))
        task_tell_type(task, SUPERVISOR_SPLIT);
    if (rundir_read_status(task->settings->rundir, &status, NULL) != ONWARD_OK)
        return;
    task->starts.best_step = task->starts.last_step = status.step;
    task->starts.best_checkpoint = status.checkpoint_step;
    end_time_parse(status.time, 0, &task->watch.stepped_at_s); /* Otherwise no pause is reported. */
}

int leadership_inherit(struct leadership *leadership, char *cause, size_t cause_bytes,
                       struct error *error)
{
    struct task *task = leadership->task;
    char path[PATH_MAX], own[HOSTS_NAME_BYTES] = "";
    const struct succession *succession = &task->settings->succession;
    if (succession->won.term == 0)
        return ONWARD_OK;
    int code = file_join(path, sizeof path, rundir_path(task->settings->rundir), file_name, error);
    if (code != ONWARD_OK)
        return code;
    const json_t *root = leadership->inherited = json_load_file(path, 0, NULL);
    const json_t *hosts = json_object_get(root, "hosts");
    const char *former = event_text(root, "launcher");
    bool is_valid = json_array_size(hosts) > 0 && event_number(root, "members") > 0;
    gethostname(own, sizeof own - 1);
    for (size_t i = 0; is_valid && i < json_array_size(hosts); i++)
        is_valid = take_host(leadership, json_array_get(hosts, i), strcmp(own, former) != 0);
    if (!is_valid)
        return error_set(error, ONWARD_ERR_CORRUPT,
                         "%s: expected the hosts and members of the launcher before", path);
    take_counts(task, root);
    leadership->host_file = json_string_value(json_object_get(root, "host_file"));
    snprintf(cause, cause_bytes, "host %.80s took over from the %slauncher on %.80s", own,
             succession->errand == ELECTION_SAVE ? "killed " : "", former);
    task->result->follows_kill = succession->errand == ELECTION_SAVE;
    if (task->result->follows_kill || json_is_true(json_object_get(root, "stops")))
        stop(task);
    return ONWARD_OK;
}
