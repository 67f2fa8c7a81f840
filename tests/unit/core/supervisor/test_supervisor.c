/* test_supervisor.c - the exact time limits and endings, which the simulator leaves open. */
#include <check.h>
#include <string.h>

#include "core/supervisor/supervisor.h"
#include "run_suite.h"

/* All times are multiples of turn_s, and so exact. */
static const double turn_s = 0.25;
enum { HOSTS = 2, SLOTS = 2 };

static struct supervisor s;
static struct supervisor_policy policy;
static struct aftermath aftermath;
static double now_s;
static bool is_silent[HOSTS];
static enum supervisor_event_type claim_answer;
static int counts[DO_END + 1];

static void pass(struct supervisor_event event)
{
    event.now_s = now_s;
    supervisor_step(&s, &event, NULL);
}

static void tell(enum supervisor_event_type type, uint32_t host, bool flag)
{
    pass((struct supervisor_event){.type = type, .host = host, .flag = flag});
}

static void carry_out(const struct supervisor_action *action)
{
    bool is_order = action->type == DO_REACH || action->type == DO_SWEEP || action->type == DO_PART;
    counts[action->type]++;
    if (is_order && !is_silent[action->host])
        tell(SUPERVISOR_HOST_ANSWERED, action->host, false);
    else if (action->type == DO_CLAIM)
        tell(claim_answer, 0, false);
    else if (action->type == DO_FLUSH)
        tell(SUPERVISOR_FLUSHED, 0, false);
    else if (action->type == DO_WITHDRAW_YIELD)
        tell(SUPERVISOR_YIELD_DROPPED, 0, false);
    else if (action->type == DO_KILL_MPIRUN)
        pass((struct supervisor_event){.type = SUPERVISOR_AFTERMATH, .aftermath = aftermath});
}

/* Ticks until nothing happens. Keepers that are not silent answer at once. */
static void rest(void)
{
    static struct supervisor_actions actions;
    enum task_state before;
    do {
        before = s.state;
        supervisor_step(&s, &(struct supervisor_event){.now_s = now_s}, &actions);
        for (uint32_t i = 0; i < actions.count; i++)
            carry_out(&actions.list[i]);
    } while (actions.count > 0 || s.state != before);
}

static void turn(void)
{
    now_s += turn_s;
    for (uint32_t host = 0; host < HOSTS; host++)
        if (!is_silent[host])
            tell(SUPERVISOR_HOST_HEARD, host, false);
    rest();
}

static double wait_for(enum supervisor_action_type type)
{
    double begun_s = now_s;
    int before = counts[type];
    for (rest(); counts[type] == before && now_s - begun_s < 5000;)
        turn();
    return now_s - begun_s;
}

#define assert_after(type, seconds) ck_assert_double_eq(wait_for(type), seconds)

static void report(struct task_progress progress)
{
    progress.has_status = progress.has_opened = progress.has_lineup = progress.cannot_spawn = true;
    pass((struct supervisor_event){.type = SUPERVISOR_PROGRESS, .progress = progress});
}

static void end_with(enum outcome outcome)
{
    pass((struct supervisor_event){.type = SUPERVISOR_OUTCOME, .outcome = outcome});
}

static void set_up(void)
{
    policy = (struct supervisor_policy){.min_workers = 1,
                                        .max_restarts = 10,
                                        .detect_s = 5,
                                        .start_s = 600,
                                        .stop_s = 60,
                                        .settle_s = 10,
                                        .disk_s = 300,
                                        .refills = true};
    aftermath = (struct aftermath){.step = 1, .checkpoint_step = -1};
    now_s = 1000;
    claim_answer = SUPERVISOR_CLAIMED;
    memset(is_silent, 0, sizeof is_silent);
    memset(counts, 0, sizeof counts);
}

static void begin(void)
{
    supervisor_init(&s, &policy, now_s);
    for (uint32_t host = 0; host < HOSTS; host++)
        pass((struct supervisor_event){
            .type = SUPERVISOR_HOST_LISTED, .host = host, .count = SLOTS});
    pass((struct supervisor_event){.type = SUPERVISOR_WANT, .count = HOSTS * SLOTS});
}

static void run_with(uint32_t members)
{
    begin();
    assert_after(DO_START, 0);
    report((struct task_progress){.members = members});
}

