/* control_copies.c - finds which state can be assembled from the shard copies on all hosts, and
 * which member supplies each shard. See control_copies.h. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/copyset.h"
#include "runtime/controller/control.h"
#include "runtime/member/lost_hosts.h"

/* This bit in a holder number marks a partner copy, sent from another host. The other bits are the
 * candidate rank. copyset prefers the lowest number, so a worker's own copy wins. */
#define SENT_HERE 0x80000000u

/* The members can see a crashed host's connections close before the launcher calls that host lost.
 * So the controller waits for up to VERDICT_NS before it takes a host for living. */
enum { VERDICT_NS = 250000000, LOOK_NS = 2000000 };

static uint32_t holder_at(uint32_t rank, bool is_partner)
{
    return rank | (is_partner ? SENT_HERE : 0);
}

static uint32_t rank_of(const struct copyset_entry *entry)
{
    return entry->holder & ~SENT_HERE;
}

/* Returns true for each host's first report with copies. A host's members list the same files. */
static bool speaks_for_host(const struct change_report *report, json_t *spoken_for)
{
    if (report->copy_count == 0 || json_object_get(spoken_for, report->host))
        return false;
    json_object_set_new_nocheck(spoken_for, report->host, json_true());
    return true;
}

static uint32_t collect(const struct change_report *reports, int count, const struct copy_id *lists,
                        struct copyset_entry *entries)
{
    uint32_t total = 0;
    json_t *spoken_for = json_object();
    for (int i = 0; i < count; i++) {
        bool speaks = speaks_for_host(&reports[i], spoken_for);
        for (uint32_t k = 0; k < reports[i].copy_count; k++, lists++)
            if (speaks)
                entries[total++] = (struct copyset_entry){
                    .incarnation = lists->incarnation,
                    .epoch = lists->epoch,
                    .step = lists->step,
                    .shard = lists->shard,
                    .shard_count = lists->shard_count,
                    .holder = holder_at((uint32_t)i, lists->is_partner != 0)};
    }
    json_decref(spoken_for);
    return total;
}

/* Removes a copy that the member at `rank` could not read, and returns the new total. The copy is
 * dropped for all members of that host, since they share the file. */
static uint32_t leave_out(const struct change_report *reports, int rank, const struct copy_id *copy,
                          struct copyset_entry *entries, uint32_t total)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < total; i++) {
        const struct copyset_entry *entry = &entries[i];
        bool is_it = entry->incarnation == copy->incarnation && entry->epoch == copy->epoch &&
                     entry->step == copy->step && entry->shard == copy->shard &&
                     strcmp(reports[rank_of(entry)].host, reports[rank].host) == 0;
        if (!is_it)
            entries[kept++] = *entry;
    }
    return kept;
}

static uint32_t leave_out_unread(const struct change_report *reports, int count,
                                 const struct copy_id *lists, struct copyset_entry *entries,
                                 uint32_t total)
{
    for (int i = 0; i < count; i++)
        for (uint32_t k = 0; k < reports[i].copy_count; k++, lists++)
            if (lists->is_unread)
                total = leave_out(reports, i, lists, entries, total);
    return total;
}

/* Returns {HOST: true} for the hosts that had a worker, and have nobody to list their copies. */
static json_t *find_unlisted_hosts(const struct onward *ow, const struct change_report *reports,
                                   int count)
{
    json_t *hosts = json_object();
    for (uint32_t i = 0; i < ow->seats.count; i++)
        if (ow->seats.list[i].rank >= 0)
            json_object_set_new_nocheck(hosts, ow->seats.list[i].host, json_true());
    for (int i = 0; i < count; i++)
        if (!reports[i].dedicated)
            json_object_del(hosts, reports[i].host);
    return hosts;
}

