/* control_hosts.c - see control_hosts.h.
 *
 * mpirun knows an added host only after a restart. The launcher makes an orderly restart once the
 * host has answered (core/supervisor/plan.c). Until then the host is not in the table that tells
 * the controller where it can spawn. Once the table has changed, every opening carries it to all
 * members, so that a new controller knows it.
 *
 * A member uses the kernel's name for its host; a user or the host list may use another. The
 * launcher passes the names that it found in ONWARD_HOST_NAMES. The drained hosts that it left out
 * are in ONWARD_DRAINED_HOSTS. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/place.h"
#include "runtime/controller/control.h"
#include "runtime/member/options.h"
#include "store/rundir/rundir_request.h"

/* Returns the host list with the changes applied; the caller frees it. Returns NULL if either list
 * is malformed or memory is short. */
static char *merge(const char *hosts, const char *changes, bool grows, uint32_t *added,
                   uint32_t *total)
{
    char *merged = malloc(strlen(hosts) + strlen(changes) + 2);
    if (merged && place_merge(hosts, changes, options_host_names(), grows, merged, added, total))
        return merged;
    free(merged);
    return NULL;
}

static uint32_t sum_slots(const char *hosts)
{
    char name[PLACE_NAME_BYTES];
    uint32_t slots, total = 0;
    while (place_next_host(&hosts, name, &slots))
        total += slots;
    return *hosts ? CONTROLLER_MAX_MEMBERS : total;
}

/* Without a valid host list there is no limit. Every status write asks without changes, which
 * needs no merge. */
static uint32_t count_slots(const struct onward *ow, const char *changes, bool grows)
{
    uint32_t added, total = CONTROLLER_MAX_MEMBERS;
    if (*ow->options.hosts && !*changes)
        return sum_slots(ow->options.hosts);
    if (*ow->options.hosts)
        free(merge(ow->options.hosts, changes, grows, &added, &total));
    return total;
}

uint32_t control_slot_count(const struct onward *ow, const char *changes)
{
    return count_slots(ow, changes, true);
}

uint32_t control_known_slot_count(const struct onward *ow, const char *changes)
{
    return count_slots(ow, changes, false);
}

static int64_t grown_count(const struct onward *ow, uint32_t added, uint32_t total)
{
    const struct controller *core = ow->control->core;
    uint32_t there = controller_worker_count(core), desired = controller_desired_count(core);
    int64_t count =
        (int64_t)(desired > there ? desired : there) + added; /* desired includes pending workers */
    int64_t max = controller_get_policy(core)->max_workers;
    count = count < total ? count : total;
    return count < max ? count : max;
}

bool control_judge_hosts(const struct onward *ow, struct run_request *request, bool *grows,
                         char *reason, size_t reason_bytes)
{
    uint32_t added = 0, total = 0;
    char *merged =
        *ow->options.hosts ? merge(ow->options.hosts, request->hosts, true, &added, &total) : NULL;
    if (!*ow->options.hosts)
        snprintf(reason, reason_bytes, "the task was started without a list of hosts (--hosts)");
    else if (!merged)
        snprintf(reason, reason_bytes, "hosts \"%.60s\": expected NAME:SLOTS,...", request->hosts);
    bool is_good = merged != NULL;
    free(merged);
    *grows = request->count > 0 || added > 0;
    if (is_good && request->count == 0 && added > 0)
        request->count = grown_count(ow, added, total);
    return is_good;
}

/* Takes ownership of `hosts`. */
static void replace_hosts(struct onward *ow, char *hosts)
{
    ow->control->had_several_hosts |= strchr(ow->options.hosts, ',') != NULL;
    ow->control->hosts_changed = true;
    free((char *)ow->options.hosts);
    ow->options.hosts = hosts;
}

void control_take_hosts(struct onward *ow, const char *changes)
{
    uint32_t added, total;
    char *merged = merge(ow->options.hosts, changes, false, &added, &total);
    if (!merged) {
        control_warn(ow, "no memory for the changes of hosts");
        return;
    }
    replace_hosts(ow, merged);
}

void control_drop_lost_hosts(struct onward *ow)
{
    char name[PLACE_NAME_BYTES], change[PLACE_NAME_BYTES + 2];
    uint32_t slots, lost_count = lost_hosts_count(ow->lost_hosts);
    char *listed = lost_count > ow->control->dropped_host_count ? strdup(ow->options.hosts) : NULL;
    if (!listed)
        return;
    ow->control->dropped_host_count = lost_count;
    ow->control->members.is_unwritten = true; /* it names the absent hosts */
    for (const char *rest = listed; place_next_host(&rest, name, &slots);) {
        snprintf(change, sizeof change, "%s:0", name);
        if (lost_hosts_include(ow->lost_hosts, name))
            control_take_hosts(ow, change);
    }
    free(listed);
}

