/* change.c - the epoch change, which every member runs as a series of passes.
 *
 * A pass gathers reports, broadcasts the controller's decision (the opening), splits off the team,
 * restores the state, and ends in an agreement. Each pass uses a communicator of the surviving
 * members, the candidate.
 *
 * A member that sees a failure skips to the agreement. The error handler has revoked the candidate,
 * so no other member waits for it. The next pass then has a smaller candidate. Members leave a pass
 * only through the agreement, so all are always in the same pass. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/message.h"
#include "base/say.h"
#include "runtime/change.h"
#include "runtime/change_pass.h"
#include "runtime/controller/traces.h"
#include "runtime/member/fault.h"
#include "runtime/member/marks.h"
#include "runtime/member/options.h"
#include "runtime/member/watchdog.h"
#include "runtime/state/kept.h"
#include "runtime/state/refusals.h"
#include "runtime/state/shards.h"
#include "runtime/state/state.h"
#include "runtime/verify/verify.h"
#include "runtime/worker/worker.h"

enum { MAX_PASSES = 64, AWAIT_LIMIT_S = 600, JOIN_LIMIT_S = 6 };

static void pass_clear(struct pass *pass)
{
    free(pass->seats.list);
    free(pass->heritage.core);
    free(pass->heritage.hosts);
    free(pass->holders);
    memset(pass, 0, sizeof *pass);
}

static struct change_report report_of(struct onward *ow, int restore_code)
{
    struct change_report report;
    memset(&report, 0, sizeof report);
    report.member = ow->member;
    report.pid = (uint32_t)getpid();
    report.origin = (struct origin){transport_was_spawned(ow->transport),
                                    transport_mpi_rank(ow->transport), setup_record_file()};
    snprintf(report.setup_obstacle, sizeof report.setup_obstacle, "%s", setup_obstacle());
    report.complete_step = ow->complete_step;
    report.uncounted = ow->complete_step - marks_counted_step(ow);
    report.seen_epoch = epoch_see(ow, 0);
    report.sharded = shards_any(ow);
    report.clean = slots_have_step(ow) && !report.sharded; /* a step may modify shards in place */
    report.needs = kept_needs(ow);
    report.dedicated = ow->dedicated;
    report.fate = slots_are_kept(ow) ? FATE_KEPT : slots_may_leave(ow) ? FATE_MAY_LEAVE : FATE_LOST;
    if (ow->kept) {
        report.complete_step = kept_step(ow);
        report.clean = report.complete_step >= 0;
        report.fate = ow->occupant.is_relay ? FATE_KEPT : FATE_LOST;
    }
    report.relay.is_vacant = ow->occupant.is_relay && !ow->dedicated && ow->occupant.pid == 0;
    report.relay.is_forsaken = ow->occupant.is_forsaken;
    report.relay.program = ow->occupant.pid;
    report.relay.departure = ow->occupant.departure;
    report.signature =
        ow->dedicated ? 0 : checkpoint_signature(ow->arrays, ow->array_count) + (ow->kept != NULL);
    report.signature += ow->dedicated ? 0 : read_only_signature(ow);
    report.read_only_bytes = read_only_bytes(ow);
    report.avoided_sizes = ow->state->avoided_sizes;
    memcpy(report.host, ow->host, sizeof report.host);
    memcpy(report.warning, worker_warning(ow), sizeof report.warning);
    report.restore_code = restore_code;
    state_sizes(ow, &report.replicated_bytes, &report.sharded_bytes);
    if (!ow->dedicated && ow->role.epoch == 0)
        held_find(ow);
    traces_of_dead(ow, &report);
    report.held = held_offer(ow);
    verify_report(ow, &report);
    refusals_report(ow, &report);
    return report;
}

/* Fills in all that the controller broadcasts: opening, seats, heritage and holders. */
static int decide(struct onward *ow, struct pass *pass, const struct change_report *reports)
{
    struct heritage *heritage = &pass->heritage;
    struct opening *opening = &pass->opening;
    pass->seats.count = (uint32_t)pass->size;
    pass->seats.list = calloc(pass->seats.count, sizeof *pass->seats.list);
    if (!pass->seats.list)
        return ONWARD_ERR_MEMORY;
    control_decide(ow, reports, pass->size, opening, pass->seats.list);
    opening->is_disputed = held_is_disputed(ow, &opening->held);
    heritage->core_size = controller_save(ow->control->core, NULL, 0);
    heritage->core = malloc(heritage->core_size);
    if (!heritage->core)
        return ONWARD_ERR_MEMORY;
    controller_save(ow->control->core, heritage->core, heritage->core_size);
    heritage->hosts = control_save_hosts(ow, &heritage->host_size);
    opening->seat_count = pass->seats.count;
    opening->core_size = heritage->core_size;
    opening->host_size = heritage->host_size;
    control_prefer_near_copies(ow, &pass->seats);
    pass->holders = control_copy_holders(ow);
    return pass->holders ? ONWARD_OK : ONWARD_ERR_MEMORY;
}