START_TEST(a_lost_spare_causes_no_restart)
{
    run_with(SLOTS);
    tell(SUPERVISOR_HOST_SPARE, 1, true);
    is_silent[1] = true;
    assert_after(DO_GO_ON_WITHOUT, 5 + turn_s);
    ck_assert_int_eq(s.state, TASK_RUNNING);
    ck_assert_int_eq(counts[DO_KILL_MPIRUN], 0);
}
END_TEST

START_TEST(the_first_start_waits_15_s_for_a_silent_host)
{
    is_silent[1] = true;
    begin();
    assert_after(DO_START, 15 + turn_s);
    ck_assert_uint_eq(s.hosts[0].share, SLOTS);
    ck_assert_uint_eq(s.hosts[1].share, 0);
}
END_TEST

START_TEST(a_silent_host_causes_a_restart_after_detect_s)
{
    run_with(4);
    is_silent[1] = true;
    assert_after(DO_START, 5 + turn_s);
}
END_TEST

START_TEST(lost_hosts_get_a_last_try_when_the_wait_is_up)
{
    policy.min_workers = 3;
    policy.wait_s = 30;
    is_silent[1] = true;
    begin();
    wait_for(DO_TELL_WAITING);
    double deadline_s = now_s + policy.wait_s;
    while (now_s < deadline_s)
        turn();
    ck_assert_int_eq(s.hosts[1].state, HOST_LOST);
    is_silent[1] = false;
    assert_after(DO_START, turn_s);
}
END_TEST

START_TEST(the_pause_doubles_until_no_restart_is_left)
{
    static const double pauses_s[] = {0, 1, 2, 4, 8, 16, 30, 30, 30, 30};
    run_with(4);
    for (size_t i = 0; i < sizeof pauses_s / sizeof *pauses_s; i++, aftermath.step++) {
        end_with(OUTCOME_GONE);
        assert_after(DO_START, pauses_s[i]);
    }
    end_with(OUTCOME_GONE);
    assert_after(DO_END, 0);
    ck_assert_int_eq(s.ending, ENDING_NO_BUDGET);
}
END_TEST

START_TEST(the_time_of_an_incarnation_with_progress_shortens_the_pause)
{
    static const double pauses_s[] = {0, 0, 0, 0, 0, 6, 20};
    run_with(4);
    aftermath.ran_s = 10;
    for (size_t i = 0; i < sizeof pauses_s / sizeof *pauses_s; i++) {
        aftermath.step++;
        end_with(OUTCOME_GONE);
        assert_after(DO_START, pauses_s[i]);
    }
    end_with(OUTCOME_GONE);
    assert_after(DO_START, 30);
}
END_TEST

/* Each incarnation fails in the same way at the same step. */
static const struct {
    struct culprit culprit;
    int starts;
    enum task_ending ending;
} repeats[] = {{{true, 1, 3, 0}, 2, ENDING_REPEATED},
               {{true, 1, 0, 11}, 1 + BUDGET_STUCK_LIMIT, ENDING_STUCK}};

START_TEST(a_failure_that_repeats_ends_the_task)
{
    run_with(4);
    aftermath.culprit = repeats[_i].culprit;
    while (s.state != TASK_ENDED) {
        end_with(OUTCOME_GONE);
        turn();
    }
    ck_assert_int_eq(s.starts, repeats[_i].starts);
    ck_assert_int_eq(s.ending, repeats[_i].ending);
}
END_TEST

/* All workers die in each start, until no restart is left. */
static const struct {
    int64_t steps[4];
    bool has_crashes;
    enum task_ending ending;
} wipeouts[] = {{{60, 60, 60, 60}, true, ENDING_STUCK},
                {{45, 60, 60, 60}, true, ENDING_NO_BUDGET},
                {{30, 45, 60, 60}, true, ENDING_AS_REPORTED},
                {{45, 60, 60, 60}, false, ENDING_AS_REPORTED}};

START_TEST(three_crashes_at_one_step_are_no_lack_of_workers)
{
    policy.max_restarts = 3;
    run_with(4);
    aftermath.has_crashes = wipeouts[_i].has_crashes;
    for (int start = 0; start < 4; start++) {
        aftermath.step = wipeouts[_i].steps[start];
        report((struct task_progress){.is_too_few = true});
        end_with(OUTCOME_ENDED);
        tell(SUPERVISOR_MPIRUN_EXITED, 0, false);
        wait_for(start < 3 ? DO_START : DO_END);
    }
    ck_assert_int_eq(s.starts, 4);
    ck_assert_int_eq(s.ending, wipeouts[_i].ending);
}
END_TEST

