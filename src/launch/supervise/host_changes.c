/* host_changes.c - applies edits of the host file and operators' requests to the list of hosts.
 *
 * A removed host is drained. It stays in the list, marked as retired, so that the launcher can
 * still kill leftover processes there. The task refuses a drain that would leave fewer workers than
 * --min. The launcher then repeats the request at each new lineup, and a restart omits the host if
 * enough others exist.
 *
 * A new host is probed before mpirun starts on it. */
#include "launch/supervise/host_changes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/say.h"
#include "launch/supervise/supervise_internal.h"
#include "store/rundir/rundir_request.h"

enum { SLOTS_BYTES = 16 }; /* room for a slot count, its separators and the final NUL */

static const char of_file[] = "--hostfile";

/* Sends NAME:SLOTS,... to the controller's table of hosts. The field `by` distinguishes this
 * request from an operator's. */
static void put_hosts(struct supervisor *s, const char *hosts)
{
    struct run_request request = {.request = "hosts"};
    snprintf(request.by, sizeof request.by, "%s", of_file);
    snprintf(request.hosts, sizeof request.hosts, "%s", hosts);
    requests_put(s, &request);
}

static uint32_t listed_slots(const struct allotment *allotment, bool drained_too)
{
    uint32_t slots = 0;
    for (uint32_t i = 0; i < allotment->places.count; i++) {
        const struct place *place = &allotment->places.list[i];
        if (place_is_listed(place) && (drained_too || !place->drained))
            slots += place->host.slots;
    }
    return slots;
}

static void note_members(struct allotment *allotment)
{
    uint32_t slots = listed_slots(allotment, true);
    if (slots > allotment->member_count)
        allotment->member_count = slots < allotment->most_members ? slots : allotment->most_members;
}

/* Adds the host to the list. A background process probes it (returns.h), so that a dead host cannot
 * block the supervisor. */
static void want_host(struct supervisor *s, const struct host *host)
{
    struct places *places = &s->settings->allotment->places;
    struct place place = {.host = *host, .is_local = places_is_local(host->name)};
    struct error error = {.text = ""};
    if (!places_find(places, host->name) && places_add(places, &place, &error) != ONWARD_OK)
        supervise_warn(s, error.text);
    places_ask_for(places, host);
    returns_hurry(&s->returns);
}

/* Sends the hosts collected in words as one request, and empties words. */
static void put_words(struct supervisor *s, struct words *words)
{
    if (words->used > 0)
        put_hosts(s, words->text);
    *words = words_start(words->text, words->room);
}

static bool has_more_slots(const struct place *place, uint32_t slots)
{
    return slots > place->listed_slots && slots > place->host.slots && !place->drained;
}

/* Tells the controller about hosts that are new or have gained slots. A long list is split over
 * several requests. */
static void add_hosts(struct supervisor *s, const struct hosts *list)
{
    char text[RUNDIR_HOSTS_BYTES];
    struct words words = words_start(text, sizeof text);
    for (uint32_t i = 0; i < list->count; i++) {
        const struct host *host = &list->list[i];
        const struct place *there = places_find(&s->settings->allotment->places, host->name);
        bool is_listed = there && place_is_listed(there);
        if (is_listed && !has_more_slots(there, host->slots))
            continue;
        if (there && !is_listed)
            requests_put_host(s, "undrain", host->name);
        want_host(s, host);
        if (words.used + strlen(host->name) + SLOTS_BYTES > words.room)
            put_words(s, &words);
        words_add(&words, "%s%s:%u", words.used ? "," : "", host->name, host->slots);
    }
    note_members(s->settings->allotment);
    put_words(s, &words);
}

/* Lowers a host's slots from the next start on, because a running mpirun cannot give up slots. No
 * member is drained, since that choice is the operator's. */
