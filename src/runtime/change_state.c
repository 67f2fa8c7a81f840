/* change_state.c - how the state comes to the workers of a new lineup: from the memory of a member,
 * from copies on the hosts, or from a checkpoint. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "runtime/change_pass.h"
#include "runtime/state/kept.h"
#include "runtime/state/shards.h"
#include "runtime/state/state.h"
#include "runtime/verify/verify.h"

static void expose(struct onward *ow, const struct opening *opening)
{
    slots_expose(ow, opening->step, opening->source == SOURCE_MEMBER,
                 opening->source == SOURCE_FRESH);
}

static bool is_source(const struct pass *pass)
{
    return pass->opening.move_state && pass->rank == pass->opening.source_seat;
}

/* Returns the source's rank in the communicator that moves the state. */
static int source_rank(const struct pass *pass)
{
    int rank = pass->opening.source_seat;
    if (!pass->opening.move_to_all)
        return pass->seats.list[rank].rank;
    for (int i = 0; i < pass->opening.source_seat; i++)
        rank -= pass->seats.list[i].dedicated;
    return rank;
}

static void take_verdict(struct pass *pass, unsigned verdict)
{
    if (verdict & LOCAL_DIFFERS)
        pass->flags &= ~FLAG_UNDISPUTED;
    if (verdict & LOCAL_EQUAL)
        pass->flags &= ~FLAG_UNCONFIRMED;
}

static bool holds_opened_step(const struct onward *ow, const struct opening *opening)
{
    return opening->source == SOURCE_HELD && held_is(ow, &opening->held);
}

/* Checks the received state against this host's local copy; replicated state must be equal
 * everywhere. One member per host compares. The source's host is skipped, because held_load() has
 * compared its copies. */
static void compare_held(struct onward *ow, struct pass *pass)
{
    const struct seat *source = &pass->seats.list[pass->opening.source_seat];
    if (holds_opened_step(ow, &pass->opening) && strcmp(source->host, ow->host) != 0 &&
        seats_is_first_of_host(&pass->seats, ow->host, pass->lineup_rank))
        take_verdict(pass, held_compare(ow));
}

/* Compares a survivor's arrays with the source's, before those replace them. A survivor that is one
 * step behind compares with the source's step before. After a difference --verify repeats the
 * steps, and finds out whether a processor or the program is at fault. */
static int compare_with_source(struct onward *ow, struct pass *pass)
{
    uint64_t sums[ONWARD_MAX_ARRAYS][2] = {{0}};
    char text[WARNING_BYTES];
    for (uint32_t i = 0; i < ow->array_count && is_source(pass); i++) {
        sums[i][0] = slots_checksum(ow, i);
        sums[i][1] = slots_checksum_before(ow, i);
    }
    int code = transport_move(ow->transport, pass->opening.move_to_all, source_rank(pass), sums,
                              ow->array_count * sizeof *sums);
    int64_t behind = pass->opening.step - ow->complete_step;
    if (code != ONWARD_OK || is_source(pass) || ow->role.rank < 0 || !slots_have_step(ow) ||
        behind < 0 || behind > 1 || verify_is_in_trial(ow))
        return code;
    for (uint32_t i = 0; i < ow->array_count && !pass->change->has_overwritten; i++) {
        if (sums[i][behind] == 0 || sums[i][behind] == slots_checksum(ow, i))
            continue;
        pass->change->has_overwritten = true;
        snprintf(text, sizeof text,
                 "array %s differed between the workers, and all get that of one; a rank's own "
                 "data need onward_shard or onward_world.h",
                 ow->arrays[i].name);
        worker_note_warning(ow, text);
    }
    return ONWARD_OK;
}

/* Sends every replicated array from the source to the workers. If the source is outside the lineup,
 * the other members outside it receive the state too. A dedicated controller never takes part,
 * because it has no buffers. */
