/* allot.c - see allot.h. */
#include "launch/hosts/allot.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/words.h"
#include "host/setup/local_ranks.h"
#include "launch/hosts/host_order.h"

/* Returns whether any host has more ranks than cores. The controller counts on the first host. */
static bool is_crowded(const struct places *places, uint32_t members, bool has_controller)
{
    bool first = has_controller;
    for (uint32_t i = 0; i < places->count; i++) {
        const struct place *place = &places->list[i];
        uint32_t ranks = place->share < members ? place->share : members;
        if (ranks > 0 && ranks + (first ? 1 : 0) > place->cores)
            return true;
        first = first && place->share == 0;
    }
    return false;
}

/* Frees text. A NULL text means that its allocation failed. */
static int set_text(const char *variable, char *text, struct error *error)
{
    int code = ONWARD_OK;
    if (!text || setenv(variable, text, 1) != 0)
        code = error_set(error, ONWARD_ERR_MEMORY, "hosts: out of memory");
    free(text);
    return code;
}

/* Lists the usable hosts with their slots, or else the hosts that have a share with that share. The
 * list needs room for all places. */
static void list_hosts(const struct places *places, bool by_share, struct hosts *hosts)
{
    hosts->count = 0;
    for (const struct place *place = places->list; place < places->list + places->count; place++) {
        hosts->list[hosts->count] = place->host;
        hosts->list[hosts->count].slots = by_share ? place->share : place->host.slots;
        hosts->count += by_share ? place->share > 0 : place->usable;
    }
}

/* mpirun fills its own host first, wherever the list has it. The controller's slot must be there.
 */
static void put_own_host_first(struct hosts *hosts)
{
    for (uint32_t i = 0; i < hosts->count; i++) {
        struct host own = hosts->list[i];
        if (!places_is_local(own.name))
            continue;
        memmove(hosts->list + 1, hosts->list, i * sizeof own);
        hosts->list[0] = own;
        return;
    }
}

/* Exports the hosts for members and onward's verbs. A drained host is listed with no more slots
 * than the task lacks. */
static int export_hosts(const struct allotment *allotment, struct hosts *hosts, struct error *error)
{
    const struct places *places = &allotment->places;
    list_hosts(places, false, hosts);
    uint32_t slots = hosts_slots(hosts), wanted = allotment->member_count;
    int code = set_text("ONWARD_HOSTS", hosts_text(hosts), error);
    if (code == ONWARD_OK)
        code = set_text("ONWARD_DRAINED_HOSTS",
                        places_drained(places, slots < wanted ? wanted - slots : 0), error);
    return code == ONWARD_OK ? set_text("ONWARD_HOST_NAMES", places_names(places), error) : code;
}

/* `hosts` has the hosts of this start, with the controller's first. See host/setup/local_ranks.h.
 */
static int export_local_ranks(const struct places *places, const struct hosts *hosts,
                              struct error *error)
{
    size_t bytes = 1 + (size_t)hosts->count * (HOSTS_NAME_BYTES + 16);
    char *text = malloc(bytes);
    if (!text)
        return set_text(LOCAL_RANKS_VARIABLE, NULL, error);
    struct words words = words_start(text, bytes);
    for (uint32_t i = 0; i < hosts->count; i++) {
        const struct place *place = places_find(places, hosts->list[i].name);
        if (place && (i == 0 || place->share > place->host.slots))
            words_add(&words, "%s %u ", *place->own_name ? place->own_name : place->host.name,
                      place->host.slots);
    }
    return set_text(LOCAL_RANKS_VARIABLE, text, error);
}

/* With fewer members than were asked for, spares take the place of the workers that are missing. */
static int set_spares(const struct allotment *allotment, uint32_t members, struct error *error)
{
    char text[16];
    uint32_t missing = allotment->member_count - members;
    uint32_t spares = allotment->spare_count > missing ? allotment->spare_count - missing : 0;
    snprintf(text, sizeof text, "%u", spares);
    if (spares ? setenv("ONWARD_SPARES", text, 1) : unsetenv("ONWARD_SPARES"))
        return error_set(error, ONWARD_ERR_MEMORY, "spares: out of memory");
    return ONWARD_OK;
}

