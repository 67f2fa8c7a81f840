/* verify_end.c - acts on a trial that found a difference. A worker kills itself, or the task ends,
 * or the finding is logged and the steps are repeated. */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "runtime/member/fault.h"
#include "runtime/state/shards.h"
#include "runtime/state/state.h"
#include "runtime/verify/verify_parts.h"

/* How long the others wait for a worker that was found wrong to kill itself. */
static const int64_t end_limit_ns = 10000000000;

/* After MAX_WRONG workers were removed, the next one found wrong ends the task. Processors err
 * rarely, so the program must have a race, or all hosts are faulty. The count restarts after
 * wrong_pause_ns without a removal. */
enum { MAX_WRONG = 3 };
static const int64_t wrong_pause_ns = 3600000000000;

/* Buffer sizes for an item's name and a whole warning. A warning is cut to WARNING_BYTES when it is
 * sent, so its important part comes first. */
enum { ITEM_BYTES = 96, TEXT_BYTES = 512 };

static bool takes_part(const struct onward *ow, uint32_t pass)
{
    const struct verdict_trial *core = &ow->verify->trial.core;
    struct verdict_lineup lineup = verdict_plan(core, pass);
    return verdict_rank(core, &lineup, (uint32_t)ow->verify->home.rank) >= 0;
}

/* Returns the index of the first array whose checksums differ. For a doubled step it compares all
 * workers in all passes; otherwise, only in the first pass. Returns ow->array_count if no array
 * differs, and also after a loss. The call is collective. */
static uint32_t find_array(struct onward *ow)
{
    const struct verify_trial *trial = &ow->verify->trial;
    uint32_t passes = trial->core.is_doubled ? trial->core.pass_count : 1, array = 0;
    int64_t values[2 * ONWARD_MAX_ARRAYS]; /* the largest checksums, and minus the smallest */
    for (uint32_t i = 0; i < 2 * ow->array_count; i++)
        values[i] = -INT64_MAX;
    for (uint32_t pass = 0; pass < passes; pass++)
        for (uint32_t i = 0; i < ow->array_count && takes_part(ow, pass); i++) {
            int64_t sum = (int64_t)(trial->arrays[pass][i] >> 1);
            int64_t *most = &values[i], *least = &values[ow->array_count + i];
            *most = sum > *most ? sum : *most;
            *least = -sum > *least ? -sum : *least;
        }
    if (transport_max(ow->transport, values, (int)(2 * ow->array_count)) != ONWARD_OK)
        return ow->array_count;
    while (array < ow->array_count && values[array] == -values[ow->array_count + array])
        array++;
    return array;
}

/* Names the item that differs, such as "the contribution of subtask 5" or "array weights". Wrong
 * bits that reached all states are attributed to the sum that spread them. */
static void name_item(struct onward *ow, const struct verdict *verdict, const char *otherwise,
                      char *item)
{
    if (verdict->subtask != VERDICT_NONE) {
        snprintf(item, ITEM_BYTES, shards_any(ow) ? "shard %u" : "the contribution of subtask %u",
                 verdict->subtask);
        return;
    }
    uint32_t array = find_array(ow);
    if (array < ow->array_count)
        snprintf(item, ITEM_BYTES, "array %s", ow->arrays[array].name);
    else
        snprintf(item, ITEM_BYTES, "%s", otherwise);
}

static const struct seat *seat_of(const struct onward *ow, uint32_t worker)
{
    const struct seat *seat = seats_of_rank(&ow->seats, (int32_t)worker);
    return seat ? seat : &ow->seats.list[0];
}

/* Writes "step 300", or "steps 290 to 299" if the exact step is unknown. */
static void name_steps(const struct onward *ow, int64_t step, char *text, size_t text_bytes)
{
    int64_t first = ow->verify->copy.step, last = ow->verify->trial.end_step - 1;
    if (step >= 0 || first >= last)
        snprintf(text, text_bytes, "step %lld", (long long)(step >= 0 ? step : first));
    else
        snprintf(text, text_bytes, "steps %lld to %lld", (long long)first, (long long)last);
}

static void warn(struct onward *ow, const char *text)
{
    if (ow->verify->home.rank == 0) /* one warning for all workers */
        onward_warn(ow, text);
}

/* Kills this worker. Removes its state files first, so that no later start restores wrong bits.
 * A relay ends with its program, because either of them may have made the wrong bits. */
static void end_myself(struct onward *ow)
{
    slots_disown(ow);
    if (ow->occupant.pid > 0)
        kill(ow->occupant.pid, SIGKILL);
    kill(getpid(), SIGKILL);
}

