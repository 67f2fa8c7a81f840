/* copies.c - schedules, writes and lists the node-local copies of shards; see copies.h. */
#include "runtime/state/copies.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/idle.h"
#include "core/cadence.h"
#include "runtime/member/handle.h"
#include "runtime/member/marks.h"
#include "runtime/state/host_room.h"
#include "runtime/state/shards.h"
#include "runtime/state/state.h"

/* ---- obsolete copies ----
 * Removes shard copies once all workers agree that they are obsolete.
 *
 * The newest set that all workers have written always stays. With several hosts, the newest set
 * that reached the partners stays too, on both sides. Older sets are removed as soon as the workers
 * agree. Once no copies fit any more, a checkpoint that is at least as new replaces the kept sets.
 */

struct copies_agreement {
    int64_t interval;     /* steps to the next copy */
    bool newest_is_whole; /* every worker wrote its newest copy */
    bool flight_ended, flight_is_whole;
    bool wants_plan, lacks_pages;
    uint64_t bytes; /* of the largest part */
    struct cadence_sample sample;
};

/* An earlier epoch's set is given up after this many sets in a row failed to reach the partners. */
enum { FLIGHT_TRIES = 3 };

static bool is_large(const struct onward *ow)
{
    return own_state_loan(ow) ? own_state_loan(ow)->is_large : ow->state->copies.room.is_large;
}

static void prune(const struct onward *ow, saved_is_old *is_old, void *context)
{
    struct saved_place place = handle_place(ow);
    saved_prune(&place, SAVED_COPIES, is_old, context, NULL);
}

static bool is_of_epoch(const struct onward *ow, const struct copy_id *id)
{
    return id->incarnation == ow->run.incarnation && id->epoch == ow->role.epoch;
}

/* A lineup that has gone back may have reached only some hosts of a newer set. The next start may
 * reach all, so that set stays until the lineup has caught up. A rank's own state lacks the room,
 * and so does a large one.
 */
