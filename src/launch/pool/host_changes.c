/* host_changes.c - applies edits of the host file and operators' requests to the list of hosts.
 *
 * A removed host is drained, and then retired. The task refuses a drain that would leave fewer
 * workers than --min. The launcher then repeats the request at each new lineup, and a restart omits
 * the host if enough others exist. */
#include "launch/pool/host_changes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/message.h"
#include "base/say.h"
#include "store/rundir/rundir_request.h"

enum { SLOTS_BYTES = 16 }; /* room for a slot count, its separators and the final NUL */

static const char of_file[] = "--hostfile", for_file[] = "onward, because the host file changed";

/* Sends NAME:SLOTS,... to the controller's table of hosts. The field `by` distinguishes this
 * request from an operator's. */
static void put_hosts(struct task *task, const char *hosts)
{
    struct run_request request = {.request = "hosts"};
    snprintf(request.by, sizeof request.by, "%s", of_file);
    snprintf(request.hosts, sizeof request.hosts, "%s", hosts);
    task_put_request(task, &request);
}

static enum host_standing standing_of(const struct task *task, const struct place *place)
{
    return task_host(task, place)->standing;
}

static bool is_listed(const struct task *task, const struct place *place)
{
    enum host_standing standing = standing_of(task, place);
    return standing != STANDING_UNLISTED && standing != STANDING_RETIRED && !place->job[0];
}

static bool is_used(const struct task *task, const struct place *place)
{
    return task_host(task, place)->state == HOST_WORKING;
}

void host_changes_set_standing(struct task *task, const struct place *place,
                               enum host_standing standing)
{
    task_tell(task, (struct supervisor_event){.type = SUPERVISOR_HOST_STANDING,
                                              .host = task_host_index(task, place),
                                              .standing = standing,
                                              .flag = place->is_shunned});
}

void host_changes_set_slots(struct task *task, struct place *place, uint32_t slots)
{
    place->host.slots = slots;
    task_tell(task, (struct supervisor_event){.type = SUPERVISOR_HOST_LISTED,
                                              .host = task_host_index(task, place),
                                              .count = slots,
                                              .flag = place->is_local});
}

void host_changes_set_members(struct task *task, uint32_t count)
{
    struct allotment *allotment = task->settings->allotment;
    allotment->member_count = count < allotment->most_members ? count : allotment->most_members;
    task_tell(task,
              (struct supervisor_event){.type = SUPERVISOR_WANT, .count = allotment->member_count});
}

static uint32_t listed_slots(const struct task *task, bool drained_too)
{
    uint32_t slots = 0;
    for (uint32_t i = 0; i < task->places->count; i++) {
        const struct place *place = &task->places->list[i];
        if (drained_too ? is_listed(task, place) : standing_of(task, place) == STANDING_LISTED)
            slots += place->host.slots;
    }
    return slots;
}

/* A request can lower the slot count only of a host that is out of use for good. */
struct place *host_changes_want(struct task *task, const struct host *host)
{
    struct error error;
    struct place *place = places_find(task->places, host->name);
    if (!place && places_add(task->places, host, &error) != ONWARD_OK) {
        task_warn(task, error.text);
        return NULL;
    }
    bool is_fresh = !place || standing_of(task, place) == STANDING_RETIRED ||
                    standing_of(task, place) == STANDING_LEAVING;
    place = place ? place : &task->places->list[task->places->count - 1];
    place->is_unhealthy = false;
    if (is_fresh || place->host.slots < host->slots)
        host_changes_set_slots(task, place, host->slots);
    task_tell(task, (struct supervisor_event){.type = SUPERVISOR_HOST_WANTED,
                                              .host = task_host_index(task, place)});
    return place;
}

/* Sends the hosts collected in words as one request, and empties words. */
static void put_words(struct task *task, struct words *words)
{
    if (words->used > 0)
        put_hosts(task, words->text);
    *words = words_start(words->text, words->room);
}

static bool has_more_slots(const struct task *task, const struct place *place, uint32_t slots)
{
    return slots > place->listed_slots && slots > place->host.slots &&
           standing_of(task, place) == STANDING_LISTED;
}

/* Tells the controller about hosts that are new or have gained slots. A long list is split over
 * several requests. */
