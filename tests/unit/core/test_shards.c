/* test_shards.c - the decisions for a program with onward_keep_shards: who writes which shard, and
 * when workers may leave. */
#include <check.h>

#include "core/controller.h"
#include "core/roll.h"
#include "core/shard_plan.h"
#include "run_suite.h"

static struct onward_offer offer_of(int32_t own, uint32_t mirror, uint32_t other_mirror)
{
    return (struct onward_offer){64, 5, own, 2, {mirror, other_mirror}};
}

START_TEST(owners_write_their_shards_and_mirrors_share_the_rest)
{
    struct onward_offer offers[] = {offer_of(0, 1, 2), {0}, offer_of(3, 1, 2), offer_of(4, 0, 3)};
    static const uint32_t counts[] = {2, 0, 2, 1}, written[][2] = {{0, 1}, {0}, {2, 3}, {4}};
    for (uint32_t rank = 0; rank < 4; rank++) {
        struct shard_plan plan = shard_plan_make(offers, 4, rank);
        ck_assert(plan.verdict == SHARDS_WHOLE && plan.count == 5 && plan.shard_bytes == 64);
        ck_assert_uint_eq(plan.written_count, counts[rank]);
        ck_assert_mem_eq(plan.written, written[rank], counts[rank] * sizeof(uint32_t));
    }
    struct shard_plan plan = shard_plan_make(offers + 1, 1, 0);
    ck_assert(plan.verdict == SHARDS_WHOLE && plan.count == 0);
    plan = shard_plan_make(offers, 3, 0);
    ck_assert(plan.verdict == SHARDS_MISSING && plan.fault == 4 && plan.written_count == 0);
    offers[2].shard_bytes++;
    plan = shard_plan_make(offers, 4, 0);
    ck_assert(plan.verdict == SHARDS_DIFFER && plan.fault == 2);
    offers[0].mirrored[1] = 5;
    ck_assert_int_eq(shard_plan_make(offers, 4, 0).verdict, SHARDS_INVALID);
}
END_TEST

START_TEST(workers_save_only_if_all_have_the_same_order)
{
    struct roll_answer answers[] = {{.pause = {3, 0}}, {.pause = {3, 0}, .has_shards = 1}};
    struct roll_verdict verdict = roll_judge(answers, 2);
    ck_assert(verdict.saves && verdict.has_shards && !verdict.holds);
    answers[1].pause = (struct roll_pause){2, 1};
    verdict = roll_judge(answers, 2);
    ck_assert(!verdict.saves && verdict.holds);
}
END_TEST

/* Controller 1, and the workers 2 to 5. */
static struct controller *core;
static struct controller_actions actions;
static int64_t ordered_step, now_us;

static void feed(struct controller_event event)
{
    event.now_us = now_us;
    ck_assert_int_eq(controller_step(core, &event, &actions), 0);
    ck_assert_ptr_null(controller_check(core));
    for (uint32_t i = 0; i < actions.count; i++)
        if (actions.items[i].type == ACTION_TAKE_CHECKPOINT)
            ordered_step = actions.items[i].step;
}

static const struct controller_action *find_action(uint8_t type)
{
    for (uint32_t i = 0; i < actions.count; i++)
        if (actions.items[i].type == type)
            return &actions.items[i];
    return NULL;
}

static void report_all(struct controller_event report)
{
    report.type = EVENT_REPORT;
    report.clean = true;
    for (report.member = 2; report.member <= 5; report.member++)
        if (controller_find(core, report.member))
            feed(report);
}

static void change_at(int64_t step)
{
    report_all((struct controller_event){.step = step, .in_change = true});
    feed((struct controller_event){.type = EVENT_GATHERED, .clean = true});
    const struct controller_action *opening = find_action(ACTION_OPEN_EPOCH);
    ck_assert_ptr_nonnull(opening);
    feed((struct controller_event){.type = EVENT_OPENED, .epoch = opening->epoch});
}

static void begin(void)
{
    static const struct controller_policy policy = {.subtask_count = 8,
                                                    .step_count = 100,
                                                    .min_workers = 1,
                                                    .max_workers = 8,
                                                    .no_progress_limit = 5};
    core = controller_create(&policy);
    now_us = 0;
    feed((struct controller_event){.type = EVENT_START});
    for (uint32_t id = 1; id <= 5; id++)
        feed((struct controller_event){
            .type = EVENT_REGISTERED, .member = id, .is_controller = id == 1, .step = -1});
    change_at(-1);
    report_all((struct controller_event){.step = 10, .needs = {2, true}});
}

static void end(void)
{
    controller_destroy(core);
}

static void write_shards(void)
{
    report_all((struct controller_event){.step = ordered_step});
    for (uint32_t id = 2; id <= 5; id++)
        if (controller_find(core, id))
            feed((struct controller_event){
                .type = EVENT_CHECKPOINT_SHARD, .member = id, .step = ordered_step});
    ck_assert_ptr_nonnull(find_action(ACTION_COMMIT_CHECKPOINT));
}

static void commit(void)
{
    write_shards();
    feed((struct controller_event){.type = EVENT_CHECKPOINT_COMMITTED, .step = ordered_step});
}

static void ask(uint8_t request, uint32_t count, uint32_t member)
{
    feed((struct controller_event){
        .type = EVENT_REQUEST, .request = request, .count = count, .member = member});
}