/* Records the finding, and makes the faulty worker kill itself. A barrier first lets all workers
 * finish their rollback: without ULFM the death ends them all, and the next start reads their local
 * copies. The worker dies even if a loss breaks the barrier. */
static enum verify_way accuse(struct onward *ow, uint32_t member, bool is_self, const char *text)
{
    struct verify *verify = ow->verify;
    int64_t none = 0;
    verify->wrong.count++;
    verify->wrong.until_ns = clock_ns() + wrong_pause_ns;
    snprintf(verify->wrong.text, sizeof verify->wrong.text, "%.255s", text);
    verify->wrong.member = member;
    verify->wrong.wait_until_ns = clock_ns() + end_limit_ns;
    fault_at_phase(ow, INJECT_PHASE_VERDICT);
    if (transport_max(ow->transport, &none, 1) != ONWARD_OK)
        transport_note_loss(ow->transport);
    if (is_self)
        end_myself(ow);
    return VERIFY_WAIT;
}

static enum verify_way go_on(struct onward *ow, const char *text)
{
    warn(ow, text);
    return VERIFY_GO;
}

static enum verify_way stop_doubling(struct onward *ow, const char *text)
{
    ow->verify->is_by_lineup = true;
    verify_go_on(ow);
    return go_on(ow, text);
}

static enum verify_way give_up(struct onward *ow, const char *text)
{
    onward_give_up(ow, ONWARD_ERR_GAVE_UP, text);
    return VERIFY_WAIT;
}

static enum verify_way give_up_on_many(struct onward *ow, const char *steps, const char *item)
{
    char text[TEXT_BYTES];
    snprintf(
        text, sizeof text,
        "%s: %s was wrong again after %d workers were removed for that: the program does not give "
        "the same bits each time, or all hosts err (--verify off ends this check)",
        steps, item, MAX_WRONG);
    return give_up(ow, text);
}

static enum verify_way blame_program(struct onward *ow, const struct verdict *verdict,
                                     const char *steps, const char *item)
{
    char text[TEXT_BYTES];
    if (verdict->by_lineup && ow->verify->every == RHYTHM_AUTO) {
        snprintf(text, sizeof text,
                 "%s: %s depends on the number of workers or on their ranks, so steps are not done "
                 "twice any more to find wrong bits",
                 steps, item);
        return stop_doubling(ow, text);
    }
    snprintf(text, sizeof text,
             "%s: %s follows the program, not a host: the rank, the time, or state that is not "
             "protected%s (--verify off ends this check)",
             steps, item, ow->verify->trial.core.is_doubled ? "" : ": " VERIFY_REPLICAS_RULE);
    return give_up(ow, text);
}

/* Stops comparing states, with a warning, because the hosts have different kinds of processors.
 * Math libraries pick different code for each kind, and so round differently. */
static enum verify_way blame_processors(struct onward *ow, const char *steps, const char *item)
{
    char text[TEXT_BYTES];
    snprintf(text, sizeof text,
             "%s: %s is not the same on all hosts, whose processors are of several kinds, so the "
             "workers do not compare their states any more to find wrong bits",
             steps, item);
    ow->verify->is_by_processor = true;
    verify_go_on(ow);
    return go_on(ow, text);
}

static enum verify_way settle(struct onward *ow, const struct verdict *verdict, const char *steps,
                              const char *item)
{
    char text[TEXT_BYTES];
    long long back = ow->verify->copy.step;
    const char *host = seat_of(ow, verdict->worker)->host;
    /* Shards may differ by the order of the program's own messages, which need not be a mistake. */
    if (shards_any(ow) && ow->verify->every == RHYTHM_AUTO && verdict->kind != VERDICT_WORKER &&
        verdict->kind != VERDICT_SOMEBODY) {
        snprintf(text, sizeof text,
                 "%s: %s has other bits when the step is repeated, by the program or by a faulty "
                 "host, so steps are not done twice any more to find wrong bits",
                 steps, item);
        return stop_doubling(ow, text);
    }
    switch (verdict->kind) {
    case VERDICT_WORKER:
        snprintf(
            text, sizeof text,
            "worker %u on host %.63s computed wrong bits in %s (%s): %s, and the task goes back "
            "to a verified state",
            verdict->worker, host, steps, item,
            ow->verify->home.size > 1 ? "it is removed" : "no other worker is there");
        if (ow->verify->wrong.count >= MAX_WRONG)
            return give_up_on_many(ow, steps, item);
        if (ow->verify->home.size == 1)
            return go_on(ow, text);
        return accuse(ow, seat_of(ow, verdict->worker)->member,
                      ow->verify->home.rank == (int)verdict->worker, text);
    case VERDICT_SOMEBODY:
        snprintf(text, sizeof text,
                 "a worker computed wrong bits in %s (%s), and it is not known which one: the task "
                 "goes back to step %lld",
                 steps, item, back);
        return go_on(ow, text);
    case VERDICT_UNCLEAR:
        snprintf(text, sizeof text,
                 "%s: %s differs each time between hosts %.63s and %.63s: one of them computes "
                 "wrong bits (--verify off ends this check)",
                 steps, item, seat_of(ow, 0)->host, seat_of(ow, 1)->host);
        return give_up(ow, text);
    default:
        return blame_program(ow, verdict, steps, item);
    }
}