static void add_hosts(struct task *task, const struct hosts *list)
{
    char text[RUNDIR_HOSTS_BYTES];
    struct words words = words_start(text, sizeof text);
    for (uint32_t i = 0; i < list->count; i++) {
        const struct host *host = &list->list[i];
        const struct place *there = places_find(task->places, host->name);
        bool was_listed = there && is_listed(task, there);
        if (was_listed && !has_more_slots(task, there, host->slots))
            continue;
        if (there && !was_listed)
            task_put_host_request(task, "undrain", host->name, for_file);
        host_changes_want(task, host);
        if (words.used + strlen(host->name) + SLOTS_BYTES > words.room)
            put_words(task, &words);
        words_add(&words, "%s%s:%u", words.used ? "," : "", host->name, host->slots);
    }
    if (listed_slots(task, true) > task->settings->allotment->member_count)
        host_changes_set_members(task, listed_slots(task, true));
    put_words(task, &words);
}

/* Lowers a host's slots from the next start on, because a running mpirun cannot give up slots. No
 * member is drained, since that choice is the operator's. */
static void take_fewer(struct task *task, struct place *place, uint32_t slots)
{
    uint32_t before = place->host.slots, least = task->settings->allotment->min_workers;
    bool is_needed = standing_of(task, place) == STANDING_LISTED &&
                     listed_slots(task, false) < before - slots + least;
    if (!is_needed)
        host_changes_set_slots(task, place, place->listed_slots = slots);
    task_warn_message(
        task, is_needed
                  ? MESSAGE(SLOTS_KEPT, "%.80s %u %u %u", place->host.name, before, slots, least)
                  : MESSAGE(SLOTS_CHANGED, "%.80s %u %u", place->host.name, slots, before));
}

/* Applies the changes of slot counts that add_hosts has not applied. */
static void take_slots(struct task *task, const struct hosts *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        uint32_t slots = list->list[i].slots;
        struct place *place = places_find(task->places, list->list[i].name);
        if (!place || slots == place->listed_slots)
            continue;
        if (slots < place->host.slots)
            take_fewer(task, place, slots);
        else
            host_changes_set_slots(task, place, place->listed_slots = slots);
    }
}

/* A host that the file lists without a slot count keeps its current count. */
static void keep_slots(const struct task *task, struct hosts *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        struct host *host = &list->list[i];
        const struct place *place = host->slots == 0 ? places_find(task->places, host->name) : NULL;
        if (place && is_listed(task, place))
            host->slots = place->listed_slots ? place->listed_slots : place->host.slots;
    }
}

/* Handles hosts that the file no longer lists. An unused host is retired at once. A host in use is
 * only marked until the task accepts its drain, because too few workers would end the task. */
static void remove_hosts(struct task *task, const struct hosts *list)
{
    struct place_index index;
    hosts_index(list, &index);
    for (uint32_t i = 0; i < task->places->count; i++) {
        const struct place *place = &task->places->list[i];
        if (is_listed(task, place) && standing_of(task, place) != STANDING_LEAVING &&
            !places_is_among(place, list, &index))
            host_changes_set_standing(task, place,
                                      is_used(task, place) ? STANDING_UNLISTED : STANDING_RETIRED);
    }
}

/* Requests a drain of each unlisted host that is still in use. A drain that was refused earlier may
 * succeed now. */
static void ask_to_leave(struct task *task)
{
    for (uint32_t i = 0; i < task->places->count; i++) {
        const struct place *place = &task->places->list[i];
        if (standing_of(task, place) == STANDING_UNLISTED && is_used(task, place))
            task_put_host_request(task, "drain", place->host.name, for_file);
    }
}

/* Retires an unlisted host after the task has accepted its drain. */
static void let_go(struct task *task, struct place *place)
{
    char text[HOSTS_NAME_BYTES + 2];
    host_changes_set_standing(task, place, STANDING_RETIRED);
    snprintf(text, sizeof text, "%s:0", place->host.name);
    put_hosts(task, text);
}

static void take_list(struct task *task, struct hosts *list)
{
    keep_slots(task, list);
    hosts_fill_slots(list, task->settings->allotment->member_count);
    remove_hosts(task, list);
    ask_to_leave(task);
    add_hosts(task, list);
    take_slots(task, list);
}

void host_changes_look(struct task *task, struct host_watch *watch)
{
    struct hosts list = {.list = NULL};
    struct error error = {.text = ""};
    if (supervisor_is_running(&task->supervisor) &&
        (!task->watch.seen || task->watch.status.epoch == 0))
        return;
    enum host_watch_result result = host_watch_look(watch, clock_now_s(), &list, &error);
    if (result == HOST_WATCH_SAME)
        return;
    if (result == HOST_WATCH_CHANGED) {
        take_list(task, &list);
    } else {
        char text[sizeof error.text + 48];
        snprintf(text, sizeof text, "%s; the hosts stay as they were", error.text);
        task_warn(task, text);
    }
    hosts_clear(&list);
}

