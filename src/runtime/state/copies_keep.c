/* copies_keep.c - decides which shard copies to keep; see copies.h.
 *
 * The newest set that all workers have written always stays. With several hosts, the newest set
 * that reached the partners stays too, on both sides. Older sets are removed as soon as the workers
 * agree. If a new set does not fit, a checkpoint that is at least as new replaces the kept sets. */
#include "runtime/state/copies_keep.h"

#include "runtime/state/state.h"

/* An earlier epoch's set is given up after this many sets in a row failed to reach the partners. */
enum { FLIGHT_TRIES = 3 };

static void prune(const struct onward *ow, saved_is_old *is_old, void *context)
{
    struct saved_place place = handle_place(ow);
    saved_prune(&place, SAVED_COPIES, is_old, context, NULL);
}

static bool is_of_epoch(const struct onward *ow, const struct copy_id *id)
{
    return id->incarnation == ow->run.incarnation && id->epoch == ow->role.epoch;
}

static bool is_of_epoch_before(void *context, const struct saved_file *file)
{
    const struct copy_id *id = &file->id;
    const struct onward *ow = context;
    return copy_is_before(id, ow->run.incarnation, ow->role.epoch);
}

/* Selects this worker's copies that belong to no kept set. Also selects received copies that are
 * older than the newest fully transferred set. */
static bool is_done_with(void *context, const struct saved_file *file)
{
    const struct copy_id *id = &file->id;
    const struct onward *ow = context;
    const struct copies *copies = &ow->state->copies;
    if (!is_of_epoch(ow, id))
        return false;
    if (id->is_partner)
        return id->step < copies->flight.sent_step;
    return id->shard == (uint32_t)ow->role.rank && id->step != copies->whole_step &&
           id->step != copies->flight.sent_step && id->step != copies->flight.step;
}

struct making_room {
    struct onward *ow;
    int64_t saved_step; /* newest checkpoint that all workers know of; -1: none */
};

static bool is_in_the_way(void *context, const struct saved_file *file)
{
    const struct copy_id *id = &file->id;
    struct making_room *making = context;
    const struct copy_id *from = &making->ow->state->copies.from;
    bool is_of_set = from->shard_count > 0 && id->incarnation == from->incarnation &&
                     id->epoch == from->epoch && id->step == from->step;
    return is_of_epoch_before(making->ow, file) && !(is_of_set && from->step > making->saved_step);
}

/* Removes the sets of earlier epochs, except the set that this epoch began from. That set goes too
 * if the checkpoint of saved_step is at least as new. */
static void remove_those_before(struct onward *ow, int64_t saved_step)
{
    struct making_room making = {ow, saved_step};
    if (!ow->state->copies.is_swept)
        prune(ow, is_in_the_way, &making);
}

static bool is_saved(void *context, const struct saved_file *file)
{
    const struct copy_id *id = &file->id;
    struct making_room *making = context;
    return is_of_epoch(making->ow, id) && id->step <= making->saved_step;
}

/* Removes this epoch's sets if the checkpoint is at least as new as every complete set. */
static void remove_those_saved(struct onward *ow, int64_t saved_step)
{
    struct copies *copies = &ow->state->copies;
    struct making_room making = {ow, saved_step};
    if (saved_step < copies->whole_step || saved_step < copies->flight.sent_step)
        return;
    prune(ow, is_saved, &making);
    copies->whole_step = copies->flight.sent_step = -1;
}

void copies_make_room(struct onward *ow, const struct copies_agreement *agreed)
{
    struct copies *copies = &ow->state->copies;
    /* The set that this epoch began from may not have reached the partners. A host that is lost
     * now then needs the set before. */
    if (!agreed->lacks_room && copies->cadence.failures > 0)
        return;
    if (agreed->lacks_room) {
        remove_those_before(ow, agreed->saved_step);
        remove_those_saved(ow, agreed->saved_step);
    } else if (!copies->is_trimmed && copies->from.shard_count > 0) {
        remove_those_before(ow, -1);
    }
    copies->is_trimmed = true;
}

void copies_settle(struct onward *ow, const struct copies_agreement *agreed)
{
    struct copies *copies = &ow->state->copies;
    struct flight *flight = &copies->flight;
    if (copies->newest_step >= 0 && agreed->newest_is_whole)
        copies->whole_step = copies->newest_step;
    copies->newest_step = -1;
    if (flight->step >= 0 && agreed->flight_ended) {
        flight->failures = agreed->flight_is_whole ? 0 : flight->failures + 1;
        if (agreed->flight_is_whole)
            flight->sent_step = flight->step;
        flight->step = -1;
    }
    prune(ow, is_done_with, ow);
    bool is_safe =
        copies->whole_step >= 0 &&
        (flight_is_needless(flight) || flight->sent_step >= 0 || flight->failures >= FLIGHT_TRIES);
    if (is_safe && !copies->is_swept) {
        prune(ow, is_of_epoch_before, ow);
        copies->is_swept = true;
    }
}