static bool is_of_epoch_before(void *context, const struct saved_file *file)
{
    const struct copy_id *id = &file->id;
    struct onward *ow = context;
    if (!copy_is_before(id, ow->run.incarnation, ow->role.epoch))
        return false;
    bool stays = copy_is_ahead(id, ow->run.incarnation, ow->complete_step) &&
                 !file->is_unfinished && !own_state_is_used(ow) && !is_large(ow);
    ow->state->copies.has_newer_set |= stays;
    return !stays;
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
    return served_worker(&ow->served, id->shard) == ow->role.rank &&
           id->step != copies->whole_step && id->step != copies->flight.sent_step &&
           id->step != copies->flight.step;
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

/* Removes dispensable sets before a new copy is written. */
static void copies_make_room(struct onward *ow)
{
    struct copies *copies = &ow->state->copies;
    /* The set that this epoch began from may not have reached the partners. A host that is lost
     * now then needs the set before. */
    bool may_trim = own_state_is_used(ow) || is_large(ow) || flight_is_needless(&copies->flight);
    if (copies->cadence.failures > 0 || !may_trim)
        return;
    if (!copies->is_trimmed && copies->from.shard_count > 0)
        remove_those_before(ow, -1);
    copies->is_trimmed = true;
}

/* Records the agreement, and removes the copies that are no longer needed. */
static void copies_settle(struct onward *ow, const struct copies_agreement *agreed)
{
    struct copies *copies = &ow->state->copies;
    struct flight *flight = &copies->flight;
    if (copies->newest_step >= 0 && agreed->newest_is_whole)
        copies->whole_step = copies->newest_step;
    copies->newest_step = copies->written_step = -1;
    if (flight->step >= 0 && agreed->flight_ended) {
        flight->failures = agreed->flight_is_whole ? 0 : flight->failures + 1;
        if (agreed->flight_is_whole)
            flight->sent_step = flight->step;
        else if (is_large(ow)) /* The next set needs the room of the one that has arrived. */
            flight->sent_step = -1;
        flight->step = -1;
    }
    prune(ow, is_done_with, ow);
    bool is_safe =
        copies->whole_step >= 0 && (flight_is_needless(flight) || flight->sent_step >= 0 ||
                                    flight->failures >= (is_large(ow) ? 1 : FLIGHT_TRIES));
    if (is_safe && (!copies->is_swept || copies->has_newer_set)) {
        copies->has_newer_set = false;
        prune(ow, is_of_epoch_before, ow);
        copies->is_swept = true;
    }
}

/* ---- new copies ---- */

/* Writing copies may take 1 / COST_DIVISOR of the time. */
enum { COST_DIVISOR = 100, PAGES_COST_DIVISOR = 20, MAX_INTERVAL = 1000000 };

/* A copy that finds no room counts as at least this slow, so it is not retried after every step. */
static const int64_t NO_ROOM_COST_NS = 10000000;

/* After an ordered copy, a worker waits only this long for the planned change. A worker that has
 * not stopped by then may be in the next step, waiting for this one. */
static const int64_t HOLD_NS = 500000000, MAX_MORE_HOLD_NS = 5000000000;

static struct copy_id own_id(const struct onward *ow, uint32_t part)
{
    const struct own_shard shard = own_state_shard(ow, part);
    return (struct copy_id){.incarnation = ow->run.incarnation,
                            .epoch = ow->role.epoch,
                            .step = ow->complete_step,
                            .shard = shard.index,
                            .shard_count = shard.count};
}

static void plan_next(struct onward *ow)
{
    struct copies *copies = &ow->state->copies;
    const struct own_loan *loan = own_state_loan(ow);
    int64_t fixed = copies->cadence.is_each_step ? 1 : ow->options.local_steps;
    copies->next_step =
        fixed > 0 ? (ow->complete_step / fixed + 1) * fixed : ow->complete_step + copies->interval;
    if (copies->failed_step > ow->complete_step && copies->failed_step < copies->next_step)
        copies->next_step = copies->failed_step;
    /* A script has gone on while its copy was written. */
    copies->begin_ns = loan && loan->bytes ? loan->filled_ns : clock_ns();
    copies->begin_step = ow->complete_step;
}

/* The cadence adapts only if the user has fixed neither the failures nor the interval. */
static struct cadence first_cadence(const struct onward *ow)
{
    int64_t failures = ow->options.host_failures;
    bool is_fixed = failures == CADENCE_AUTO && ow->options.local_steps > 0;
    return cadence_begin(is_fixed || ow->role.rank < 0 || !shards_any(ow) ? 0 : failures);
}

/* Counts the steps whose sets are safe. A step that has counted once stays counted. */
static void count_steps(struct onward *ow)
{
    const struct copies *copies = &ow->state->copies;
    const struct flight *flight = &copies->flight;
    int64_t safe = flight_is_needless(flight) ? copies->whole_step : flight->sent_step;
    int64_t counted = marks_counted_step(ow);
    mark_counted_limit(ow, !copies->cadence.is_each_step ? -1 : safe > counted ? safe : counted);
}

/* The controller counts the failures, and each member has its state from the opening. */
static void recall_failures(struct onward *ow)
{
    struct controller *core = controller_load(ow->heritage.core, ow->heritage.core_size);
    if (!core)
        return;
    const struct controller_interval seen = controller_get_interval(core);
    controller_destroy(core);
    ow->state->copies.failures = seen.failures;
    ow->state->copies.observed_since_ns = clock_ns() - 1000 * seen.observed_us;
}

/* A task that has only one host uses the option for its copies after each step. */
static void check_host_failures(struct onward *ow)
{
    struct copies *copies = &ow->state->copies;
    char text[WARNING_BYTES];
    int64_t failures = copies->cadence.failures;
    uint32_t hosts = copies->flight.to_count;
    if (hosts >= failures || (hosts == 0 && !strchr(ow->options.hosts, ',')))
        return;
    snprintf(text, sizeof text,
             "--host-failures %d does not hold: the copies reach %u other host%s, expected %d. Run "
             "on %d hosts%s",
             (int)failures, hosts, hosts == 1 ? "" : "s", (int)failures, (int)failures + 1,
             own_state_is_used(ow) ? "" : ", or let --spares start a process on each free host");
    worker_note_warning(ow, text);
}

void copies_opened(struct onward *ow, const struct copy_id *from, int64_t steps_lost, bool is_first)
{
    int64_t saved_step = ow->state->copies.saved_step;
    /* Forget a checkpoint newer than complete_step: the change could not restore it. */
    bool is_usable = saved_step > 0 && saved_step <= ow->complete_step;
    ow->state->copies = (struct copies){.whole_step = -1,
                                        .newest_step = -1,
                                        .written_step = -1,
                                        .ordered_step = -1,
                                        .from = *from,
                                        .interval = 1,
                                        .settle_step = INT64_MAX,
                                        .cost_ns = ow->state->copies.cost_ns,
                                        .measured_ns = ow->state->copies.measured_ns,
                                        .room = ow->state->copies.room,
                                        .flight = ow->state->copies.flight,
                                        .cadence = first_cadence(ow),
                                        .saved_step = is_usable ? saved_step : -1};
    if (own_state_loan(ow)) {
        recall_failures(ow);
        ow->state->copies.failed_step = ow->complete_step + steps_lost;
    }
    unread_forget(ow);
    flight_opened(ow);
    copies_room_opened(ow);
    if (is_first && ow->role.rank == 0)
        check_host_failures(ow);
    ow->state->copies.times.processor_ns = partner_processor_ns(flight_partner(ow));
    plan_next(ow);
    mark_counted_limit(ow, -1);
    count_steps(ow);
    /* After a loss a shard may be left on one host only, so the first set does not wait a step. */
    if (ow->state->copies.cadence.failures > 0 && ow->complete_step > 0)
        ow->state->copies.next_step = ow->complete_step;
}

static void measure_step(struct onward *ow)
{
    struct copies *copies = &ow->state->copies;
    int64_t passed_ns = clock_ns() - copies->begin_ns - own_state_filling_ns(ow),
            steps = ow->complete_step - copies->begin_step;
    copies->times.step_ns = steps > 0 && passed_ns > steps ? passed_ns / steps : 1;
}

/* Returns the number of steps between copies that keeps their cost within COST_DIVISOR's limit. */
static int64_t wanted_interval(const struct onward *ow)
{
    const struct copies *copies = &ow->state->copies;
    int64_t mtbf_ns =
        copies->failures > 0 ? (clock_ns() - copies->observed_since_ns) / copies->failures : 0;
    int64_t interval_ns = own_state_loan(ow) ? cadence_interval_ns(&copies->costs, mtbf_ns)
                                             : copies->cost_ns * COST_DIVISOR;
    int64_t interval = interval_ns / copies->times.step_ns + 1;
    int64_t longest = own_state_longest_interval(ow, copies->times.step_ns);
    interval = interval < longest ? interval : longest;
    return interval < MAX_INTERVAL ? interval : MAX_INTERVAL;
}

/* A rank's own state has COST_DIVISOR's limit for all of its work. Removing and sending a copy take
 * about as long as making it. */
static int64_t cost_of_copy_ns(const struct onward *ow, int64_t write_ns)
{
    return own_state_is_used(ow) ? 2 * (own_state_filling_ns(ow) + write_ns) : write_ns;
}

/* One slow copy must not put the next one far off, and the first copy also loads HDF5. So the
 * cheaper of the last two counts. A rank's own state may grow from one copy to the next. */
static void note_cost(struct onward *ow, int64_t cost_ns)
{
    struct copies *copies = &ow->state->copies;
    bool is_doubted = cost_ns > copies->measured_ns && !own_state_is_used(ow);
    copies->cost_ns = is_doubted ? copies->measured_ns : cost_ns;
    copies->measured_ns = cost_ns;
}

static int64_t threads_ns(void)
{
    return background_own_ns() + background_helpers_ns();
}

/* A script waits only for its snapshot. The transfer's costs are those of the copy before. */
static void measure_costs(struct onward *ow, int64_t write_ns)
{
    struct copies *copies = &ow->state->copies;
    struct partner *partner = flight_partner(ow);
    const struct copies_clocks before = copies->clocks,
                               now = {clock_ns(), idle_ns(atomic_load(&ow->marks.now.program)),
                                      partner_processor_ns(partner)};
    double core_ns = (double)(now.wall_ns - before.wall_ns) * own_state_ranks_on_host(ow);
    uint32_t threads = background_count_threads(own_state_shard_count(ow));
    copies->clocks = now;
    copies->costs = (struct cadence_costs){
        .standstill_ns = own_state_filling_ns(ow),
        .processor_ns = (write_ns + now.partner_ns - before.partner_ns) / threads,
        .transfer_ns = flight_is_needless(&copies->flight) ? 0 : partner_transfer_ns(partner),
        .idle_cores = before.wall_ns > 0 ? (double)(now.idle_ns - before.idle_ns) / core_ns : 0};
}

struct storing {
    struct onward *ow;
    _Atomic uint64_t bytes;
};

static int write_in_tier(struct onward *ow, enum storage_tier tier, const struct copy_id *id,
                         const struct checkpoint_array *arrays, uint64_t *bytes,
                         struct error *error)
{
    char buffer[PATH_MAX], path[PATH_MAX];
    struct saved_place local = handle_place(ow), place = host_room_place(ow, tier, buffer);
    int code =
        tier == STORAGE_LOCAL ? copies_files_write(ow, id, bytes, error) : ONWARD_ERR_ARGUMENT;
    if (code != ONWARD_ERR_ARGUMENT)
        return code;
    code = tier == STORAGE_LOCAL ? ONWARD_OK : host_room_make(ow, tier, path, error);
    if (code == ONWARD_OK && !copy_has_room(&place, shards_copy_bytes(ow)))
        code = error_set(error, ONWARD_ERR_NO_SPACE, "%.60s has no space left in %.160s", ow->host,
                         place.directory);
    return code == ONWARD_OK
               ? copy_write_in(&local, &place, id, arrays, ow->array_count, bytes, error)
               : code;
}

static int store_copy(void *context, uint32_t part, struct error *error)
{
    struct storing *storing = context;
    struct onward *ow = storing->ow;
    const struct own_shard shard = own_state_shard(ow, part);
    struct saved_place place = handle_place(ow);
    struct copy_id id = own_id(ow, part);
    uint64_t bytes = 0;
    int code = shard.loan && shard.loan->file.path && !shard.loan->is_shard
                   ? copy_adopt(&place, &id, shard.arrays, 1, &shard.loan->file, &bytes, error)
                   : ONWARD_ERR_ARGUMENT;
    if (code == ONWARD_ERR_ARGUMENT)
        code = write_in_tier(ow, storage_own_tier(ow->state->copies.room.plan), &id, shard.arrays,
                             &bytes, error);
    storing->bytes += bytes;
    return code;
}

static void write_copy(struct onward *ow)
{
    struct copies *copies = &ow->state->copies;
    struct error error = {0};
    int64_t begin_ns = clock_ns(), used_ns = threads_ns();
    struct storing storing = {.ow = ow};
    int code = own_state_for_each(ow, store_copy, &storing, &error);
    copies->bytes = storing.bytes;
    if (own_state_loan(ow))
        measure_costs(ow, threads_ns() - used_ns);
    if (code != ONWARD_ERR_NO_SPACE)
        note_cost(ow, cost_of_copy_ns(ow, clock_ns() - begin_ns));
    else if (copies->cost_ns < NO_ROOM_COST_NS)
        copies->cost_ns = NO_ROOM_COST_NS;
    copies->newest_step = ow->complete_step;
    copies->written_step = code == ONWARD_OK ? ow->complete_step : -1;
    bool is_news = code != ONWARD_OK && !copies->has_failed;
    copies->has_failed = code != ONWARD_OK;
    if (code == ONWARD_ERR_NO_SPACE && !own_state_loan(ow)) /* The next plan reports it. */
        copies->room.failure = error;
    else if (is_news)
        worker_warn(ow, error.text);
}

/* Combines the workers' views by taking the maximum of each value. Returns false after a loss. */
static bool agree(struct onward *ow, struct copies_agreement *agreed)
{
    struct copies *copies = &ow->state->copies;
    const struct copies_times *times = &copies->times;
    struct partner *partner = copies->flight.partner;
    bool is_under_way = flight_is_under_way(ow);
    int64_t values[] = {wanted_interval(ow),
                        copies->has_failed,
                        is_under_way,
                        copies->flight.has_failed || copies->flight.lacks_partner,
                        copies_room_wants_plan(ow),
                        (int64_t)shards_copy_bytes(ow),
                        times->step_ns,
                        times->work_ns + partner_processor_ns(partner) - times->processor_ns,
                        flight_is_needless(&copies->flight) ? 0 : partner_transfer_ns(partner),
                        times->wait_ns > 0 ? clock_ns() - times->wait_ns : 0,
                        own_state_lacks_pages(ow)};
    if (transport_max(ow->transport, values, sizeof values / sizeof *values) != ONWARD_OK) {
        transport_note_loss(ow->transport);
        return false;
    }
    *agreed = (struct copies_agreement){.interval = values[0],
                                        .newest_is_whole = !values[1],
                                        .flight_ended = !values[2],
                                        .flight_is_whole = !values[3],
                                        .wants_plan = values[4] != 0,
                                        .lacks_pages = values[10] != 0,
                                        .bytes = (uint64_t)values[5]};
    agreed->sample =
        (struct cadence_sample){.step_ns = values[6],
                                .work_ns = values[7],
                                .transfer_ns = values[8],
                                .waited_ns = values[9],
                                .is_under_way = !agreed->flight_ended,
                                .has_failed = !agreed->newest_is_whole || !agreed->flight_is_whole};
    return true;
}

/* Schedules the next agreement, so that old copies can be removed before the next copy is due. The
 * wait starts at one step and doubles while the outcome of the write or the transfer is open. A
 * large state has no room for its next copy until then, so its wait stays short. */
static void plan_settling(struct onward *ow, bool is_new)
{
    struct copies *copies = &ow->state->copies;
    bool is_open = copies->newest_step >= 0 || copies->flight.step >= 0 || copies->awaits_pages;
    copies->settle_wait =
        is_new || copies->awaits_pages || is_large(ow) ? 1 : 2 * copies->settle_wait;
    copies->settle_step = is_open ? ow->complete_step + copies->settle_wait : INT64_MAX;
}

/* Lets the cadence judge the newest set. Returns true if the workers must wait for its transfer. */
static bool judge(struct onward *ow, const struct cadence_sample *sample)
{
    struct copies *copies = &ow->state->copies;
    bool was_each_step = copies->cadence.is_each_step;
    if (cadence_judge(&copies->cadence, sample)) {
        if (copies->times.wait_ns == 0)
            copies->times.wait_ns = clock_ns();
        return true;
    }
    copies->times = (struct copies_times){.step_ns = copies->times.step_ns,
                                          .processor_ns = partner_processor_ns(flight_partner(ow))};
    if (was_each_step && sample->has_failed && copies->cadence.failures > 0 && ow->role.rank == 0)
        worker_warn(ow, "--host-failures does not hold: a copy could not be written or sent. Steps "
                        "count without their copies until all of one step arrive");
    return false;
}

/* A byte of new pages takes about a nanosecond. A long step can afford to wait for them. */
bool copies_may_await_pages(const struct onward *ow, uint64_t bytes)
{
    const struct copies *copies = &ow->state->copies;
    return copies->cadence.failures <= 0 && ow->options.local_steps <= 0 &&
           bytes >= STORAGE_SMALL_BYTES &&
           (int64_t)bytes > copies->times.step_ns / PAGES_COST_DIVISOR;
}

enum set_outlook { SET_IS_READY, SET_AWAITS_PAGES, SET_IS_SKIPPED };

/* Collective. A loss skips the set. */
static enum set_outlook prepare_set(struct onward *ow, const struct copies_agreement *agreed)
{
    struct copies *copies = &ow->state->copies;
    if (agreed->lacks_pages)
        return SET_AWAITS_PAGES;
    if (agreed->wants_plan && !copies_room_plan(ow))
        return SET_IS_SKIPPED;
    copies_make_room(ow);
    copies->interval = agreed->interval;
    if (own_state_loan(ow) || (!copies->is_off && !is_large(ow)))
        return SET_IS_READY;
    /* A host has room for two large sets: the one that has arrived, and the one under way. */
    if (copies->is_off || copies->flight.step >= 0)
        return SET_IS_SKIPPED;
    int64_t awaits = copies_files_reserve(ow) && copies_may_await_pages(ow, shards_copy_bytes(ow));
    if (transport_max(ow->transport, &awaits, 1) == ONWARD_OK)
        return awaits ? SET_AWAITS_PAGES : SET_IS_READY;
    transport_note_loss(ow->transport);
    return SET_IS_SKIPPED;
}

/* The set follows the next step, because a rank with the block has not given its state. */
static void look_for_pages(struct onward *ow, const struct copies_agreement *agreed)
{
    struct copies *copies = &ow->state->copies;
    copies->awaits_pages = prepare_set(ow, agreed) == SET_AWAITS_PAGES;
    copies->next_step = copies->awaits_pages ? INT64_MAX : ow->complete_step + 1;
}

static void write_set(struct onward *ow, struct copies_agreement *agreed)
{
    struct copies *copies = &ow->state->copies;
    const struct copy_id id = own_id(ow, 0);
    enum set_outlook outlook = prepare_set(ow, agreed);
    if (outlook == SET_AWAITS_PAGES) {
        copies->awaits_pages = true;
        copies->cadence.is_each_step = false;
        copies->next_step = INT64_MAX;
    } else if (outlook == SET_IS_SKIPPED) {
        plan_next(ow);
    }
    if (outlook != SET_IS_READY)
        return;
    write_copy(ow);
    flight_begin(ow, &id, agreed->bytes);
    /* Once any worker begins the next step, a killed process must find all copies written. */
    if (copies->cadence.is_each_step && agree(ow, agreed)) {
        copies_settle(ow, agreed);
    } else if (own_state_is_used(ow) && agree(ow, agreed)) { /* The size may have changed. */
        copies->interval = agreed->interval;
        if (is_large(ow) && flight_is_needless(&copies->flight)) /* This frees the next file. */
            copies_settle(ow, agreed);
    }
    plan_next(ow);
}

/* The last set has no step to overlap with. */
static bool awaits_last_set(const struct onward *ow)
{
    const struct copies *copies = &ow->state->copies;
    return copies->cadence.is_each_step && ow->complete_step >= ow->options.step_count &&
           copies->flight.step >= 0;
}

bool copies_are_due(const struct onward *ow)
{
    return !ow->state->copies.is_off && ow->complete_step >= ow->state->copies.next_step;
}

void copies_write_now(struct onward *ow)
{
    struct copies_agreement agreed;
    if (ow->state->copies.begin_step < ow->complete_step && agree(ow, &agreed)) {
        copies_settle(ow, &agreed);
        write_set(ow, &agreed);
    }
}

void copies_restart_clock(struct onward *ow)
{
    struct copies *copies = &ow->state->copies;
    copies->begin_ns = clock_ns();
    copies->clocks =
        (struct copies_clocks){copies->begin_ns, idle_ns(atomic_load(&ow->marks.now.program)),
                               partner_processor_ns(flight_partner(ow))};
}

void copies_advance(struct onward *ow)
{
    ow->state->copies.next_step = ow->complete_step;
}

void copies_trim(struct onward *ow)
{
    remove_those_before(ow, ow->state->copies.saved_step);
}

static bool is_received(void *context, const struct saved_file *file)
{
    return is_of_epoch(context, &file->id) && file->id.is_partner;
}

void copies_follow_plan(struct onward *ow, enum storage_plan plan)
{
    struct copies *copies = &ow->state->copies;
    flight_direct(ow, storage_others_tier(plan));
    if (storage_own_tier(plan) != STORAGE_LOCAL)
        copies_files_release(ow);
    if (storage_others_tier(plan) == STORAGE_NOWHERE)
        prune(ow, is_received, ow);
    copies->is_off = storage_own_tier(plan) == STORAGE_NOWHERE;
    if (copies->is_off)
        copies->cadence = cadence_begin(0);
    count_steps(ow);
}

struct copies_outlook copies_outlook(const struct onward *ow)
{
    const struct copies *copies = &ow->state->copies;
    bool has_first = !copies->is_swept && copies->from.shard_count > 0;
    return (struct copies_outlook){
        .own_step = copies->whole_step < 0 && has_first ? copies->from.step : copies->whole_step,
        .sent_step = copies->flight.sent_step,
        .interval = copies->interval,
        .is_each_step = copies->cadence.is_each_step,
        .has_partners = !flight_is_needless(&copies->flight),
        .has_earlier_sets = !copies->is_swept};
}

int64_t copies_counted_step(const struct onward *ow)
{
    if (ow->role.rank < 0 || !shards_any(ow))
        return -1;
    int64_t written = copies_outlook(ow).own_step, counted = marks_counted_step(ow);
    return written < 0 ? 0 : written < counted ? written : counted;
}

bool copies_step(struct onward *ow)
{
    struct copies *copies = &ow->state->copies;
    struct copies_agreement agreed;
    const struct own_loan *loan = own_state_loan(ow);
    bool is_last = ow->complete_step >= ow->options.step_count;
    if (own_state_is_gone(ow)) { /* The last step gets no copy, and counts without one. */
        mark_counted_limit(ow, -1);
        return false;
    }
    bool is_due = copies_are_due(ow) && !own_state_is_absent(ow) && !(loan && loan->gets_no_copy);
    bool is_judged = is_due || awaits_last_set(ow);
    if ((!is_judged && ow->complete_step < copies->settle_step) ||
        (is_last && !copies->cadence.is_each_step) || !shards_any(ow))
        return false;
    if (copies->times.wait_ns == 0 &&
        (ow->complete_step > copies->begin_step || !copies->times.step_ns))
        measure_step(ow);
    if (copies->awaits_pages)
        own_state_look_for_pages(ow);
    if (!agree(ow, &agreed))
        return false;
    if (is_judged && judge(ow, &agreed.sample))
        return true;
    int64_t begin_ns = clock_ns();
    copies_settle(ow, &agreed);
    if (copies->awaits_pages)
        look_for_pages(ow, &agreed);
    else if (is_due && (!is_last || copies->cadence.is_each_step))
        write_set(ow, &agreed);
    copies->times.work_ns += clock_ns() - begin_ns;
    plan_settling(ow, is_due);
    count_steps(ow);
    return awaits_last_set(ow);
}

void copies_order(struct onward *ow, int64_t step)
{
    ow->state->copies.ordered_step = step;
    ow->state->copies.hold_until_ns = 0;
}

/* Returns how long to wait for the change. Other workers may write more slowly, so the wait grows
 * with the write time. The cap keeps a worker that waits for this one from seeming to hang. */
static int64_t hold_ns(int64_t write_ns)
{
    int64_t more_ns = 4 * write_ns;
    return HOLD_NS + (more_ns < MAX_MORE_HOLD_NS ? more_ns : MAX_MORE_HOLD_NS);
}

/* The agreements do not track this copy, so the next copies_settle removes it unless a regular copy
 * has the same step. A host without any room writes it into the run directory. */
int copies_write_extra(struct onward *ow)
{
    struct copies *copies = &ow->state->copies;
    struct copy_id id = own_id(ow, 0);
    struct error error = {0};
    if (!shards_any(ow) || copies->whole_step == id.step || copies->written_step == id.step ||
        copies->saved_step == id.step)
        return ONWARD_OK;
    int code = ONWARD_ERR_NO_SPACE;
    for (enum storage_tier tier = copies_files_have_free(ow) ? STORAGE_LOCAL
                                                             : copies_room_find_extra(ow);
         tier < STORAGE_TIER_COUNT && code != ONWARD_OK; tier++)
        code = write_in_tier(ow, tier, &id, ow->arrays, &copies->bytes, &error);
    if (code == ONWARD_OK)
        copies->written_step = id.step;
    else
        worker_warn(ow, error.text);
    return code;
}

static void write_ordered(struct onward *ow, struct message *told)
{
    int64_t begin_ns = clock_ns();
    told->code = copies_write_extra(ow);
    if (told->code == ONWARD_OK)
        ow->state->copies.hold_until_ns = clock_ns() + hold_ns(clock_ns() - begin_ns);
}

bool copies_hold(struct onward *ow)
{
    struct copies *copies = &ow->state->copies;
    if (copies->ordered_step >= 0 && ow->complete_step >= copies->ordered_step) {
        struct message told = {
            .kind = MESSAGE_COPIED, .step = copies->ordered_step, .code = ONWARD_ERR_ORDER};
        bool is_past = ow->complete_step > copies->ordered_step;
        copies->ordered_step = -1;
        if (!is_past)
            write_ordered(ow, &told);
        worker_report(ow); /* the controller must learn the step before the copy */
        worker_send(ow, &told);
    }
    return copies->hold_until_ns > 0 && clock_ns() < copies->hold_until_ns;
}

struct run_flight copies_flight(const struct onward *ow)
{
    return flight_status(ow, ow->state->copies.bytes);
}

void copies_note_saved(struct onward *ow, int64_t step)
{
    struct copies *copies = &ow->state->copies;
    copies->saved_step = step > copies->saved_step ? step : copies->saved_step;
    if (copies->is_off) {
        remove_those_before(ow, step);
        remove_those_saved(ow, step);
    }
}

/* A batch system may have emptied the local disk, and left the links to it. */
static bool is_gone(const struct saved_place *place, const struct saved_file *file)
{
    char path[PATH_MAX];
    return saved_path(place, file->name, path, NULL) == ONWARD_OK && access(path, F_OK) != 0 &&
           errno == ENOENT;
}

void copies_find(struct onward *ow, struct copy_id **ids, uint32_t *count)
{
    struct saved_place place = handle_place(ow);
    struct saved_list list = {0};
    struct error error = {0};
    bool is_first = ow->role.epoch == 0 && !ow->spawned;
    if (!ow->dedicated && (shards_any(ow) || is_first))
        saved_list(&place, SAVED_COPIES, &list, &error);
    /* The task would otherwise ignore the state in these copies, and start from the beginning. */
    if (!shards_any(ow) && list.count > 0)
        unread_note(ow, ONWARD_ERR_INPUT,
                    "copies of sharded arrays are there, of which the program protects none");
    if (shards_any(ow) && error.code != ONWARD_OK)
        worker_note_warning(ow, error.text);
    if (shards_any(ow) && error.code == ONWARD_ERR_IO)
        unread_note(ow, ONWARD_ERR_IO, error.text);
    *ids = shards_any(ow) ? calloc((size_t)list.count + 1, sizeof **ids) : NULL;
    *count = 0;
    for (uint32_t i = 0; *ids && i < list.count; i++) {
        if (own_state_refuses(ow, list.files[i].id.incarnation) || is_gone(&place, &list.files[i]))
            continue;
        (*ids)[*count] = list.files[i].id;
        (*ids)[(*count)++].is_unread = unread_has_copy(ow, &list.files[i].id);
    }
    free(list.files);
}