/* All newcomers have run the same setup, so all of them leave. */
static enum verify_way settle_proof(struct onward *ow, const struct verdict *verdict,
                                    bool is_newcomer, const char *steps, const char *item)
{
    char text[TEXT_BYTES];
    const struct verify_proof *proof = &ow->verify->proof;
    if (verdict->kind != VERDICT_SETUP) {
        snprintf(text, sizeof text,
                 "%s: %s has other bits each time, so it cannot be checked that all workers "
                 "compute alike",
                 steps, item);
        return go_on(ow, text);
    }
    if (!proof->has_reference) {
        snprintf(text, sizeof text,
                 "%s: %s has other bits on another worker: expected a setup that gives all workers "
                 "the same data, whatever their ranks (--verify off ends this check)",
                 steps, item);
        return give_up(ow, text);
    }
    snprintf(text, sizeof text,
             "a spawned worker computed other bits in %s (%s): it is removed, and no other is "
             "spawned. Look for a setup that uses the clock, the process ID, the host or a changed "
             "file",
             steps, item);
    ow->verify->wrong.is_newcomer = true;
    return accuse(ow, proof->member, is_newcomer, text);
}

/* Rolls back to the verified state and returns to the usual lineup. Fails as verify_go_back. */
static bool leave_trial(struct onward *ow)
{
    struct verify *verify = ow->verify;
    if (ow->complete_step > verify->reached_step && !verify->trial.core.is_proof)
        verify->reached_step = ow->complete_step;
    bool is_back = verify_go_back(ow, 0);
    verify_drop_shards(ow);
    verify_trial_leave(ow);
    verify_go_on(ow);
    return is_back;
}

enum verify_way verify_settle(struct onward *ow, const struct verdict *verdict, int64_t step)
{
    char steps[64], item[ITEM_BYTES];
    name_item(ow, verdict, "a contribution to a sum", item);
    name_steps(ow, step, steps, sizeof steps);
    if (transport_loss_seen(ow->transport))
        return VERIFY_WAIT;
    bool is_proof = ow->verify->trial.core.is_proof, is_newcomer = verify_needs_proof(ow);
    if (is_proof && verdict->kind != VERDICT_SETUP)
        verify_end_proof(ow);
    if (!leave_trial(ow))
        return verify_fail(ow);
    if (is_proof)
        return settle_proof(ow, verdict, is_newcomer, steps, item);
    if (verdict->is_lasting && ow->verify->has_several_kinds)
        return blame_processors(ow, steps, item);
    return settle(ow, verdict, steps, item);
}

enum verify_way verify_settle_change(struct onward *ow)
{
    struct verify *verify = ow->verify;
    struct verdict state = {.subtask = VERDICT_NONE};
    char text[TEXT_BYTES], item[ITEM_BYTES];
    name_item(ow, &state, "the state", item);
    bool has_copy = verify_share_copy(ow);
    if (transport_loss_seen(ow->transport))
        return VERIFY_WAIT;
    if (!has_copy) {
        snprintf(text, sizeof text,
                 "the workers begin step %lld with different bits of %s, and no verified state is "
                 "left; start the task again",
                 (long long)ow->complete_step, item);
        return give_up(ow, text);
    }
    snprintf(text, sizeof text,
             "after workers left or joined, they held different bits of %s: the task goes back "
             "to step %lld",
             item, (long long)verify->copy.step);
    verify->copy.epoch = verify->home.epoch;
    leave_trial(ow);
    return go_on(ow, text);
}

/* The finding travels in the change report. A separate message could be lost when the faulty
 * worker's death revokes the communicator. */
void verify_report(const struct onward *ow, struct change_report *report)
{
    const struct verify *verify = ow->verify;
    verify_report_replicas(ow, report);
    report->reached_step = verify && !shards_any(ow) ? verify->reached_step : -1;
    if (!verify || verify->wrong.member == 0)
        return;
    report->wrong_member = verify->wrong.member;
    report->is_newcomer_wrong = verify->wrong.is_newcomer;
    memcpy(report->warning, verify->wrong.text, sizeof report->warning);
}