static void take_fewer(struct supervisor *s, struct place *place, uint32_t slots)
{
    char text[PLACES_REASON_BYTES];
    uint32_t before = place->host.slots, least = s->settings->allotment->min_workers;
    bool is_needed =
        !place->drained && listed_slots(s->settings->allotment, false) < before - slots + least;
    if (is_needed)
        snprintf(
            text, sizeof text,
            "host %.80s keeps its %u slots: with %u there would be room for fewer workers than "
            "the minimum of %u (--min)",
            place->host.name, before, slots, least);
    else
        snprintf(
            text, sizeof text,
            "host %.80s has %u slots instead of %u from the next start of mpirun on; until then "
            "its members stay, unless they are drained (onward drain)",
            place->host.name, slots, before);
    if (!is_needed)
        place->host.slots = place->listed_slots = slots;
    supervise_warn(s, text);
}

/* Applies the changes of slot counts that add_hosts has not applied. */
static void take_slots(struct supervisor *s, const struct hosts *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        uint32_t slots = list->list[i].slots;
        struct place *place = places_find(&s->settings->allotment->places, list->list[i].name);
        if (!place || slots == place->listed_slots)
            continue;
        if (slots < place->host.slots)
            take_fewer(s, place, slots);
        else
            place->host.slots = place->listed_slots = slots;
    }
}

/* A host that the file lists without a slot count keeps its current count. */
static void keep_slots(const struct places *places, struct hosts *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        struct host *host = &list->list[i];
        const struct place *place = host->slots == 0 ? places_find(places, host->name) : NULL;
        if (place && place_is_listed(place))
            host->slots = place->listed_slots ? place->listed_slots : place->host.slots;
    }
}

/* Handles hosts that the file no longer lists. An unused host is retired at once. A host in use is
 * only marked until the task accepts its drain, because too few workers would end the task. */
static void remove_hosts(struct supervisor *s, const struct hosts *list)
{
    struct allotment *allotment = s->settings->allotment;
    struct place_index index;
    hosts_index(list, &index);
    for (uint32_t i = 0; i < allotment->places.count; i++) {
        struct place *place = &allotment->places.list[i];
        if (!place_is_listed(place) || places_is_among(place, list, &index))
            continue;
        bool is_used = !s->waiting.is_on && allot_uses(allotment, place->host.name);
        if (is_used)
            place->unlisted = true;
        else
            places_retire(&allotment->places, place->host.name);
    }
}

/* Requests a drain of each unlisted host that is still in use. A drain that was refused earlier may
 * succeed now. */
static void ask_to_leave(struct supervisor *s)
{
    const struct allotment *allotment = s->settings->allotment;
    for (uint32_t i = 0; i < allotment->places.count; i++) {
        const struct place *place = &allotment->places.list[i];
        if (place->unlisted && allot_uses(allotment, place->host.name))
            requests_put_host(s, "drain", place->host.name);
    }
}

/* Retires an unlisted host after the task has accepted its drain. */
static void let_go(struct supervisor *s, struct place *place)
{
    char text[HOSTS_NAME_BYTES + 2];
    places_retire(&s->settings->allotment->places, place->host.name);
    snprintf(text, sizeof text, "%s:0", place->host.name);
    put_hosts(s, text);
}

static void take_list(struct supervisor *s, struct hosts *list)
{
    keep_slots(&s->settings->allotment->places, list);
    hosts_fill_slots(list, s->settings->allotment->member_count);
    remove_hosts(s, list);
    ask_to_leave(s);
    add_hosts(s, list);
    take_slots(s, list);
}

void host_changes_look(struct supervisor *s)
{
    struct hosts list = {.list = NULL};
    struct error error = {.text = ""};
    if (!s->waiting.is_on && (!s->watch.seen || s->watch.status.epoch == 0))
        return;
    enum host_watch_result result = host_watch_look(&s->host_watch, clock_now_s(), &list, &error);
    if (result == HOST_WATCH_SAME)
        return;
    if (result == HOST_WATCH_CHANGED) {
        take_list(s, &list);
    } else {
        char text[sizeof error.text + 48];
        snprintf(text, sizeof text, "%s; the hosts stay as they were", error.text);
        supervise_warn(s, text);
    }
    hosts_clear(&list);
}

bool host_changes_parse(const char *text, struct hosts *hosts)
{
    return !strstr(text, ":0") && hosts_parse_list(text, "hosts", hosts, NULL) == ONWARD_OK;
}