START_TEST(the_first_outcome_in_the_list_counts)
{
    run_with(4);
    end_with(_i ? OUTCOME_GONE : OUTCOME_ENDED);
    end_with(OUTCOME_SILENT);
    end_with(_i ? OUTCOME_ENDED : OUTCOME_GONE);
    tell(SUPERVISOR_MPIRUN_EXITED, 0, false);
    assert_after(DO_END, 0);
    ck_assert_int_eq(s.ending, ENDING_AS_REPORTED);
}
END_TEST

/* The launcher's own kill makes mpirun exit, which says nothing about the incarnation. */
START_TEST(a_kill_does_not_change_the_outcome)
{
    run_with(4);
    is_silent[1] = true;
    end_with(OUTCOME_SILENT);
    assert_after(DO_KILL_MPIRUN, 0);
    ck_assert_int_eq(s.state, TASK_SWEEPING);
    end_with(OUTCOME_GONE);
    ck_assert_int_eq(s.run.outcome, OUTCOME_SILENT);
}
END_TEST

START_TEST(a_sweep_lasts_while_a_keeper_waits_for_dying_processes)
{
    run_with(4);
    is_silent[1] = true;
    end_with(OUTCOME_SILENT);
    assert_after(DO_KILL_MPIRUN, 0);
    for (double begun_s = now_s; now_s < begun_s + 100; turn()) {
        tell(SUPERVISOR_HOST_HEARD, 1, false);
        tell(SUPERVISOR_HOST_DELAYED, 1, false);
    }
    ck_assert_int_eq(s.hosts[1].state, HOST_SWEEPING);
    for (double begun_s = now_s; now_s < begun_s + 21; turn())
        tell(SUPERVISOR_HOST_HEARD, 1, false);
    ck_assert_int_ne(s.hosts[1].state, HOST_SWEEPING);
}
END_TEST

START_TEST(a_complete_task_beats_an_error_and_an_interrupt)
{
    run_with(4);
    aftermath.is_complete = true;
    tell(_i ? SUPERVISOR_ERROR : SUPERVISOR_INTERRUPT, 0, false);
    assert_after(DO_END, 0);
    ck_assert_int_eq(s.ending, ENDING_COMPLETE);
}
END_TEST

START_TEST(mpirun_gets_settle_s_to_exit_unless_members_still_write)
{
    policy.grace_s = 2;
    run_with(4);
    report((struct task_progress){.leaves_until_s = _i ? now_s + 20 : 0});
    end_with(OUTCOME_COMPLETE);
    assert_after(DO_KILL_MPIRUN, _i ? 20 : 12);
}
END_TEST

/* The program works for 100 s after the last step. It then stays idle. */
START_TEST(a_program_runs_to_its_end_unless_it_hangs)
{
    policy.end_idle_s = 50;
    run_with(4);
    report((struct task_progress){.program_runs = true, .moved_s = now_s + 100});
    end_with(OUTCOME_COMPLETE);
    assert_after(DO_KILL_MPIRUN, 150);
}
END_TEST

static const struct {
    bool has_lineup, is_taken;
    double job_end_s, kill_s;
    enum task_ending ending;
} stops[] = {{false, false, 0, 1, ENDING_STOPPED_EARLY},
             {true, false, 0, 60, ENDING_KILLED},
             {true, true, 0, 3600, ENDING_KILLED},
             {true, true, 1010, 25, ENDING_KILLED},
             {true, true, 900, 3600, ENDING_KILLED}}; /* The job's limit was extended. */

START_TEST(a_stop_is_enforced_in_time)
{
    policy.job_end_s = stops[_i].job_end_s;
    begin();
    rest();
    if (stops[_i].has_lineup)
        report((struct task_progress){.members = 4});
    tell(SUPERVISOR_STOP, 0, true);
    assert_after(DO_ASK_STOP, 0);
    if (stops[_i].is_taken)
        tell(SUPERVISOR_STOP_TAKEN, 0, false);
    assert_after(DO_END, stops[_i].kill_s + turn_s);
    ck_assert_int_eq(s.ending, stops[_i].ending);
}
END_TEST

