/* inheritance.c - see inheritance.h. */
#include "launch/supervise/inheritance.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "launch/follow/event.h"
#include "launch/slurm/end_time.h"
#include "launch/supervise/host_changes.h"
#include "launch/supervise/supervision.h"

static const char file_name[] = "lease/supervisor.json";

/* Keepers ignore the relays of an older start, and the newest starts may not have been stored. */
enum { UNSTORED_STARTS = 100 };

static json_t *describe(const struct supervision *s)
{
    char own[HOSTS_NAME_BYTES] = "";
    const struct supervisor *supervisor = &s->supervisor;
    json_t *hosts = json_array();
    gethostname(own, sizeof own - 1);
    for (uint32_t i = 0; i < s->places->count; i++) {
        const struct place *place = &s->places->list[i];
        const struct supervised_host *host = &supervisor->hosts[i];
        bool is_gone = place->is_offered || (host->standing == STANDING_LEAVING &&
                                             host->state == HOST_RELEASED && !place->job[0]);
        json_array_append_new(hosts, json_pack("{s:s, s:i, s:i, s:i, s:s, s:b, s:b}", "name",
                                               place->host.name, "slots", (int)place->host.slots,
                                               "share", (int)host->share, "standing",
                                               (int)(is_gone ? STANDING_RETIRED : host->standing),
                                               "job", place->is_offered ? "" : place->job, "local",
                                               place->is_local, "shunned", place->is_shunned));
    }
    return json_pack("{s:s, s:o, s:o*, s:i, s:I, s:i, s:i, s:i, s:b, s:b}", "launcher", own,
                     "hosts", hosts, "host_file", json_string(s->host_watch.path), "members",
                     (int)supervisor->wanted, "starts", (json_int_t)s->starts.count,
                     "used_restarts", supervisor->budget.used, "restarts", s->result->restarts,
                     "hosts_lost", (int)s->result->hosts_lost, "stops", supervisor->stop.is_asked,
                     "outnumbered", supervisor->next.census.is_outnumbered);
}

void inheritance_store(struct supervision *s)
{
    char path[PATH_MAX];
    struct fence fence = rundir_fence(s->settings->rundir);
    json_t *now = s->leadership.lease.term > 0 ? describe(s) : NULL;
    char *text =
        now && !json_equal(now, s->leadership.stored) ? json_dumps(now, JSON_COMPACT) : NULL;
    if (text &&
        file_join(path, sizeof path, rundir_path(s->settings->rundir), file_name, NULL) ==
            ONWARD_OK &&
        file_replace_unsynced(path, text, strlen(text), &fence, NULL) == ONWARD_OK) {
        json_decref(s->leadership.stored);
        s->leadership.stored = json_incref(now);
    }
    json_decref(now);
    free(text);
}

static void stop(struct supervision *s)
{
    s->result->was_asked_to_stop = true;
    supervise_tell(s, (struct supervisor_event){.type = SUPERVISOR_STOP, .flag = true});
}

void inheritance_see_host(struct supervision *s, uint32_t host, bool answers)
{
    if (s->leadership.suspect != host + 1)
        return;
    s->leadership.suspect = 0;
    if (!answers)
        return;
    s->result->follows_kill = true;
    supervise_warn(s, "the launcher was killed, since its host is alive: the task stops");
    stop(s);
}

/* The name goes to the agent, so it is checked like one that the user typed. */
static struct place *find_or_add(struct supervision *s, const json_t *entry)
{
    struct hosts parsed = {.list = NULL};
    struct place *place = NULL;
    if (hosts_parse_list(event_text(entry, "name"), file_name, &parsed, NULL) != ONWARD_OK)
        return NULL;
    place = places_find(s->places, parsed.list->name);
    if (!place && places_add(s->places, parsed.list, NULL) == ONWARD_OK)
        place = &s->places->list[s->places->count - 1];
    hosts_clear(&parsed);
    return place;
}