/* Gathers every member's list of copies at the controller, in rank order. */
static int gather_copies(struct onward *ow, struct pass *pass, const struct change_report *all,
                         const struct copy_id *mine, uint32_t count)
{
    uint32_t total = 0;
    size_t *sizes = NULL;
    struct copy_id *lists = NULL;
    if (pass->rank == 0) {
        sizes = calloc((size_t)pass->size, sizeof *sizes);
        for (int i = 0; i < pass->size && sizes; i++) {
            sizes[i] = all[i].copy_count * sizeof *lists;
            total += all[i].copy_count;
        }
        lists = calloc((size_t)total + 1, sizeof *lists);
        if (!sizes || !lists) {
            free(sizes);
            free(lists);
            return ONWARD_ERR_MEMORY;
        }
    }
    int code = transport_gather_lists(ow->transport, mine, count * sizeof *mine, lists, sizes);
    if (code == ONWARD_OK && pass->rank == 0)
        code = control_take_copies(ow, all, pass->size, lists, total);
    free(sizes);
    free(lists);
    return code;
}

static int gather_and_decide(struct onward *ow, struct pass *pass)
{
    struct change_report mine = report_of(ow, pass->change->restore_code), *all = NULL;
    struct copy_id *copies = NULL;
    flight_listen(ow, &mine.partner);
    copies_find(ow, &copies, &mine.copy_count);
    mine.copied_step = copies_counted_step(ow);
    memcpy(mine.unread, unread_text(ow, &mine.unread_code), sizeof mine.unread);
    if (!mine.warning[0]) /* the search for copies may have raised a warning */
        memcpy(mine.warning, worker_warning(ow), sizeof mine.warning);
    int code = ONWARD_OK;
    if (pass->rank == 0) {
        all = calloc((size_t)pass->size, sizeof *all);
        code = all ? ONWARD_OK : ONWARD_ERR_MEMORY;
    }
    if (code == ONWARD_OK)
        code = transport_gather(ow->transport, &mine, sizeof mine, all);
    if (code == ONWARD_OK) { /* the report has delivered the warning and the restore code */
        worker_forget_warning(ow);
        pass->change->restore_code = ONWARD_OK;
    }
    if (code == ONWARD_OK && pass->rank == 0) {
        control_confirm_hosts(ow, all, pass->size);
        control_take_warnings(ow, all, pass->size);
    }
    fault_at_phase(ow, INJECT_PHASE_REFORM);
    if (code == ONWARD_OK)
        code = gather_copies(ow, pass, all, copies, mine.copy_count);
    if (code == ONWARD_OK && pass->rank == 0) {
        control_lead_service(ow, all, pass->size);
        code = decide(ow, pass, all);
    }
    free(all);
    free(copies);
    return code;
}

static int make_room(struct pass *pass)
{
    if (pass->opening.magic != OPENING_MAGIC)
        return ONWARD_ERR_LOST;
    if (pass->rank == 0)
        return ONWARD_OK;
    const struct opening *opening = &pass->opening;
    pass->seats = (struct seats){.list = calloc(opening->seat_count, sizeof *pass->seats.list),
                                 .count = opening->seat_count};
    pass->heritage = (struct heritage){.core = malloc(opening->core_size),
                                       .core_size = opening->core_size,
                                       .hosts = malloc(opening->host_size + 1), /* never 0 bytes */
                                       .host_size = opening->host_size};
    pass->holders = calloc((size_t)opening->copy.shard_count + 1, sizeof *pass->holders);
    bool has_room =
        pass->seats.list && pass->heritage.core && pass->heritage.hosts && pass->holders;
    return has_room ? ONWARD_OK : ONWARD_ERR_MEMORY;
}