static int move_state(struct onward *ow, struct pass *pass)
{
    bool to_all = pass->opening.move_to_all;
    uint8_t source = pass->opening.source;
    bool from_memory = is_source(pass) && source != SOURCE_HELD &&
                       !(source == SOURCE_FRESH && shards_any(ow)); /* see shards_put_initial() */
    if (!pass->opening.move_state || (to_all ? ow->dedicated : pass->lineup_rank < 0))
        return ONWARD_OK;
    int code = source == SOURCE_MEMBER && !ow->occupant.is_relay ? compare_with_source(ow, pass)
                                                                 : ONWARD_OK;
    if (!is_source(pass))
        expose(ow, &pass->opening);
    for (uint32_t i = 0; i < ow->array_count && code == ONWARD_OK; i++)
        if (!ow->arrays[i].sharded)
            code = transport_move(ow->transport, to_all, source_rank(pass),
                                  from_memory ? ow->arrays[i].data : slots_incoming(ow, i),
                                  state_array_bytes(ow, i));
    if (code == ONWARD_OK)
        compare_held(ow, pass);
    return code;
}

/* Turns the outcome of a restore from any level into this member's votes. The next pass's report
 * carries the reason to the event log. Of a missing copy the member that removed it tells. */
static void take_outcome(struct onward *ow, struct pass *pass, int code)
{
    if (code == ONWARD_ERR_INPUT)
        pass->flags &= ~FLAG_INPUT;
    if (code == ONWARD_OK || code == ONWARD_ERR_INPUT || !(pass->flags & FLAG_STATE))
        return; /* A second round would only miss what the first one has removed. */
    pass->flags &= ~FLAG_STATE;
    pass->change->restore_code = code;
    if (code != ONWARD_ERR_NOT_FOUND || pass->opening.source == SOURCE_CHECKPOINT)
        worker_note_warning(ow, ow->error.text);
}

static int read_arrays(struct onward *ow, int64_t step)
{
    struct checkpoint_array incoming[ONWARD_MAX_ARRAYS];
    for (uint32_t i = 0; i < ow->array_count; i++) {
        incoming[i] = ow->arrays[i];
        incoming[i].data = slots_incoming(ow, i);
        if (ow->arrays[i].sharded)
            shards_want(ow, i, &incoming[i]);
    }
    return checkpoint_read(ow->run.path, step, incoming, ow->array_count, &ow->error);
}

static int read_state(struct onward *ow, const struct pass *pass)
{
    if (own_state_is_used(ow))
        return own_state_read_checkpoint(ow, pass->opening.step);
    return ow->kept ? kept_read_checkpoint(ow, pass->opening.step, (uint32_t)pass->lineup_rank,
                                           pass->opening.size)
                    : read_arrays(ow, pass->opening.step);
}

static void read_checkpoint(struct onward *ow, struct pass *pass)
{
    if (pass->lineup_rank < 0)
        return;
    expose(ow, &pass->opening);
    int code = read_state(ow, pass);
    if (code == ONWARD_ERR_IO) { /* a file server's error may be transient */
        handle_await_disk();
        code = read_state(ow, pass);
    }
    take_outcome(ow, pass, code);
}

static int bring_copies(struct onward *ow, struct pass *pass)
{
    struct copies_plan plan = {.state = pass->opening.copy,
                               .holders = pass->holders,
                               .seats = &pass->seats,
                               .rank = pass->rank,
                               .lineup_rank = pass->lineup_rank,
                               .size = pass->opening.size};
    if (!ow->dedicated)
        expose(ow, &pass->opening);
    int code = ow->dedicated           ? ONWARD_OK
               : own_state_is_used(ow) ? copies_bring_own(ow, &plan)
                                       : copies_bring(ow, &plan);
    transport_await_transfers(ow->transport);
    if (ow->dedicated || code == ONWARD_ERR_LOST)
        return code;
    take_outcome(ow, pass, code);
    return ONWARD_OK;
}

static void load_held(struct onward *ow, struct pass *pass)
{
    unsigned verdict;
    expose(ow, &pass->opening);
    int code = held_load(ow, &verdict);
    if (code == ONWARD_ERR_IO) {
        handle_await_disk();
        code = held_load(ow, &verdict);
    }
    if (code == ONWARD_ERR_IO || (code != ONWARD_OK && verdict != LOCAL_ALONE))
        unread_note(ow, code, ow->error.text);
    take_outcome(ow, pass, code);
    take_verdict(pass, verdict);
}