/* The copies on a lost host are gone, so no new start is made for them. */
static void forget_lost_hosts(struct onward *ow)
{
    json_t *hosts = ow->control->copies.unlisted_hosts, *own_names = control_host_names(), *value;
    const char *name;
    void *next;
    json_object_foreach(own_names, name, value) if (json_is_string(value) &&
                                                    lost_hosts_include(ow->lost_hosts, name))
        json_object_del(hosts, json_string_value(value));
    json_object_foreach_safe(hosts, next, name, value) if (lost_hosts_include(ow->lost_hosts, name))
        json_object_del(hosts, name);
    json_decref(own_names);
}

/* Without a launcher the next start is left to a person, so only step 0 is worth an end. */
bool control_needs_unlisted_host(struct onward *ow, int64_t step)
{
    struct control_copies *copies = &ow->control->copies;
    const struct controller *core = ow->control->core;
    int64_t copied = copies->copied_step >= 0 ? copies->copied_step : controller_best_step(core);
    if (!copies->are_on_hosts || step >= copied ||
        (step > 0 && !controller_get_policy(core)->can_relaunch))
        return false;
    for (;; sleep_ns(LOOK_NS)) {
        forget_lost_hosts(ow);
        if (json_object_size(copies->unlisted_hosts) == 0)
            return false;
        if (!ow->lost_hosts || clock_ns() >= copies->verdict_ns)
            return true;
    }
}

void control_end_for_unlisted_host(struct onward *ow)
{
    char text[REPORT_TEXT_BYTES];
    const struct control *control = ow->control;
    if (control_ends(ow) || control->opened.type != ACTION_OPEN_EPOCH ||
        !control_needs_unlisted_host(ow, control->opened.step))
        return;
    snprintf(text, sizeof text,
             "host %.64s has no worker left, so only a new start can read the newest copies",
             json_object_iter_key(json_object_iter(control->copies.unlisted_hosts)));
    control_end(ow, ONWARD_ERR_TOO_FEW, text);
}

/* With a launcher, the core itself asks for a new start if replicated state is only on the hosts.
 */
static void note_reach(struct onward *ow, const struct change_report *reports, int count)
{
    struct control_copies *copies = &ow->control->copies;
    bool has_launcher = controller_get_policy(ow->control->core)->can_relaunch;
    json_decref(copies->unlisted_hosts);
    copies->unlisted_hosts = find_unlisted_hosts(ow, reports, count);
    copies->verdict_ns = clock_ns() + VERDICT_NS;
    copies->copied_step = -1;
    copies->are_on_hosts = false;
    for (int i = 0; i < count && ow->options.fixed_ranks <= 0; i++) {
        copies->are_on_hosts |=
            reports[i].sharded || (reports[i].fate == FATE_KEPT && !has_launcher);
        if (reports[i].copied_step > copies->copied_step)
            copies->copied_step = reports[i].copied_step;
    }
}

int control_take_copies(struct onward *ow, const struct change_report *reports, int count,
                        const struct copy_id *lists, uint32_t list_count)
{
    struct control *control = ow->control;
    note_reach(ow, reports, count);
    free(control->copies.list);
    control->copies.count = 0;
    control->copies.list = calloc((size_t)list_count + 1, sizeof *control->copies.list);
    if (!control->copies.list)
        return ONWARD_ERR_MEMORY;
    uint32_t total = collect(reports, count, lists, control->copies.list);
    control->copies.count = leave_out_unread(reports, count, lists, control->copies.list, total);
    return ONWARD_OK;
}

void control_choose_copies(struct onward *ow)
{
    struct control *control = ow->control;
    uint32_t first = 0, count = control->copies.count;
    control->copies.count = 0;
    if (!copyset_choose(control->copies.list, count, control_saved_incarnation(ow), &first))
        return;
    control->copies.count = control->copies.list[first].shard_count;
    control->copies.listed_count = count - first;
    memmove(control->copies.list, control->copies.list + first,
            control->copies.listed_count * sizeof *control->copies.list);
}