START_TEST(a_stopping_task_restarts_once)
{
    run_with(4);
    tell(SUPERVISOR_STOP, 0, false);
    end_with(OUTCOME_GONE);
    assert_after(DO_ASK_STOP, 0);
    ck_assert_int_eq(s.starts, 2);
    end_with(OUTCOME_GONE);
    assert_after(DO_END, 0);
    ck_assert_int_eq(s.ending, ENDING_STOPPED_ABRUPTLY);
}
END_TEST

START_TEST(a_claim_waits_disk_s_for_room)
{
    run_with(4);
    claim_answer = SUPERVISOR_DISK_FULL;
    end_with(OUTCOME_GONE);
    assert_after(DO_END, 300 + turn_s);
    ck_assert_int_eq(s.ending, ENDING_NO_ROOM);
}
END_TEST

/* Each delay is followed by 1 s in which more changes may come. */
START_TEST(a_refill_waits_10_s_and_then_20_s)
{
    run_with(3);
    assert_after(DO_ASK_YIELD, 10 + 1 + 2 * turn_s);
    tell(SUPERVISOR_YIELD_TAKEN, 0, false);
    report((struct task_progress){.is_resumable = true});
    end_with(OUTCOME_ENDED);
    assert_after(DO_START, 0.5);
    ck_assert_int_eq(s.budget.used, 0);
    report((struct task_progress){.members = 3});
    assert_after(DO_ASK_YIELD, 20 + 1 + 2 * turn_s);
}
END_TEST

START_TEST(a_request_to_yield_is_withdrawn_and_repeated)
{
    run_with(3);
    tell(SUPERVISOR_HURRY, 0, false);
    assert_after(DO_ASK_YIELD, 1 + turn_s);
    assert_after(DO_WITHDRAW_YIELD, 60 + turn_s);
    assert_after(DO_ASK_YIELD, 60 + turn_s);
}
END_TEST

START_TEST(three_failed_standbys_lead_to_a_plain_restart)
{
    policy.is_resident = true;
    run_with(3);
    for (int i = 0; i < 3; i++) {
        assert_after(DO_START_STANDBY, (i ? 10 : 1) + turn_s);
        tell(SUPERVISOR_STANDBY_FAILED, 0, false);
    }
    assert_after(DO_ASK_YIELD, 10 + turn_s);
    ck_assert_int_eq(counts[DO_START_STANDBY], 3);
    ck_assert(!s.changeover.is_handover);
}
END_TEST

START_TEST(a_returning_host_starts_its_programs_while_more_changes_may_come)
{
    policy.is_resident = policy.takes_back = is_silent[1] = true;
    begin();
    wait_for(DO_START);
    report((struct task_progress){.members = SLOTS});
    wait_for(DO_REACH);
    is_silent[1] = false;
    tell(SUPERVISOR_HOST_ANSWERED, 1, false);
    assert_after(DO_PROGRAMS, turn_s);
    pass((struct supervisor_event){.type = SUPERVISOR_HOST_PROGRAMS, .host = 1, .count = SLOTS});
    assert_after(DO_START_STANDBY, 1);
}
END_TEST

START_TEST(a_task_that_stands_still_takes_a_host_back_a_tenth_as_late)
{
    policy.takes_back = is_silent[1] = true;
    policy.refills_soon = _i;
    begin();
    wait_for(DO_START);
    report((struct task_progress){.members = SLOTS});
    double begun_s = now_s;
    wait_for(DO_REACH);
    is_silent[1] = false;
    tell(SUPERVISOR_HOST_ANSWERED, 1, false);
    wait_for(DO_ASK_YIELD);
    ck_assert_double_eq_tol(now_s - begun_s, _i ? 1 : 10, 2);
}
END_TEST