static int share_opening(struct onward *ow, struct pass *pass)
{
    struct transport *transport = ow->transport;
    int code = transport_broadcast(transport, &pass->opening, sizeof pass->opening);
    if (code == ONWARD_OK)
        code = make_room(pass);
    if (code == ONWARD_OK)
        code = transport_broadcast(transport, pass->seats.list,
                                   pass->seats.count * sizeof *pass->seats.list);
    if (code == ONWARD_OK)
        code = transport_broadcast(transport, pass->heritage.core, pass->heritage.core_size);
    if (code == ONWARD_OK && pass->heritage.host_size > 0)
        code = transport_broadcast(transport, pass->heritage.hosts, pass->heritage.host_size);
    if (code == ONWARD_OK)
        code = transport_broadcast(transport, pass->holders,
                                   pass->opening.copy.shard_count * sizeof *pass->holders);
    partner_see_epoch(flight_partner(ow), epoch_see(ow, pass->opening.epoch));
    if (code == ONWARD_OK)
        pass->lineup_rank = pass->seats.list[pass->rank].rank;
    return code;
}

/* Ends the pass with the agreement, and returns the agreed flags. If `code` is an error, this
 * member votes no, and first revokes the communicators so that nobody waits for it. */
static int end_pass(struct onward *ow, struct pass *pass, int code)
{
    if (code != ONWARD_OK) {
        pass->flags &= ~FLAG_PASS;
        transport_interrupt(ow->transport);
    }
    return transport_agree(ow->transport, pass->flags);
}

static void leave_state(struct onward *ow, const struct pass *pass)
{
    if (pass->seats.list[pass->rank].leaves)
        slots_leave(ow);
}

/* Allocates this member's state for the new lineup. A lack of memory is reported in the next pass,
 * where the controller ends the task with that reason. */
static int allocate_state(struct onward *ow, struct pass *pass)
{
    int code = slots_create(ow);
    if (code == ONWARD_OK)
        code = shards_keep_initial(ow);
    if (code == ONWARD_OK && pass->lineup_rank >= 0)
        code = change_lay_out(ow, pass);
    if (code == ONWARD_ERR_MEMORY) {
        pass->change->restore_code = code;
        worker_note_warning(ow, ow->error.text);
    }
    return code;
}

static int pass_body(struct onward *ow, struct pass *pass)
{
    int code = gather_and_decide(ow, pass);
    if (code == ONWARD_OK)
        code = share_opening(ow, pass);
    if (code == ONWARD_OK && pass->opening.kind == OPENING_AGAIN)
        return ONWARD_ERR_LOST;
    if (code != ONWARD_OK || pass->opening.kind == OPENING_WAIT)
        return code;
    if (pass->opening.state_bytes > 0)
        watchdog_arm(ow->marks.watchdog,
                     options_change_limit_s(&ow->options, pass->opening.state_bytes),
                     WATCHDOG_KILL_UNLESS_MOVING);
    if (pass->opening.end.is_now) {
        leave_state(ow, pass); /* the other members wait in the agreement for this write */
        return ONWARD_OK;
    }
    fault_at_phase(ow, INJECT_PHASE_OPEN);
    ow->run.incarnation = pass->opening.incarnation;
    ow->run.number = pass->opening.run_number;
    /* No lineup takes shards from memory. The split then waits until all have freed theirs. */
    if (!own_state_is_used(ow))
        shards_free_held(ow);
    copies_files_clear(ow);
    code = transport_split(ow->transport, pass->lineup_rank);
    if (code == ONWARD_OK && pass->opening.move_to_all)
        code = transport_split_movers(ow->transport, !ow->dedicated);
    fault_at_phase(ow, INJECT_PHASE_SPLIT);
    return code == ONWARD_OK && !ow->dedicated ? allocate_state(ow, pass) : code;
}

/* Runs the pass from the reports to the final agreement. Returns the agreed flags.
 *
 * Before state moves, an extra agreement checks that every member has its communicators and its
 * layout. A member without them could not release the members that wait for it. If pass_body
 * returns an error, this member goes straight to end_pass. The vote there pairs with the extra
 * agreement of the others, and ends the pass for all. */
static int walk_pass(struct onward *ow, struct pass *pass)
{
    int code = pass_body(ow, pass);
    bool is_brought = pass->opening.move_state || pass->opening.copy.shard_count > 0 ||
                      pass->opening.source == SOURCE_CHECKPOINT;
    if (code == ONWARD_OK && is_brought) {
        int agreed = transport_agree(ow->transport, pass->flags);
        if (!(agreed & FLAG_PASS) || !(agreed & FLAG_LAYOUT))
            return agreed;
    }
    if (code == ONWARD_OK && !pass->opening.end.is_now && pass->opening.kind == OPENING_EPOCH) {
        control_count_restore(ow, &pass->opening);
        fault_at_phase(ow, INJECT_PHASE_STATE);
        code = change_bring_state(ow, pass);
        fault_at_phase(ow, INJECT_PHASE_AGREE);
    }
    return end_pass(ow, pass, code);
}