static enum request_verdict judge(uint8_t request, uint32_t count, uint32_t member)
{
    return controller_judge_request(
        core, &(struct controller_event){.request = request, .count = count, .member = member});
}

START_TEST(workers_leave_only_behind_a_committed_checkpoint)
{
    ask(REQUEST_SCALE, 2, 0);
    ck_assert(controller_halts(core) && !controller_in_change(core));
    feed((struct controller_event){.type = EVENT_CHECKPOINT_FAILED, .step = ordered_step});
    ck_assert(find_action(ACTION_END_HALT) && !controller_in_change(core));
    now_us += 2000000;
    feed((struct controller_event){.type = EVENT_TICK});
    commit();
    ck_assert(find_action(ACTION_REFORM) && controller_halts(core));
    change_at(ordered_step);
    ck_assert_uint_eq(controller_worker_count(core), 2);
    ck_assert(!controller_halts(core) && !controller_defers(core));
}
END_TEST

/* The change of the loss has released the workers, so the commit comes too late for the drain. */
START_TEST(a_loss_does_not_carry_a_deferred_drain_out)
{
    ask(REQUEST_DRAIN, 0, 2);
    write_shards();
    int64_t step = ordered_step;
    feed((struct controller_event){.type = EVENT_LOST, .member = 5});
    change_at(step);
    feed((struct controller_event){.type = EVENT_CHECKPOINT_COMMITTED, .step = step});
    ck_assert(controller_worker_count(core) == 3 && !controller_in_change(core));
    ck_assert_int_gt(ordered_step, step);
    commit();
    change_at(ordered_step);
    ck_assert_int_eq(controller_find(core, 2)->rank, CONTROLLER_NO_RANK);
}
END_TEST

START_TEST(a_restart_waits_until_the_workers_halt)
{
    ask(REQUEST_CHECKPOINT, 0, 0);
    feed((struct controller_event){.type = EVENT_REQUEST, .request = REQUEST_STOP, .restarts = _i});
    commit();
    ck_assert_int_eq(find_action(ACTION_GIVE_UP) == NULL, _i);
    if (_i)
        commit();
    ck_assert_ptr_nonnull(find_action(ACTION_GIVE_UP));
}
END_TEST

START_TEST(a_handover_needs_a_checkpoint_only_if_a_worker_leaves)
{
    if (_i)
        ask(REQUEST_DRAIN, 0, 2);
    ask(REQUEST_HANDOVER, 0, 0);
    report_all((struct controller_event){.step = 11, .in_change = true});
    feed((struct controller_event){.type = EVENT_GATHERED, .clean = true});
    ck_assert_ptr_nonnull(find_action(_i ? ACTION_OPEN_EPOCH : ACTION_GIVE_UP));
    ck_assert_uint_eq(controller_worker_count(core), 4);
}
END_TEST

START_TEST(the_need_of_the_program_is_the_minimum)
{
    ck_assert_int_eq(judge(REQUEST_SCALE, 1, 0), REQUEST_BELOW_MINIMUM);
    ask(REQUEST_DRAIN, 0, 2);
    ask(REQUEST_DRAIN, 0, 3);
    ck_assert_int_eq(judge(REQUEST_DRAIN, 0, 3), REQUEST_ALREADY);
    ck_assert_int_eq(judge(REQUEST_DRAIN, 0, 4), REQUEST_BELOW_MINIMUM);
    feed((struct controller_event){
        .type = EVENT_REPORT, .member = 2, .step = 11, .needs = {5, true}});
    ck_assert_ptr_nonnull(find_action(ACTION_REFORM));
    feed((struct controller_event){
        .type = EVENT_REPORT, .member = 2, .step = 11, .needs = {9, true}});
    ck_assert_int_eq(find_action(ACTION_GIVE_UP)->reason, GIVE_UP_CANNOT_FIT);
}
END_TEST

START_TEST(a_checkpoint_is_read_only_once_all_programs_are_there)
{
    ask(REQUEST_CHECKPOINT, 0, 0);
    commit();
    report_all((struct controller_event){.step = -1, .in_change = true});
    feed((struct controller_event){
        .type = EVENT_REPORT, .member = 5, .step = -1, .in_change = true, .is_vacant = true});
    feed((struct controller_event){.type = EVENT_GATHERED});
    ck_assert_ptr_nonnull(find_action(ACTION_WAIT));
    feed((struct controller_event){.type = EVENT_OCCUPIED, .member = 5});
    change_at(-1);
    ck_assert_uint_eq(controller_worker_count(core), 4);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core shards");
    TCase *cases = tcase_create("shards");
    tcase_add_checked_fixture(cases, begin, end);
    tcase_add_test(cases, owners_write_their_shards_and_mirrors_share_the_rest);
    tcase_add_test(cases, workers_save_only_if_all_have_the_same_order);
    tcase_add_test(cases, workers_leave_only_behind_a_committed_checkpoint);
    tcase_add_test(cases, a_loss_does_not_carry_a_deferred_drain_out);
    tcase_add_loop_test(cases, a_restart_waits_until_the_workers_halt, 0, 2);
    tcase_add_loop_test(cases, a_handover_needs_a_checkpoint_only_if_a_worker_leaves, 0, 2);
    tcase_add_test(cases, the_need_of_the_program_is_the_minimum);
    tcase_add_test(cases, a_checkpoint_is_read_only_once_all_programs_are_there);
    suite_add_tcase(suite, cases);
    return run_suite(suite);
}