/* Lets each worker load the copy on its own host, so that only checksums cross the network.
 * *is_done stays false unless all workers have the step, with the same bits. The usual way then
 * finds out which copy is wrong. */
static int load_on_each_host(struct onward *ow, const struct pass *pass, bool *is_done)
{
    const struct opening *opening = &pass->opening;
    if (opening->source != SOURCE_HELD || opening->move_to_all || opening->is_disputed ||
        pass->lineup_rank < 0 || !slots_have_all(ow) ||
        seats_count_workers(&pass->seats, ow->host) == opening->size)
        return ONWARD_OK;
    int64_t lacks = !holds_opened_step(ow, opening);
    int code = transport_max_of_candidates(ow->transport, &lacks, 1);
    if (code != ONWARD_OK || lacks)
        return code;
    int64_t sum = held_load_checked(ow), sums[] = {sum, -sum};
    code = transport_max_of_candidates(ow->transport, sums, 2);
    *is_done = sums[0] > 0 && sums[0] == -sums[1];
    return code;
}

/* Newcomers get a kept state from the holders in their lineup, after the change. Only a source
 * that leaves the lineup has to hand its state over here. */
static int bring_kept(struct onward *ow, const struct pass *pass)
{
    struct {
        struct kept_origin origin;
        size_t bytes;
    } head = {kept_origin(ow), 0};
    if (pass->opening.source == SOURCE_FRESH)
        ow->kept->arrival.origin.round = 1;
    if (!pass->opening.move_to_all)
        return ONWARD_OK;
    void *state =
        is_source(pass) && kept_is_between_steps(ow) ? (void *)kept_save(ow, &head.bytes) : NULL;
    int code = transport_move(ow->transport, true, source_rank(pass), &head, sizeof head);
    if (code != ONWARD_OK || head.bytes == 0)
        return code;
    if (!is_source(pass) && !(state = kept_expect(ow, head.bytes)))
        return ONWARD_ERR_MEMORY;
    code = transport_move(ow->transport, true, source_rank(pass), state, head.bytes);
    if (code == ONWARD_OK && !is_source(pass))
        ow->kept->arrival.origin = head.origin;
    return code;
}

static int bring_from_source(struct onward *ow, struct pass *pass)
{
    if (pass->opening.source != SOURCE_CHECKPOINT)
        return bring_copies(ow, pass);
    read_checkpoint(ow, pass);
    return ONWARD_OK;
}

static int bring_in_rounds(struct onward *ow, struct pass *pass)
{
    if (own_state_begin_first_round(ow, pass->opening.state_bytes)) {
        int code = bring_from_source(ow, pass);
        if (code != ONWARD_OK)
            return code;
        own_state_end_first_round(
            ow, &(struct own_lineup){.seats = &pass->seats,
                                     .comm = transport_candidate_team(ow->transport),
                                     .worker = pass->lineup_rank,
                                     .step = pass->opening.step,
                                     .is_restored = true,
                                     .lacks_parts = pass->flags != FLAGS_ALL});
    }
    return bring_from_source(ow, pass);
}

int change_bring_state(struct onward *ow, struct pass *pass)
{
    if (pass->lineup_rank >= 0 && (pass->flags & FLAG_LAYOUT))
        take_outcome(ow, pass, read_only_bring(ow, pass->opening.step));
    if (ow->kept && kept_step(ow) < 0)
        kept_drop_arrival(ow);
    if (pass->opening.source == SOURCE_CHECKPOINT)
        return bring_in_rounds(ow, pass);
    if (ow->kept)
        return bring_kept(ow, pass);
    if (pass->opening.source == SOURCE_HELD && pass->opening.copy.shard_count > 0)
        return bring_in_rounds(ow, pass);
    bool is_done = false;
    int code = load_on_each_host(ow, pass, &is_done);
    if (code != ONWARD_OK || is_done)
        return code;
    /* A source that cannot load its copy still sends its buffers, because the receivers wait for
     * them. The source then reports the failure in the agreement. */
    if (pass->opening.source == SOURCE_HELD && is_source(pass))
        load_held(ow, pass);
    if (pass->opening.source == SOURCE_FRESH && !ow->dedicated)
        shards_put_initial(ow);
    if (pass->opening.source == SOURCE_FRESH && slots_lost_initial(ow)) {
        error_set(&ow->error, ONWARD_ERR_INPUT,
                  "task %s: no checkpoint could be read whole, and the initial values are "
                  "overwritten; start it again",
                  ow->options.task);
        pass->flags &= ~FLAG_INPUT;
    }
    return move_state(ow, pass);
}