static int end_bad_input(struct onward *ow, const struct pass *pass)
{
    change_gather_reason(ow, pass);
    ow->end.is_known = true;
    ow->end.code = ONWARD_ERR_INPUT;
    if (ow->control) {
        if (ow->error.code != ONWARD_ERR_INPUT)
            error_set(&ow->error, ONWARD_ERR_INPUT,
                      "task %s: the state could not be restored; %s says why: what is "
                      "stored holds other arrays than the program protects, or is damaged",
                      ow->options.task, message_text(MESSAGE_LOG_OF_WORKER));
        control_write_end(ow, ONWARD_ERR_INPUT, ow->error.text);
    }
    transport_adopt(ow->transport);
    return ONWARD_OK;
}

/* Acts on the agreed flags. Returns ONWARD_ERR_LOST if another pass is needed. */
static int settle(struct onward *ow, struct pass *pass, int agreed)
{
    if (!(agreed & FLAG_PASS))
        return ONWARD_ERR_LOST;
    if (pass->opening.end.is_now) {
        ending_set_stop(ow, &pass->opening);
        transport_adopt(ow->transport);
        return ONWARD_OK;
    }
    if (pass->opening.kind == OPENING_WAIT) {
        change_commit_wait(ow, pass);
        return ONWARD_OK;
    }
    bool fits = agreed & FLAG_LAYOUT, has_state = agreed & FLAG_STATE;
    if (!(agreed & FLAG_INPUT) || (!fits && !pass->opening.may_shrink))
        return end_bad_input(ow, pass);
    bool is_ruled_out = !fits || !has_state;
    if (!fits)
        change_rule_out_size(ow, pass);
    else if (!has_state)
        change_rule_out_source(ow, pass);
    else
        is_ruled_out = change_rule_out_held(ow, pass, agreed);
    if (is_ruled_out) {
        /* Do not count this pass. The loop still ends: each source or size is ruled out only
         * once. */
        pass->change->passes_left++;
        return ONWARD_ERR_LOST;
    }
    fault_at_phase(ow, INJECT_PHASE_COMMIT);
    change_commit(ow, pass);
    return ONWARD_OK;
}

/* Shortens the watchdog's limit for a join. Open MPI 5.0.7 ignores failures while it chooses a
 * context ID, so a loss then hangs all members. A relaunch is faster than waiting for the usual
 * limit, and still finds the newest complete step. A newcomer connects to each member, so a large
 * task gets longer. */
static void limit_join(struct onward *ow, int member_count)
{
    static const double each_member_s = 0.2;
    double limit_s = JOIN_LIMIT_S + each_member_s * member_count;
    double usual_s = ow->options.reform_limit_s;
    watchdog_arm(ow->marks.watchdog, limit_s < usual_s ? limit_s : usual_s, WATCHDOG_KILL);
}

static int join_newcomers(struct onward *ow, struct pass *pass)
{
    limit_join(ow, pass->size);
    bool offers = ow->control && control_offers_newcomers(ow);
    int code = transport_offer(ow->transport, &offers);
    if (code == ONWARD_OK && offers) {
        fault_at_phase(ow, INJECT_PHASE_JOIN);
        code = transport_join(ow->transport, &pass->rank, &pass->size);
        if (ow->control)
            control_count_spawn(ow, code == ONWARD_OK);
    }
    if (code == ONWARD_ERR_LOST && ow->control)
        control_warn(ow, "a member was lost while those who were spawned joined");
    watchdog_arm(ow->marks.watchdog, ow->options.reform_limit_s, WATCHDOG_KILL);
    return code;
}