/* Each attempt fails at once, as it does while the host boots. */
START_TEST(the_pause_between_attempts_is_an_eighth_of_a_hosts_absence)
{
    policy.outlives_hosts = true;
    run_with(4);
    while (now_s < 1060)
        turn();
    report((struct task_progress){.members = SLOTS});
    is_silent[1] = true;
    tell(SUPERVISOR_HOST_FAILED, 1, false);
    double lost_s = now_s;
    for (wait_for(DO_REACH); now_s < lost_s + 200;) {
        double share_s = (now_s - lost_s) / 8;
        double expected_s = share_s < 0.25 ? 0.25 : share_s > 10 ? 10 : share_s;
        tell(SUPERVISOR_HOST_FAILED, 1, false);
        ck_assert_double_eq_tol(wait_for(DO_REACH), expected_s, turn_s);
    }
}
END_TEST

START_TEST(a_host_with_shards_leaves_only_behind_a_checkpoint)
{
    policy.is_resident = true;
    run_with(4);
    report((struct task_progress){.members = 4, .workers = 4, .keeps_shards = _i});
    pass((struct supervisor_event){
        .type = SUPERVISOR_HOST_STANDING, .host = 1, .standing = STANDING_LEAVING});
    assert_after(DO_START_STANDBY, 1 + turn_s);
    pass((struct supervisor_event){
        .type = SUPERVISOR_HOST_PROGRAMS, .count = SLOTS, .relays = SLOTS + 1});
    assert_after(DO_ASK_YIELD, 0);
    ck_assert_int_eq(s.changeover.is_handover, !_i);
}
END_TEST

START_TEST(the_task_waits_600_s_for_the_workers_that_its_program_needs)
{
    run_with(4);
    report((struct task_progress){.members = 4, .least_workers = 3});
    is_silent[1] = true;
    wait_for(DO_TELL_WAITING);
    double waited_s = wait_for(DO_END);
    ck_assert(waited_s > 600 && waited_s < 700 && s.ending == ENDING_TOO_FEW);
    ck_assert_int_eq(counts[DO_START], 1);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("supervisor");
    TCase *tests = tcase_create("supervisor");
    tcase_add_checked_fixture(tests, set_up, NULL);
    tcase_add_test(tests, a_lost_spare_causes_no_restart);
    tcase_add_test(tests, the_first_start_waits_15_s_for_a_silent_host);
    tcase_add_test(tests, a_silent_host_causes_a_restart_after_detect_s);
    tcase_add_test(tests, lost_hosts_get_a_last_try_when_the_wait_is_up);
    tcase_add_test(tests, the_time_of_an_incarnation_with_progress_shortens_the_pause);
    tcase_add_test(tests, the_pause_doubles_until_no_restart_is_left);
    tcase_add_loop_test(tests, a_failure_that_repeats_ends_the_task, 0, 2);
    tcase_add_loop_test(tests, three_crashes_at_one_step_are_no_lack_of_workers, 0, 4);
    tcase_add_loop_test(tests, the_first_outcome_in_the_list_counts, 0, 2);
    tcase_add_test(tests, a_kill_does_not_change_the_outcome);
    tcase_add_test(tests, a_sweep_lasts_while_a_keeper_waits_for_dying_processes);
    tcase_add_loop_test(tests, a_complete_task_beats_an_error_and_an_interrupt, 0, 2);
    tcase_add_loop_test(tests, mpirun_gets_settle_s_to_exit_unless_members_still_write, 0, 2);
    tcase_add_test(tests, a_program_runs_to_its_end_unless_it_hangs);
    tcase_add_loop_test(tests, a_stop_is_enforced_in_time, 0, sizeof stops / sizeof *stops);
    tcase_add_test(tests, a_stopping_task_restarts_once);
    tcase_add_test(tests, a_claim_waits_disk_s_for_room);
    tcase_add_test(tests, a_refill_waits_10_s_and_then_20_s);
    tcase_add_test(tests, a_request_to_yield_is_withdrawn_and_repeated);
    tcase_add_test(tests, three_failed_standbys_lead_to_a_plain_restart);
    tcase_add_test(tests, a_returning_host_starts_its_programs_while_more_changes_may_come);
    tcase_add_loop_test(tests, a_task_that_stands_still_takes_a_host_back_a_tenth_as_late, 0, 2);
    tcase_add_test(tests, the_pause_between_attempts_is_an_eighth_of_a_hosts_absence);
    tcase_add_loop_test(tests, a_host_with_shards_leaves_only_behind_a_checkpoint, 0, 2);
    tcase_add_test(tests, the_task_waits_600_s_for_the_workers_that_its_program_needs);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