void *control_save_hosts(const struct onward *ow, size_t *size)
{
    char *hosts = ow->control->hosts_changed ? strdup(ow->options.hosts) : NULL;
    *size = hosts ? strlen(hosts) + 1 : 0;
    return hosts;
}

int control_load_hosts(struct onward *ow)
{
    if (!ow->heritage.hosts || ow->heritage.host_size == 0)
        return ONWARD_OK;
    char *hosts = strndup(ow->heritage.hosts, ow->heritage.host_size);
    if (!hosts)
        return error_set(&ow->error, ONWARD_ERR_MEMORY, "no memory for the hosts");
    replace_hosts(ow, hosts);
    return ONWARD_OK;
}

/* Maps each listed name to the name that the host calls itself. The short name (place_key) is
 * mapped too, unless it is already taken. */
json_t *control_index_hosts(void)
{
    char name[PLACE_NAME_BYTES], own[PLACE_NAME_BYTES], key[PLACE_NAME_BYTES];
    const char *names = options_host_names();
    json_t *index = control_host_names();
    while (place_next_name(&names, name, own))
        if (!json_object_get(index, place_key(name, key)))
            json_object_set_new(index, key, json_string(own));
    return index;
}

static const char *own_name(const struct onward *ow, const char *name)
{
    char key[PLACE_NAME_BYTES];
    const json_t *own = json_object_get(ow->control->host_index, name);
    own = own ? own : json_object_get(ow->control->host_index, place_key(name, key));
    return own ? json_string_value(own) : name;
}

const char *control_listed_host(const struct onward *ow, const char *name)
{
    const char *called = own_name(ow, name);
    bool is_only_host = !ow->control->had_several_hosts && !strchr(ow->options.hosts, ',');
    return place_is_loopback(called) || is_only_host ? ow->host : called;
}

/* An exact match takes priority over another name of the same host. */
const char *control_seat_host(const struct onward *ow, const char *name)
{
    const char *similar = NULL;
    for (uint32_t i = 0; i < ow->seats.count; i++) {
        const char *host = ow->seats.list[i].host;
        if (strcmp(host, name) == 0)
            return host;
        if (!similar && place_same_host(own_name(ow, host), own_name(ow, name)))
            similar = host;
    }
    return similar;
}

/* The lists that the launcher exported when it started this mpirun. */
struct absent_hosts {
    const char *drained, *listed;
};

static struct absent_hosts first_absent(void)
{
    const char *drained = getenv("ONWARD_DRAINED_HOSTS"), *listed = getenv("ONWARD_HOSTS");
    return (struct absent_hosts){drained ? drained : "", listed ? listed : ""};
}

static bool next_absent(const struct onward *ow, struct absent_hosts *rest,
                        char name[PLACE_NAME_BYTES], uint32_t *slots)
{
    if (place_next_host(&rest->drained, name, slots))
        return true;
    uint32_t desired = controller_desired_count(ow->control->core);
    uint32_t usable = control_known_slot_count(ow, "");
    uint32_t lacking = desired > usable ? desired - usable : 0;
    while (place_next_host(&rest->listed, name, slots))
        if (lost_hosts_include(ow->lost_hosts, name)) {
            *slots = *slots < lacking ? *slots : lacking;
            return true;
        }
    return false;
}

bool control_is_absent(const struct onward *ow, const char *name, uint32_t *slots)
{
    char listed[PLACE_NAME_BYTES];
    for (struct absent_hosts rest = first_absent(); next_absent(ow, &rest, listed, slots);)
        if (place_same_host(own_name(ow, listed), own_name(ow, name)))
            return true;
    return false;
}

json_t *control_absent_hosts(const struct onward *ow)
{
    char name[PLACE_NAME_BYTES];
    uint32_t slots;
    json_t *root = json_array();
    for (struct absent_hosts rest = first_absent(); next_absent(ow, &rest, name, &slots);)
        json_array_append_new(root, json_string(name));
    return root;
}

json_t *control_host_names(void)
{
    char name[PLACE_NAME_BYTES], own[PLACE_NAME_BYTES];
    const char *names = options_host_names();
    json_t *root = json_object();
    while (place_next_name(&names, name, own))
        json_object_set_new(root, name, json_string(own));
    return root;
}
