/* plan.c - chooses the hosts of the next mpirun, and decides when it should replace the running
 * one.
 *
 * The controller spawns on the hosts of the running mpirun, which can neither release a host nor
 * take a new one. So hosts come and go by a new mpirun. That costs resident programs one short
 * pause, and they get it at once. Other programs start again, so they get it only when it pays
 * (refill.h). */
#include "core/supervisor/internal.h"

enum { SOONER = 10 }; /* how much less a task waits that cannot work meanwhile */

static uint32_t smaller(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

/* A hand-over relies on the working hosts, even if one leaves the list meanwhile. */
static enum host_standing standing_of(const struct supervisor *s,
                                      const struct supervised_host *host)
{
    bool is_kept = s->changeover.is_handover && host->share > 0;
    bool is_needed = host->is_held_back || (is_kept && host->standing == STANDING_UNLISTED);
    return is_needed ? STANDING_LISTED : host->standing;
}

/* Totals the slots of the hosts of one standing. Hosts without a keeper count only if `all`. */
static uint32_t count_slots(const struct supervisor *s, enum host_standing standing, bool all)
{
    uint32_t slots = 0;
    for (const struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++)
        if (standing_of(s, host) == standing && (all || supervisor_host_answers(host)))
            slots += host->slots;
    return slots;
}

static bool needs_unlisted(const struct supervisor *s)
{
    return count_slots(s, STANDING_LISTED, false) < s->policy.min_workers;
}

uint32_t supervisor_wanted_members(const struct supervisor *s)
{
    uint32_t members = s->wanted;
    for (const struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++)
        members += host->is_held_back ? host->share : 0;
    return members;
}

uint32_t supervisor_fitting_members(const struct supervisor *s)
{
    uint32_t slots = count_slots(s, STANDING_LISTED, false);
    slots += needs_unlisted(s) ? count_slots(s, STANDING_UNLISTED, false) : 0;
    return smaller(slots, supervisor_wanted_members(s));
}

/* A new task must fit, and a user who gave --wait prefers other hosts to crowded ones. Members that
 * only save their state on crowded hosts do that waiting themselves. */
bool supervisor_oversubscribes(const struct supervisor *s)
{
    return s->policy.may_oversubscribe && (s->policy.wait_s <= 0 || s->policy.refills_soon) &&
           (s->starts > 0 || !s->policy.is_new);
}

static bool has_staying_host(const struct supervisor *s)
{
    for (const struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++)
        if (supervisor_host_answers(host) && host_states_is_eligible(host) && !host->is_held_back)
            return true;
    return false;
}

/* Hosts that all leave have no time for further steps, and suffice only for a last save. */
bool plan_has_enough(const struct supervisor *s)
{
    uint32_t members = supervisor_fitting_members(s);
    bool can_work =
        has_staying_host(s) && (members >= s->policy.min_workers || supervisor_oversubscribes(s));
    return members > 0 && (can_work || s->stop.only_saves);
}

/* Returns a host's share after all shares have grown alike to min_workers. `before` is the sum of
 * the earlier hosts' shares, and `fitting` that of all. */
static uint32_t stretch(const struct supervisor *s, uint32_t before, uint32_t share,
                        uint32_t fitting)
{
    uint64_t ranks = s->policy.min_workers;
    if (!supervisor_oversubscribes(s) || fitting == 0 || fitting >= ranks)
        return share;
    return (uint32_t)((before + share) * ranks / fitting - before * ranks / fitting);
}

/* A host's room falls into tiers, which the plan fills in order. Programs that work come first,
 * then programs that have started, then free slots. So no program starts twice. The three tiers of
 * unlisted hosts follow those of listed hosts. */
enum { TIERS_OF_HOST = 3, TIERS = 2 * TIERS_OF_HOST };

/* Returns the first of the host's tiers. */
static uint32_t split_room(const struct supervisor *s, const struct supervised_host *host,
                           bool with_unlisted, uint32_t sizes[TIERS_OF_HOST])
{
    bool is_listed = standing_of(s, host) == STANDING_LISTED;
    bool is_meant = is_listed || (with_unlisted && host->standing == STANDING_UNLISTED);
    uint32_t room = is_meant && supervisor_host_answers(host) ? host->slots : 0;
    uint32_t started = smaller(host->programs, room);
    /* A host that is undrained during a hand-over must not displace the hosts with the state. */
    bool is_left_out = s->changeover.is_handover && host->next_share == 0;
    sizes[0] = is_left_out ? 0 : smaller(host->share, started);
    sizes[1] = started - sizes[0];
    sizes[2] = room - started;
    return is_listed ? 0 : TIERS_OF_HOST;
}

/* Tasks that are not resident get all slots, into which their controller may spawn. */
bool plan_make(struct supervisor *s)
{
    bool with_unlisted = needs_unlisted(s), has_changed = false;
    uint32_t members = supervisor_fitting_members(s), quotas[TIERS] = {0}, sizes[TIERS_OF_HOST];
    uint32_t fitting = members, planned = 0;
    for (const struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++) {
        uint32_t first = split_room(s, host, with_unlisted, sizes);
        for (uint32_t i = 0; i < TIERS_OF_HOST; i++)
            quotas[first + i] += sizes[i];
    }
    for (uint32_t i = 0; i < TIERS && s->policy.is_resident; i++) {
        quotas[i] = smaller(quotas[i], members);
        members -= quotas[i];
    }
    for (struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++) {
        uint32_t first = split_room(s, host, with_unlisted, sizes), share = 0;
        for (uint32_t i = 0; i < TIERS_OF_HOST; i++) {
            uint32_t taken = smaller(sizes[i], quotas[first + i]);
            quotas[first + i] -= taken;
            share += taken;
        }
        uint32_t stretched = stretch(s, planned, share, fitting);
        planned += share;
        has_changed |= stretched != host->next_share;
        host->next_share = stretched;
    }
    return has_changed;
}

/* Members on unlisted hosts count as missing unless they fit on the working listed hosts, so that
 * replacements are sought. So do members beyond their host's slots. */
static uint32_t count_missing(const struct supervisor *s, uint32_t slots)
{
    uint32_t staying = 0, unlisted = 0, present = s->run.progress.members;
    for (const struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++) {
        staying += host->standing == STANDING_LISTED ? host->share : 0;
        unlisted += host->standing == STANDING_UNLISTED ? host->share : 0;
        if (supervisor_oversubscribes(s) && host->share > host->slots)
            present -= smaller(present, host->share - host->slots);
    }
    present -= smaller(unlisted, present > staying ? present - staying : 0);
    uint32_t asked = smaller(slots, s->wanted);
    return asked > present ? asked - present : 0;
}

uint32_t supervisor_missing_members(const struct supervisor *s)
{
    return count_missing(s, count_slots(s, STANDING_LISTED, false));
}

bool plan_lacks_hosts(const struct supervisor *s)
{
    return count_missing(s, count_slots(s, STANDING_LISTED, true)) > 0;
}

static bool has_leaving_host(const struct supervisor *s)
{
    for (uint32_t i = 0; i < s->host_count; i++)
        if (s->hosts[i].standing == STANDING_LEAVING && s->hosts[i].state == HOST_WORKING)
            return true;
    return false;
}

/* Totals the slots of the listed hosts that answer, and that the running mpirun lacks. */
static uint32_t count_slots_outside(const struct supervisor *s)
{
    uint32_t slots = 0;
    for (const struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++)
        if (host->standing == STANDING_LISTED && supervisor_host_answers(host) &&
            host->state != HOST_WORKING)
            slots += host->slots;
    return slots;
}

/* Counts the missing members that only a new mpirun can bring. */
static uint32_t count_beyond_spawns(const struct supervisor *s)
{
    uint32_t missing = supervisor_missing_members(s);
    uint32_t slots = count_slots(s, STANDING_LISTED, false), asked = smaller(slots, s->wanted);
    uint32_t inside = slots - count_slots_outside(s);
    bool spawns = !s->run.progress.cannot_spawn && (s->policy.refills || s->refill.is_asked);
    return spawns ? smaller(missing, asked - smaller(asked, inside)) : missing;
}

/* A task that does no work meanwhile loses nothing by a restart. */
static bool does_restart_pay(const struct supervisor *s, uint32_t missing)
{
    double left_s = s->run.progress.left_s, job_left_s = s->policy.job_end_s - s->now_s;
    if (s->policy.job_end_s > 0 && job_left_s > 0 && (left_s <= 0 || job_left_s < left_s))
        left_s = job_left_s;
    return s->policy.refills_soon ||
           refill_pays(s->run.setup_s, (double)missing / supervisor_fitting_members(s),
                       s->now_s - s->refill.since_s, left_s);
}

/* A restart for another reason may replace the missing members first, hence the delay. */
enum change plan_find_change(struct supervisor *s)
{
    struct refill *refill = &s->refill;
    uint32_t missing = count_beyond_spawns(s);
    double ran_s = s->now_s - s->run.begun_s, wait_s = refill_wait_s(refill, ran_s);
    wait_s /= s->policy.refills_soon ? SOONER : 1;
    refill->is_asked &= plan_lacks_hosts(s);
    refill->since_s = !plan_lacks_hosts(s) ? 0 : refill->since_s > 0 ? refill->since_s : s->now_s;
    if (has_leaving_host(s))
        return CHANGE_HOSTS_LEAVE;
    bool is_urgent = refill->is_asked || s->policy.is_resident;
    if (missing == 0 || !(is_urgent || does_restart_pay(s, missing)))
        return CHANGE_NONE;
    if (count_slots_outside(s) > 0 && (refill->is_asked || s->policy.takes_back) &&
        (is_urgent || ran_s > wait_s))
        return CHANGE_HOSTS_COME;
    bool refills = s->run.progress.cannot_spawn && (refill->is_asked || s->policy.refills);
    return refills && (is_urgent || s->now_s - refill->since_s > wait_s) ? CHANGE_REFILL
                                                                         : CHANGE_NONE;
}