static bool take_host(struct supervision *s, const json_t *entry, bool has_moved)
{
    const struct batch_system *batch = batch_now();
    int64_t slots = event_number(entry, "slots"), share = event_number(entry, "share");
    int64_t standing = event_number(entry, "standing");
    bool has_led = json_is_true(json_object_get(entry, "local"));
    struct place *place = find_or_add(s, entry);
    if (!place || slots < 0 || slots > INT32_MAX || share < 0 || share > INT32_MAX ||
        standing < 0 || standing > STANDING_LEAVING)
        return false;
    uint32_t host = supervise_index(s, place);
    if (has_led && has_moved && place->is_local) { /* "localhost" meant the lost launcher's host. */
        standing = STANDING_RETIRED;
        place->is_local = false;
    }
    if (has_led && s->settings->succession.errand == ELECTION_LEAD_IF_CRASHED)
        s->leadership.suspect = host + 1;
    place->host.slots = place->listed_slots = (uint32_t)slots;
    place->is_shunned = json_is_true(json_object_get(entry, "shunned"));
    places_refuse(place, "does not answer");
    supervise_tell(s, (struct supervisor_event){.type = SUPERVISOR_HOST_LISTED,
                                                .host = host,
                                                .count = (uint32_t)slots,
                                                .flag = place->is_local});
    host_changes_set_standing(s, place, (enum host_standing)standing);
    bool is_doubtful = share == 0 || (has_led && s->settings->succession.errand != ELECTION_SAVE);
    supervise_tell(s, (struct supervisor_event){.type = SUPERVISOR_HOST_INHERITED,
                                                .host = host,
                                                .count = (uint32_t)share,
                                                .flag = is_doubtful});
    snprintf(place->job, sizeof place->job, "%s", event_text(entry, "job"));
    return !place->job[0] ||
           (batch && batch->lending &&
            batch->lending->add(&(struct hosts){&place->host, 1}, place->job, NULL) == ONWARD_OK);
}

static void take_counts(struct supervision *s, const json_t *root)
{
    struct run_status status;
    s->starts.count = (uint32_t)event_number(root, "starts") + UNSTORED_STARTS;
    s->result->restarts = (int)event_number(root, "restarts");
    s->result->hosts_lost = (uint32_t)event_number(root, "hosts_lost");
    host_changes_scale(s, (uint32_t)event_number(root, "members") -
                              s->settings->allotment->spare_count);
    supervise_tell(
        s, (struct supervisor_event){.type = SUPERVISOR_INHERIT,
                                     .count = (uint32_t)event_number(root, "used_restarts")});
    if (json_is_true(json_object_get(root, "outnumbered")))
        supervise_tell_type(s, SUPERVISOR_SPLIT);
    if (rundir_read_status(s->settings->rundir, &status, NULL) != ONWARD_OK)
        return;
    s->starts.best_step = s->starts.last_step = status.step;
    s->starts.best_checkpoint = status.checkpoint_step;
    end_time_parse(status.time, 0, &s->watch.stepped_at_s); /* Otherwise no pause is reported. */
}

int inheritance_take(struct supervision *s, struct error *error)
{
    char path[PATH_MAX], own[HOSTS_NAME_BYTES] = "";
    const struct succession *succession = &s->settings->succession;
    if (succession->won.term == 0)
        return ONWARD_OK;
    int code = file_join(path, sizeof path, rundir_path(s->settings->rundir), file_name, error);
    if (code != ONWARD_OK)
        return code;
    const json_t *root = s->leadership.inherited = json_load_file(path, 0, NULL);
    const json_t *hosts = json_object_get(root, "hosts");
    const char *former = event_text(root, "launcher");
    bool is_valid = json_array_size(hosts) > 0 && event_number(root, "members") > 0;
    gethostname(own, sizeof own - 1);
    for (size_t i = 0; is_valid && i < json_array_size(hosts); i++)
        is_valid = take_host(s, json_array_get(hosts, i), strcmp(own, former) != 0);
    if (!is_valid)
        return error_set(error, ONWARD_ERR_CORRUPT,
                         "%s: expected the hosts and members of the launcher before", path);
    take_counts(s, root);
    s->host_watch.path = json_string_value(json_object_get(root, "host_file"));
    snprintf(s->cause.text, sizeof s->cause.text,
             "host %.80s took over from the %slauncher on %.80s", own,
             succession->errand == ELECTION_SAVE ? "killed " : "", former);
    s->result->follows_kill = succession->errand == ELECTION_SAVE;
    if (s->result->follows_kill || json_is_true(json_object_get(root, "stops")))
        stop(s);
    return ONWARD_OK;
}
