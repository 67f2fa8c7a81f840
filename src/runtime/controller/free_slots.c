/* free_slots.c - see free_slots.h. */
#include "runtime/controller/free_slots.h"

#include <stdlib.h>
#include <string.h>

#include "base/keeper_call.h"
#include "core/place.h"
#include "runtime/controller/control.h"

int64_t control_present_count(const struct onward *ow)
{
    const struct controller *core = ow->control->core;
    return (int64_t)controller_worker_count(core) + controller_spare_count(core);
}

static bool is_draining(const struct onward *ow, uint32_t member)
{
    const struct core_member *found = controller_find(ow->control->core, member);
    return found && found->state == MEMBER_DRAINING;
}

static bool is_named(const struct seat *seat, const struct controller_event *drain)
{
    return drain &&
           (drain->member ? seat->member == drain->member : place_hash(seat->host) == drain->host);
}

/* Returns {HOST: SLOTS IN USE}; a dedicated controller takes no slot. A host counts as full if one
 * of its members drains, or is named by `drain`: a spawn there would undo the drain. During a
 * change, the seats still have the members that were lost. */
static json_t *count_slots_used(const struct onward *ow, const struct controller_event *drain)
{
    char key[PLACE_NAME_BYTES];
    json_t *table = json_object();
    for (uint32_t i = ow->dedicated ? 1 : 0; i < ow->seats.count; i++) {
        const struct seat *seat = &ow->seats.list[i];
        if (!controller_find(ow->control->core, seat->member))
            continue;
        json_int_t used = json_integer_value(json_object_get(table, place_key(seat->host, key)));
        bool is_full = used == UINT32_MAX || is_draining(ow, seat->member) || is_named(seat, drain);
        json_object_set_new_nocheck(table, key, json_integer(is_full ? UINT32_MAX : used + 1));
    }
    return table;
}

struct usage {
    const struct onward *ow;
    json_t *used;       /* result of count_slots_used() */
    json_t *limits;     /* result of control_ask_slot_limits(), or NULL */
    bool only_own_host; /* The launcher has not said which hosts are alive. */
};

static uint32_t count_free(const void *context, const char *name, uint32_t slots)
{
    const struct usage *usage = context;
    char key[PLACE_NAME_BYTES];
    const char *host = control_listed_host(usage->ow, name);
    json_int_t used = json_integer_value(json_object_get(usage->used, place_key(host, key)));
    const json_t *limit = json_object_get(usage->limits, name);
    if (limit && json_integer_value(limit) < slots)
        slots = (uint32_t)json_integer_value(limit);
    if (!usage->used || (usage->only_own_host && !place_same_host(usage->ow->host, host)))
        return 0;
    return slots > used ? slots - (uint32_t)used : 0;
}

/* Returns the text of place_choose(), or NULL if the list is malformed or memory is short. */
static char *choose(const struct onward *ow, bool asks_launcher,
                    const struct controller_event *drain, uint32_t wanted, uint32_t *count)
{
    const char *hosts = ow->options.hosts;
    struct usage usage = {.ow = ow, .used = count_slots_used(ow, drain)};
    if (asks_launcher && *hosts && keeper_call_is_possible()) {
        usage.limits = control_ask_slot_limits(ow);
        usage.only_own_host = !usage.limits;
    }
    char *chosen = malloc(strlen(hosts) + 1);
    if (chosen && !place_choose(hosts, wanted, count_free, &usage, chosen, count)) {
        free(chosen);
        chosen = NULL;
    }
    *count = chosen ? *count : 0;
    json_decref(usage.used);
    json_decref(usage.limits);
    return chosen;
}

bool control_has_free_slot(const struct onward *ow)
{
    uint32_t count;
    free(choose(ow, false, NULL, 1, &count));
    return count > 0;
}

int control_choose_slots(const struct onward *ow, uint32_t wanted, char **hosts, uint32_t *count,
                         struct error *error)
{
    *hosts = choose(ow, control_has_free_slot(ow), NULL, wanted, count);
    if (!*hosts)
        return error_set(error, ONWARD_ERR_INPUT, "hosts '%.200s': expected NAME:SLOTS,...",
                         ow->options.hosts);
    return *count > 0 ? ONWARD_OK
                      : error_set(error, ONWARD_ERR_LIMIT, "no slot is free on any host");
}

uint32_t control_slots_after_drain(const struct onward *ow, const struct controller_event *request)
{
    uint32_t count = 0;
    if (*ow->options.hosts)
        free(choose(ow, true, request, CONTROLLER_MAX_MEMBERS, &count));
    return count;
}
