/* early.c - restarts mpirun while the hosts are still being probed.
 *
 * A probe followed by a start would cost two round trips of the agent. So the start goes at once to
 * the hosts that seem alive: their heartbeats were recent, they confirmed the freeze (freeze.h),
 * and neither mpirun nor the members reported them lost. The new controller waits for the claim of
 * its incarnation. The launcher claims it once the hosts have answered and hold no process of the
 * previous incarnation.
 *
 * If the answers differ from the guess, the launcher kills this start and makes another. Members of
 * the killed start may live for a moment longer, so the claim names the start that it is for.
 *
 * A program without libonward cannot wait for the claim, so it is never started early. The
 * previous incarnation might still be writing its restart files. */
#include "launch/supervise/early.h"

#include "launch/supervise/lost_hosts.h"
#include "launch/supervise/supervise_internal.h"

/* Marks the hosts that seem alive as usable. Returns false if they have too few slots. */
static bool choose(struct supervisor *s)
{
    struct allotment *allotment = s->settings->allotment;
    struct places *places = &allotment->places;
    for (uint32_t i = 0; i < places->count; i++) {
        struct place *place = &places->list[i];
        place->usable = place->is_expected && !place->retired && !place->drained &&
                        !place->is_mute && !lost_hosts_is_gone(s, place);
    }
    uint32_t slots = places_spare_unlisted(places, allotment->min_workers);
    return places->count > 0 && slots >= allotment->min_workers;
}

bool early_begin(struct supervisor *s)
{
    int64_t next = s->incarnation + 1;
    if (s->plain.settings || s->stopping.count || !choose(s))
        return false;
    mpirun_name_start(&s->mpirun, s->settings->rundir);
    if (allot_command(s->settings->allotment, next, NULL) != ONWARD_OK)
        return false;
    s->mpirun.is_early = supervise_start(s, next, NULL) == ONWARD_OK;
    return s->mpirun.is_early;
}

bool early_settle(struct supervisor *s, bool wanted)
{
    if (wanted && !s->stopping.count && allot_fits(s->settings->allotment))
        return true;
    supervise_kill(s);
    detector_disown(&s->detector);
    s->mpirun.is_early = false;
    return false;
}