static int run_pass(struct onward *ow, struct change *change, bool first)
{
    struct pass pass = {.change = change, .flags = FLAGS_ALL, .lineup_rank = -1};
    slots_discard(ow);
    shards_drop(ow);
    int code = transport_candidate(ow->transport, first, &pass.rank, &pass.size);
    if (code != ONWARD_OK)
        return code;
    fault_at_phase(ow, INJECT_PHASE_SHRINK);
    if (pass.rank == 0 && !ow->control && (code = control_take_over(ow)) != ONWARD_OK)
        return code; /* this member exits, and the next one tries to take over */
    code = first ? ONWARD_OK : join_newcomers(ow, &pass);
    if (code == ONWARD_ERR_LOST)
        return code;
    int agreed = code == ONWARD_OK ? walk_pass(ow, &pass) : end_pass(ow, &pass, code);
    code = settle(ow, &pass, agreed);
    if (code == ONWARD_ERR_LOST && pass.opening.state_bytes > 0)
        watchdog_arm(ow->marks.watchdog, ow->options.reform_limit_s, WATCHDOG_KILL);
    pass_clear(&pass);
    return code;
}

/* Makes a newcomer wait until the members let it join. The newcomer allocates its state before it
 * reports ready, so the workers keep working meanwhile. Allocating 200 MB takes a second. */
static int await_join(struct onward *ow)
{
    int code = slots_create(ow);
    if (code != ONWARD_OK)
        return code;
    verify_prepare(ow);
    code = transport_await_join(ow->transport, AWAIT_LIMIT_S);
    if (code == ONWARD_OK) {
        fault_at_phase(ow, INJECT_PHASE_JOIN);
        watchdog_arm(ow->marks.watchdog, ow->options.reform_limit_s, WATCHDOG_KILL);
        code = transport_enter(ow->transport);
    }
    if (code != ONWARD_OK)
        error_set(&ow->error, code, "the controller that spawned this member is gone");
    return code;
}

/* Wakes this host's members without a role. They sleep between polls, and the change cannot begin
 * without them. */
static void wake_idle_members(const struct onward *ow)
{
    for (uint32_t i = 0; i < ow->seats.count; i++) {
        const struct seat *seat = &ow->seats.list[i];
        if (seat->rank < 0 && seat->member != ow->member && strcmp(seat->host, ow->host) == 0)
            bell_ring(&ow->worker->bell, seat->pid);
    }
}

/* The controller would never use its share of a scatter, and a dead worker's share is gone. */
static void end_setup(struct onward *ow)
{
    setup_end();
    if (!setup_find_scatter() || transport_size(ow->transport) < setup_world_size())
        return;
    error_set(&ow->error, ONWARD_ERR_INPUT,
              "the setup calls %s on MPI_COMM_WORLD, so the controller's share of the data would "
              "be lost: broadcast the data, and choose a worker's share by role.first and "
              "role.count",
              setup_find_scatter());
    if (ow->control && !getenv("ONWARD_INCARNATION")) /* Programs often ignore onward_text. */
        say("%s", ow->error.text);
    refusals_note(ow, REFUSED_ARRAY, "", ONWARD_ERR_INPUT);
}

int change_run(struct onward *ow)
{
    if (setup_is_running())
        end_setup(ow);
    verify_leave_proof(ow);
    if (ow->spawned && ow->role.epoch == 0 && await_join(ow) != ONWARD_OK)
        return ow->error.code;
    bool is_first = !seats_are_taken(&ow->seats);
    bool can_run = is_first || transport_can_change(ow->transport);
    if (!can_run && ow->control && control_ends(ow))
        return control_end_error(ow); /* The launcher ends the others. */
    if (!can_run)
        return error_set(&ow->error, ONWARD_ERR_NO_FAULT_TOLERANCE, "%s",
                         message_text(MESSAGE_NO_FAULT_TOLERANCE));
    watchdog_arm(ow->marks.watchdog, ow->options.reform_limit_s, WATCHDOG_KILL_UNLESS_BUSY);
    mark_blocked(ow, ow->control && !is_first);
    wake_idle_members(ow);
    int code = ONWARD_ERR_LOST;
    if (ow->control)
        control_tell_epoch(ow);
    epoch_begin_change(ow);
    struct change change = {.passes_left = MAX_PASSES};
    for (bool first = is_first; change.passes_left > 0 && code == ONWARD_ERR_LOST; first = false) {
        change.passes_left--;
        code = run_pass(ow, &change, first);
    }
    epoch_end_change(ow);
    mark_blocked(ow, false);
    watchdog_disarm(ow->marks.watchdog);
    if (code == ONWARD_OK || ow->error.code == code)
        return code;
    return error_set(&ow->error, code, "%s",
                     MESSAGE(NO_LINEUP, "%d %s", MAX_PASSES, onward_error_message(code))->text);
}