/* A rejected layout is not an error here: the other members learn of it in the agreement. */
int change_lay_out(struct onward *ow, struct pass *pass)
{
    copies_room_yield(ow, &pass->seats, pass->opening.size);
    int code = shards_lay_out(ow, pass->lineup_rank, (int)pass->opening.size);
    if (code == ONWARD_OK)
        code =
            read_only_lay_out(ow, pass->lineup_rank, (int)pass->opening.size, pass->opening.step);
    if (code == ONWARD_OK)
        code = own_state_lay_out(ow, &pass->seats, pass->lineup_rank);
    if (code == ONWARD_ERR_INPUT)
        pass->flags &= ~FLAG_LAYOUT;
    return code == ONWARD_ERR_INPUT ? ONWARD_OK : code;
}

void change_rule_out_size(struct onward *ow, const struct pass *pass)
{
    change_gather_reason(ow, pass);
    transport_agree(ow->transport, 0); /* the next pass must not interrupt the gather */
    if (ow->control)
        control_refuse_size(ow, pass->opening.size);
    ow->error = (struct error){0}; /* the task continues, so the error is obsolete */
}

/* If the source could not load its local copy, all members on its host forget that copy, because
 * they share the file. */
void change_rule_out_source(struct onward *ow, const struct pass *pass)
{
    const struct opening *opening = &pass->opening;
    const struct seat *source = &pass->seats.list[opening->source_seat];
    if (opening->source != SOURCE_HELD) {
        if (ow->control)
            control_checkpoint_bad(ow, opening->step);
        return;
    }
    if (opening->copy.shard_count > 0) { /* each reader has removed or reported its bad copies */
        if (ow->control)
            control_warn(ow, "the local copies of step %lld could not all be used",
                         (long long)opening->step);
        return;
    }
    if (strcmp(source->host, ow->host) == 0)
        held_forget(ow);
    if (ow->control)
        control_warn(ow, "the local copy of step %lld on host %s could not be loaded",
                     (long long)opening->step, source->host);
}

/* The copies on the source's host are kept, because one of them may confirm the next source. */
bool change_rule_out_held(struct onward *ow, const struct pass *pass, int agreed)
{
    const struct opening *opening = &pass->opening;
    const char *host = pass->seats.list[opening->source_seat].host;
    bool is_disputed = !(agreed & FLAG_UNDISPUTED) || opening->is_disputed;
    bool is_ruled_out = is_disputed && (agreed & FLAG_UNCONFIRMED);
    if (is_ruled_out ? holds_opened_step(ow, opening) : !(pass->flags & FLAG_UNDISPUTED))
        held_tell_difference(ow);
    if (!is_ruled_out)
        return false;
    held_rule_out(ow, &opening->held, strcmp(host, ow->host) == 0);
    if (ow->control)
        control_warn(ow, "the local copy of step %lld on host %s is not used: none is the same",
                     (long long)opening->step, host);
    return true;
}

void change_gather_reason(struct onward *ow, const struct pass *pass)
{
    struct error mine = {0}, *all = NULL;
    if ((pass->flags & (FLAG_INPUT | FLAG_LAYOUT)) != (FLAG_INPUT | FLAG_LAYOUT))
        mine = ow->error;
    if (pass->rank == 0 && !(all = calloc((size_t)pass->size, sizeof *all)))
        transport_interrupt(ow->transport); /* releases the other members from the gather */
    else                                    /* a loss here only hides the reason */
        transport_gather(ow->transport, &mine, sizeof mine, all);
    for (int i = pass->size - 1; i >= 0 && all; i--)
        if (all[i].code == ONWARD_ERR_INPUT)
            ow->error = all[i];
    free(all);
}