/* Records the hosts that an operator named, so that later incarnations use them too. */
static void take_named(struct supervisor *s, const char *text)
{
    struct places *places = &s->settings->allotment->places;
    struct hosts hosts = {.list = NULL};
    if (!host_changes_parse(text, &hosts))
        return;
    for (uint32_t i = 0; i < hosts.count; i++) {
        places_drain(places, hosts.list[i].name, false);
        want_host(s, &hosts.list[i]);
    }
    hosts_clear(&hosts);
}

/* An operator's request may exceed --max, and then raises that limit. */
static void scale(struct allotment *allotment, uint32_t workers)
{
    char text[16];
    allotment->member_count = workers + allotment->spare_count;
    if (allotment->member_count <= allotment->most_members)
        return;
    allotment->most_members = allotment->member_count;
    snprintf(text, sizeof text, "%u", workers);
    if (setenv("ONWARD_MAX_WORKERS", text, 1) != 0)
        say("out of memory: a new start will have the workers of --max at most");
}

/* Records the number of members that an operator asked for, so that it survives a restart. A
 * member's ID does not survive one, so draining a single member only lowers the number. */
static void take_width(struct supervisor *s, const char *verb, const json_t *event)
{
    struct allotment *allotment = s->settings->allotment;
    bool scales = !strcmp(verb, "scale") || !strcmp(verb, "hosts");
    int64_t count = json_integer_value(json_object_get(event, "count"));
    bool changes = json_is_true(json_object_get(event, "changes"));
    uint32_t least = allotment->min_workers > 1 ? allotment->min_workers : 1;
    if (scales && count > 0 && count <= LAUNCH_MAX_WORKERS) {
        scale(allotment, (uint32_t)count);
        s->refill.is_asked = true;
    } else if (!changes || !json_object_get(event, "member"))
        return;
    else if (!strcmp(verb, "drain") && allotment->member_count > least)
        allotment->member_count--;
    else if (!strcmp(verb, "undrain") && allotment->member_count < allotment->most_members)
        allotment->member_count++;
}

/* Probes an undrained host that the current mpirun was started without. A planned restart then
 * brings the host in. */
static void ask_for_drained(struct supervisor *s, const char *host)
{
    struct places *places = &s->settings->allotment->places;
    const struct place *place = places_find(places, host);
    if (!place || !place->drained || place->leaves || place->usable)
        return;
    want_host(s, &place->host);
    s->refill.is_asked = true;
}

/* Records a drain or an undrain. With --give-back, a drained host is also marked for return to the
 * batch system. */
static void drain(struct supervisor *s, const char *host, bool drains)
{
    struct places *places = &s->settings->allotment->places;
    if (!drains)
        ask_for_drained(s, host);
    places_drain(places, host, drains);
    struct places_matches matches = places_match(places, host);
    for (struct place *place; (place = places_next(&matches));) {
        if (drains && place->unlisted)
            let_go(s, place);
        if (s->settings->give_back && place->is_local && drains)
            supervise_warn(s, "the job's script runs on the host that is drained: it is not given "
                              "back before the job ends");
        else if (s->settings->give_back)
            place->leaves = drains;
    }
}

/* A request from the host file must not set the number of members, because add_hosts has done
 * so. */
static bool is_of_file(const json_t *event)
{
    const char *by = json_string_value(json_object_get(event, "by"));
    return by && !strcmp(by, of_file);
}

void host_changes_epoch(struct supervisor *s)
{
    ask_to_leave(s);
}

void host_changes_accepted(struct supervisor *s, const char *verb, const json_t *event)
{
    const char *hosts = json_string_value(json_object_get(event, "hosts"));
    const char *host = json_string_value(json_object_get(event, "host"));
    if (!is_of_file(event))
        take_width(s, verb, event);
    else if (json_integer_value(json_object_get(event, "count")) > 0)
        s->refill.is_asked = true;
    if (s->settings->allotment->places.count == 0 || !strcmp(verb, "join"))
        return;
    /* take_list has already applied the hosts of the file. */
    if (hosts && *hosts && !is_of_file(event))
        take_named(s, hosts);
    else if (host && *host && (!strcmp(verb, "drain") || !strcmp(verb, "undrain")))
        drain(s, host, !strcmp(verb, "drain"));
}