bool host_changes_parse(const char *text, struct hosts *hosts)
{
    return !strstr(text, ":0") && hosts_parse_list(text, "hosts", hosts, NULL) == ONWARD_OK;
}

/* Records the hosts that an operator named, so that later incarnations use them too. */
static void take_named(struct task *task, const char *text)
{
    struct hosts hosts = {.list = NULL};
    if (!host_changes_parse(text, &hosts))
        return;
    for (uint32_t i = 0; i < hosts.count; i++)
        host_changes_want(task, &hosts.list[i]);
    hosts_clear(&hosts);
}

void host_changes_scale(struct task *task, uint32_t workers)
{
    struct allotment *allotment = task->settings->allotment;
    uint32_t members = workers + allotment->spare_count;
    char text[16];
    snprintf(text, sizeof text, "%u", workers);
    if (members > allotment->most_members && setenv("ONWARD_MAX_WORKERS", text, 1) != 0)
        say("out of memory: a new start will have the workers of --max at most");
    if (members > allotment->most_members)
        allotment->most_members = members;
    host_changes_set_members(task, members);
}

/* Records the number of members that an operator asked for, so that it survives a restart. A
 * member's ID does not survive one, so draining a single member only lowers the number. */
static void take_width(struct task *task, const char *verb, const json_t *event)
{
    struct allotment *allotment = task->settings->allotment;
    bool scales = !strcmp(verb, "scale") || !strcmp(verb, "hosts");
    int64_t count = json_integer_value(json_object_get(event, "count"));
    bool changes = json_is_true(json_object_get(event, "changes"));
    uint32_t least = allotment->min_workers > 1 ? allotment->min_workers : 1;
    if (scales && count > 0 && count <= LAUNCH_MAX_WORKERS) {
        host_changes_scale(task, (uint32_t)count);
        task_tell_type(task, SUPERVISOR_HURRY);
    } else if (!changes || !json_object_get(event, "member"))
        return;
    else if (!strcmp(verb, "drain") && allotment->member_count > least)
        host_changes_set_members(task, allotment->member_count - 1);
    else if (!strcmp(verb, "undrain"))
        host_changes_set_members(task, allotment->member_count + 1);
}

/* A host that the current mpirun was started without comes in by a planned restart. */
static void undrain(struct task *task, struct place *place)
{
    const struct supervised_host *host = task_host(task, place);
    bool may_stay = host->standing == STANDING_LEAVING && !place->job[0] && is_used(task, place);
    if (host->standing != STANDING_DRAINED && !may_stay)
        return;
    place->is_shunned = false;
    host_changes_want(task, &place->host);
    if (!is_used(task, place))
        task_tell_type(task, SUPERVISOR_HURRY);
}

/* With --give-back, a drained host returns to the batch system. */
static void drain(struct task *task, struct place *place)
{
    if (standing_of(task, place) == STANDING_UNLISTED)
        let_go(task, place);
    if (standing_of(task, place) == STANDING_LISTED)
        host_changes_set_standing(task, place, STANDING_DRAINED);
    place->is_shunned = true;
    if (task->settings->job.give_back && place->is_local && !place->job[0])
        task_warn(task, "the job's script runs on the host that is drained: it is not given "
                        "back before the job ends");
    else if (task->settings->job.give_back)
        host_changes_set_standing(task, place, STANDING_LEAVING);
}

/* A request from the host file must not set the number of members, because add_hosts has done
 * so. */
static bool is_of_file(const json_t *event)
{
    const char *by = json_string_value(json_object_get(event, "by"));
    return by && !strcmp(by, of_file);
}

void host_changes_epoch(struct task *task)
{
    ask_to_leave(task);
}

void host_changes_accepted(struct task *task, const char *verb, const json_t *event)
{
    const char *hosts = json_string_value(json_object_get(event, "hosts"));
    const char *host = json_string_value(json_object_get(event, "host"));
    if (!is_of_file(event))
        take_width(task, verb, event);
    else if (json_integer_value(json_object_get(event, "count")) > 0)
        task_tell_type(task, SUPERVISOR_HURRY);
    if (task->places->is_alone || !strcmp(verb, "join"))
        return;
    /* take_list has already applied the hosts of the file. */
    if (hosts && *hosts && !is_of_file(event))
        take_named(task, hosts);
    if (!host || !*host || (strcmp(verb, "drain") != 0 && strcmp(verb, "undrain") != 0))
        return;
    struct places_matches matches = places_match(task->places, host);
    for (struct place *place; (place = places_next(&matches));)
        (strcmp(verb, "drain") ? undrain : drain)(task, place);
}
