/* lost_hosts.c - see lost_hosts.h. */
#include "launch/supervise/lost_hosts.h"

#include <stdio.h>

#include "launch/supervise/notify.h"
#include "launch/supervise/supervise_internal.h"

/* Losses this soon after a restart count as part of the outage that caused the restart. */
static const double same_outage_s = 1;

static void give_up(struct supervisor *s, struct place *place)
{
    char text[PLACES_REASON_BYTES];
    snprintf(text, sizeof text, "host %.80s was lost: the task goes on without it",
             place->host.name);
    allot_drop(s->settings->allotment, place);
    supervise_warn(s, text);
    notify_tell(s->settings->notify, &(struct notification){.event = "host-lost",
                                                            .text = text,
                                                            .hosts = place->host.name,
                                                            .step = s->watch.status.step,
                                                            .exit_code = -1});
}

bool lost_hosts_is_gone(const struct supervisor *s, const struct place *place)
{
    const char *name = *place->own_name ? place->own_name : place->host.name;
    return !place->is_local && !place->returned && detector_lost_host(&s->detector, name);
}

void lost_hosts_look(struct supervisor *s)
{
    struct allotment *allotment = s->settings->allotment;
    if (!command_may_outlive_hosts(&allotment->command) || !mpirun_lost(&s->mpirun, NULL))
        return;
    for (uint32_t i = 0; i < allotment->places.count; i++) {
        struct place *place = &allotment->places.list[i];
        if (place->usable && lost_hosts_is_gone(s, place))
            give_up(s, place);
    }
}

bool lost_hosts_was_heard(const struct supervisor *s, const struct place *place)
{
    return detector_heard(&s->detector, place->host.name, s->timing.down_s) ||
           detector_heard(&s->detector, place->own_name, s->timing.down_s);
}

void lost_hosts_expect_answers(struct supervisor *s)
{
    struct places *places = &s->settings->allotment->places;
    for (uint32_t i = 0; i < places->count; i++) {
        struct place *place = &places->list[i];
        bool was_lost = mpirun_lost(&s->mpirun, place) && !place->returned;
        bool was_good = place->usable || place->returned;
        bool was_heard = lost_hosts_was_heard(s, place);
        place->is_expected = !was_lost && ((s->restart.lost_nothing && was_good) || was_heard);
    }
}

bool lost_hosts_spread(struct supervisor *s)
{
    struct allotment *allotment = s->settings->allotment;
    bool was_brief =
        s->watch.seen ? timing_ran_s(&s->timing) < same_outage_s : !timing_has_opened(s);
    if (!was_brief || allotment->hosts.count < 2 ||
        rundir_check_fence(s->settings->rundir, NULL) != ONWARD_OK)
        return false;
    lost_hosts_expect_answers(s);
    allot_probe(allotment, s->incarnation + 1, false);
    /* The number of hosts must fall each time, so hosts that come and go get no free restarts. */
    return places_count_usable(&allotment->places) < allotment->hosts.count;
}