int allot_build(const struct allotment *allotment, struct command_settings settings,
                const struct hosts *hosts, int64_t incarnation, char ***argv, struct error *error)
{
    char subnets[PLACES_SUBNETS_BYTES] = "lo";
    const struct places *places = &allotment->places;
    /* On one host the loopback always works, and an interface may not: spawned processes connect
     * by TCP even there. */
    if (hosts->count > 1)
        places_subnets(places, subnets, sizeof subnets);
    char private_subnets[PLACES_SUBNETS_BYTES];
    places_private_subnets(places, private_subnets, sizeof private_subnets);
    struct command_hosts over = {.hosts = hosts,
                                 .agent = allotment->daemon_agent ? allotment->daemon_agent
                                                                  : places->agent,
                                 .subnets = subnets,
                                 .private_subnets = private_subnets,
                                 .task = places->task,
                                 .base = places->base,
                                 .incarnation = incarnation,
                                 .detect_s = allotment->detect_s,
                                 .keepalive = allotment->keepalive};
    settings.over = places->is_alone ? NULL : &over;
    return command_build(&settings, argv, error);
}

static int build(struct allotment *allotment, const struct hosts *hosts, int64_t incarnation,
                 struct error *error)
{
    const struct places *places = &allotment->places;
    struct command_settings settings = allotment->command;
    uint32_t slots = hosts_slots(hosts);
    uint32_t members = slots < allotment->member_count ? slots : allotment->member_count;
    settings.session = allotment->session.path;
    settings.core_count = allotment->core_count;
    if (!places->is_alone)
        settings.core_count = is_crowded(places, members, !settings.is_plain) ? 0 : members + 1;
    settings.rank_count = allotment->rank_count = members + (settings.is_plain ? 0 : 1);
    int code = set_spares(allotment, members, error);
    free(allotment->argv);
    allotment->argv = NULL;
    return code == ONWARD_OK
               ? allot_build(allotment, settings, hosts, incarnation, &allotment->argv, error)
               : code;
}

int allot_command(struct allotment *allotment, int64_t incarnation, struct error *error)
{
    struct hosts hosts = {.list = calloc(allotment->places.count + 1, sizeof *hosts.list)};
    if (!hosts.list)
        return error_set(error, ONWARD_ERR_MEMORY, "hosts: out of memory");
    int code = session_renew(&allotment->session, error);
    if (code == ONWARD_OK && !allotment->places.is_alone)
        code = export_hosts(allotment, &hosts, error);
    list_hosts(&allotment->places, true, &hosts);
    if (allotment->may_oversubscribe && !allotment->command.seats_file) /* The ranks are fixed. */
        host_order_keep_ranks(&hosts, &allotment->ordered, allotment->min_workers);
    if (!allotment->command.is_plain)
        put_own_host_first(&hosts);
    unsetenv(LOCAL_RANKS_VARIABLE);
    if (code == ONWARD_OK && !allotment->places.is_alone && !allotment->command.is_plain)
        code = export_local_ranks(&allotment->places, &hosts, error);
    if (code == ONWARD_OK)
        code = build(allotment, &hosts, incarnation, error);
    hosts_clear(&allotment->ordered);
    allotment->ordered = hosts;
    return code;
}

int allot_leave_wheel(struct allotment *allotment, struct error *error)
{
    struct command_settings *command = &allotment->command;
    if (!command->dialect || !command->dialect->is_of_wheel)
        return ONWARD_OK;
    int code = mpirun_choose(allotment->choice, MPIRUN_FOR_USERS_PROGRAM, command, error);
    if (code == ONWARD_OK && !allotment->places.is_alone)
        command_keepalive_prefix(command->mpirun, allotment->keepalive,
                                 sizeof allotment->keepalive);
    return code;
}

void allot_clear(struct allotment *allotment)
{
    hosts_clear(&allotment->ordered);
    session_remove(&allotment->session);
    json_decref(allotment->places.environment);
    allotment->places.environment = NULL;
    places_close(&allotment->places);
    free(allotment->argv);
    allotment->argv = NULL;
}