void control_prefer_near_copies(struct onward *ow, const struct seats *seats)
{
    struct control_copies *copies = &ow->control->copies;
    if (copies->count == 0 || ow->options.fixed_ranks <= 0)
        return;
    for (uint32_t i = copies->count; i < copies->listed_count; i++) {
        const struct copyset_entry *other = &copies->list[i];
        if (!copyset_is_same_state(other, copies->list) || other->shard >= copies->count)
            continue;
        struct copyset_entry *chosen = &copies->list[other->shard];
        const struct seat *reader = seats_of_rank(seats, served_worker(&ow->served, other->shard));
        if (reader && strcmp(reader->host, seats->list[rank_of(chosen)].host) != 0 &&
            strcmp(reader->host, seats->list[rank_of(other)].host) == 0)
            *chosen = *other;
    }
}

/* The core sees the set as one copy of the whole state, held by the holder of the first shard. */
bool control_copies_held(const struct onward *ow, int rank, int64_t *step)
{
    const struct control *control = ow->control;
    if (control->copies.count == 0 || rank_of(&control->copies.list[0]) != (uint32_t)rank)
        return false;
    *step = control->copies.list[0].step;
    return true;
}

int32_t *control_copy_holders(const struct onward *ow)
{
    const struct control *control = ow->control;
    int32_t *holders = calloc((size_t)control->copies.count + 1, sizeof *holders);
    for (uint32_t i = 0; i < control->copies.count && holders; i++)
        holders[i] = (int32_t)rank_of(&control->copies.list[i]);
    return holders;
}

static void add_shard(json_t **holder, const char *host, bool is_partner, uint32_t shard)
{
    if (!*holder)
        *holder = json_pack("{s:s, s:[], s:[]}", "host", host, "local", "partner");
    json_array_append_new(json_object_get(*holder, is_partner ? "partner" : "local"),
                          json_integer(shard));
}

/* A holder's candidate rank is also its index in ow->seats. */
void control_tell_copies(const struct onward *ow, json_t *event)
{
    const struct control_copies *copies = &ow->control->copies;
    json_t **holders = copies->count > 0 ? calloc(ow->seats.count, sizeof *holders) : NULL;
    if (!holders)
        return;
    for (uint32_t i = 0; i < copies->count; i++) {
        uint32_t seat = rank_of(&copies->list[i]);
        if (seat < ow->seats.count)
            add_shard(&holders[seat], ow->seats.list[seat].host, copies->list[i].holder & SENT_HERE,
                      i);
    }
    json_t *hosts = json_array();
    for (uint32_t i = 0; i < ow->seats.count; i++)
        if (holders[i])
            json_array_append_new(hosts, holders[i]);
    json_object_set_new(event, "copies", hosts);
    free(holders);
}

/* Only the newest held incarnation counts: an older copy comes from a host that was cut off while
 * the task continued. For the same reason, an incarnation older than the newest checkpoint's does
 * not count. Copies of this incarnation count only once no member has the state, since a worker
 * that was removed for wrong bits leaves one too. */
int64_t control_held_incarnation(const struct onward *ow, const struct change_report *reports,
                                 int count)
{
    int64_t newest = 0;
    for (int i = 0; i < count; i++)
        if (reports[i].held.step >= 0 && reports[i].held.incarnation > newest)
            newest = reports[i].held.incarnation;
    for (int i = 0; i < count && newest == ow->run.incarnation; i++)
        if (reports[i].clean && reports[i].complete_step >= 0)
            return 0;
    return newest >= control_saved_incarnation(ow) ? newest : 0;
}

bool control_chosen_copy(const struct onward *ow, struct copy_id *copy)
{
    const struct copyset_entry *first = ow->control->copies.list;
    if (ow->control->copies.count == 0)
        return false;
    *copy = (struct copy_id){.incarnation = first->incarnation,
                             .epoch = first->epoch,
                             .step = first->step,
                             .shard_count = first->shard_count};
    return true;
}

void control_release_copies(struct onward *ow)
{
    free(ow->control->copies.list);
    json_decref(ow->control->copies.unlisted_hosts);
}
