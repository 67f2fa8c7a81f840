/* test_hangs.c - who hangs, and when nobody can say who; with time as the test has it. */
#include "beats_fixture.h"
#include "run_suite.h"

static void move(int i, enum beat_place place)
{
    beats_of[i].moves++;
    beats_of[i].place = (uint8_t)place;
}

/* All three speak for so long; nobody moves. */
static void speak(double seconds)
{
    for (double end_s = now_s + seconds; now_s < end_s; now_s += 0.5)
        for (int i = 0; i < 3; i++)
            take(i, "a");
}

START_TEST(finds_who_hangs)
{
    move(1, BEAT_STEP);
    speak(60);
    expect_nothing();
    speak(1);
    expect(BEATS_HANG, 101, "a");
    ck_assert(beats_find(beats, now_s).limit_s == 60);
    move(1, BEAT_STEP); /* the next step */
    speak(60);
    expect_nothing();
    speak(1);
    beats_killed(beats, beats_find(beats, now_s).index, now_s);
    expect_nothing();
}
END_TEST

START_TEST(finds_the_program_of_a_relay_and_then_its_successor)
{
    beats_of[1].program = 501;
    move(1, BEAT_STEP);
    speak(61);
    expect(BEATS_HANG, 501, "a");
    beats_killed(beats, beats_find(beats, now_s).index, now_s);
    beats_of[1].program = 502;
    move(1, BEAT_STEP);
    speak(60);
    expect_nothing();
    speak(1);
    expect(BEATS_HANG, 502, "a");
    ck_assert(!beats_find(beats, now_s).again);
    beats_killed(beats, beats_find(beats, now_s).index, now_s);
    speak(6); /* this one does not die */
    expect(BEATS_SILENT, 502, "a");
    ck_assert(beats_find(beats, now_s).again);
}
END_TEST

START_TEST(tells_a_stopped_program_from_its_silent_relay)
{
    beats_of[1].program = 501;
    speak(1);
    beats_of[1].is_stopped = true;
    speak(5);
    expect_nothing();
    speak(0.5);
    expect(BEATS_SILENT, 501, "a");
    beats_killed(beats, beats_find(beats, now_s).index, now_s);
    expect_nothing();
    now_s += 5.5;
    take(0, "a");
    take(2, "a");
    expect(BEATS_SILENT, 101, "a");
    ck_assert(!beats_find(beats, now_s).again);
}
END_TEST

START_TEST(waits_from_when_the_others_do)
{
    move(1, BEAT_STEP);
    move(2, BEAT_STEP);
    speak(50);
    move(2, BEAT_INSIDE);
    speak(60);
    expect_nothing();
    speak(1);
    expect(BEATS_HANG, 101, "a");
}
END_TEST

START_TEST(finds_all_who_hang)
{
    begin(3);
    move(1, BEAT_STEP);
    move(2, BEAT_STEP);
    for (int k = 0; k < 9; k++, now_s += 0.5)
        for (int i = 0; i < 4; i++)
            take(i, "a");
    expect(BEATS_HANG, 101, "a");
    beats_killed(beats, beats_find(beats, now_s).index, now_s);
    expect(BEATS_HANG, 102, "a");
    beats_killed(beats, beats_find(beats, now_s).index, now_s);
    expect_nothing();
}
END_TEST

START_TEST(grants_twenty_long_steps)
{
    move(1, BEAT_STEP);
    beats_of[2].longest_ms = 10000;
    speak(200);
    expect_nothing();
    speak(1);
    expect(BEATS_HANG, 101, "a");
    ck_assert(beats_find(beats, now_s).limit_s == 200);
}
END_TEST

START_TEST(remembers_long_steps_in_the_next_mpirun)
{
    beats_of[2].longest_ms = 10000;
    speak(1);
    beats_begin(beats, 2);
    beats_of[2].longest_ms = 0;
    move(1, BEAT_STEP);
    speak(200);
    expect_nothing();
    speak(1);
    expect(BEATS_HANG, 101, "a");
}
END_TEST

/* The step that hangs gets longer all the time: it must not set its own limit. */
START_TEST(does_not_count_the_step_that_hangs)
{
    move(1, BEAT_STEP);
    speak(1);
    for (int i = 0; i < 61; i++) {
        beats_of[1].longest_ms += 1000;
        speak(1);
    }
    expect(BEATS_HANG, 101, "a");
    ck_assert(beats_find(beats, now_s).limit_s == 60);
    move(1, BEAT_STEP); /* it did come back: now that step counts */
    speak(100);
    expect_nothing();
}
END_TEST

/* A newcomer that was spawned in the place of the first one waits for the next to come back, too.
 */
START_TEST(finds_who_hangs_while_one_waits_to_join)
{
    move(1, BEAT_STEP);
    for (int i = 0; i < 123; i++, now_s += 0.5) {
        take(0, "a");
        take(1, "a");
        take(2, "a");
        struct beat newcomer = *member(3, "a");
        newcomer.epoch = newcomer.member = 0;
        newcomer.rank = -1;
        beats_take(beats, &newcomer, now_s);
    }
    expect(BEATS_HANG, 101, "a");
}
END_TEST

static struct beats_finding find_late(void)
{
    return beats_find_late(beats, now_s);
}

/* Steps that end, each on its own, so that the time that one takes is known. */
static void step(int count)
{
    for (; count > 0; count--) {
        for (int i = 1; i < 3; i++) {
            move(i, BEAT_STEP);
            beats_of[i].complete_step++;
        }
        speak(0.5);
    }
}

START_TEST(warns_once_of_who_is_late)
{
    step(2);
    move(2, BEAT_INSIDE);
    speak(10);
    ck_assert_int_eq(find_late().kind, BEATS_NOTHING);
    speak(1);
    struct beats_finding late = find_late();
    ck_assert_int_eq(late.kind, BEATS_HANG);
    ck_assert_int_eq(late.pid, 101);
    ck_assert_int_eq(late.rank, 0);
    ck_assert_int_eq(late.step, 2);
    ck_assert(late.limit_s == 10 && late.kill_s == 60);
    expect_nothing(); /* it is not killed yet */
    speak(5);
    ck_assert_int_eq(find_late().kind, BEATS_NOTHING);
    step(1);
    move(2, BEAT_INSIDE);
    speak(11);
    ck_assert_int_eq(find_late().kind, BEATS_HANG);
}
END_TEST

START_TEST(warns_late_where_steps_are_long)
{
    beats_of[2].longest_ms = 10000;
    step(2);
    move(2, BEAT_INSIDE);
    speak(50);
    ck_assert_int_eq(find_late().kind, BEATS_NOTHING);
    speak(1);
    ck_assert_int_eq(find_late().kind, BEATS_HANG);
}
END_TEST

/* The first step may be long; of later ones it is known how long they take. */
START_TEST(tells_when_all_are_late)
{
    move(1, BEAT_STEP);
    move(2, BEAT_STEP);
    speak(60);
    ck_assert_int_eq(find_late().kind, BEATS_NOTHING);
    speak(1);
    ck_assert_int_eq(find_late().kind, BEATS_STUCK);
    expect_nothing(); /* nobody is killed for it */
    step(2);
    speak(10);
    ck_assert_int_eq(find_late().kind, BEATS_STUCK);
}
END_TEST

/* A change of the lineup, which waits for the one that hangs, makes the other leave its sum and
 * call onward_next. */
START_TEST(counts_from_the_first_wait)
{
    move(1, BEAT_STEP);
    speak(55);
    move(2, BEAT_INSIDE);
    speak(6);
    expect(BEATS_HANG, 101, "a");
}
END_TEST

START_TEST(finds_it_sooner_while_the_task_is_to_stop)
{
    begin(0);
    beats_hurry(beats, true);
    move(1, BEAT_STEP); /* its first */
    speak(15);
    expect_nothing();
    speak(1);
    expect(BEATS_HANG, 101, "a");
    step(2);
    move(2, BEAT_INSIDE);
    speak(4);
    expect_nothing();
    speak(1);
    expect(BEATS_HANG, 101, "a");
    move(1, BEAT_FINAL); /* results are being written */
    speak(15);
    expect_nothing();
}
END_TEST

/* With the limit that is given or not, the workers' places: what is found? */
static const struct {
    double hang_s;
    enum beat_place places[2];
    int workers;
    enum beats_kind found;
} hangs[] = {
    {-1, {BEAT_STEP, BEAT_INSIDE}, 2, BEATS_HANG},
    {3, {BEAT_STEP, BEAT_INSIDE}, 2, BEATS_HANG},
    {0, {BEAT_STEP, BEAT_INSIDE}, 2, BEATS_NOTHING},
    {-1, {BEAT_STEP, BEAT_STEP}, 2, BEATS_NOTHING}, /* they may wait for one another by MPI */
    {3, {BEAT_STEP, BEAT_STEP}, 2, BEATS_STUCK},
    {0, {BEAT_STEP, BEAT_STEP}, 2, BEATS_NOTHING},
    {-1, {BEAT_INSIDE, BEAT_INSIDE}, 2, BEATS_NOTHING},
    {3, {BEAT_INSIDE, BEAT_INSIDE}, 2, BEATS_NOTHING}, /* the state is brought, or there is none */
    {-1, {BEAT_FINAL, BEAT_INSIDE}, 2, BEATS_NOTHING},
    {3, {BEAT_FINAL, BEAT_INSIDE}, 2, BEATS_HANG},
    {-1, {BEAT_FINAL, BEAT_FINAL}, 2, BEATS_NOTHING},
    {3, {BEAT_FINAL, BEAT_FINAL}, 2, BEATS_STUCK},
    {-1, {BEAT_STEP}, 1, BEATS_NOTHING},
    {3, {BEAT_STEP}, 1, BEATS_HANG},
};

START_TEST(judges_a_hang)
{
    begin(hangs[_i].hang_s);
    for (int i = 0; i < hangs[_i].workers; i++)
        move(i + 1, hangs[_i].places[i]);
    for (int k = 0; k < 200; k++, now_s += 0.5)
        for (int i = 0; i <= hangs[_i].workers; i++)
            take(i, "a");
    ck_assert_int_eq(beats_find(beats, now_s).kind, hangs[_i].found);
}
END_TEST

START_TEST(waits_for_the_last_of_the_workers_to_come_back)
{
    begin(3);
    move(1, BEAT_STEP);
    move(2, BEAT_STEP);
    speak(2);
    move(2, BEAT_STEP); /* it works in short steps of its own, and may yet help the other */
    speak(3);
    expect_nothing();
    speak(1);
    expect(BEATS_STUCK, 101, "a");
    ck_assert(beats_find(beats, now_s).limit_s == 3);
    member(2, "a")->epoch = 2; /* the lineup changes */
    beats_take(beats, &beats_of[2], now_s);
    expect_nothing();
    take(2, "a");
    expect(BEATS_STUCK, 101, "a");
    member(3, "a")->epoch = 0; /* one that is to join */
    beats_take(beats, &beats_of[3], now_s);
    expect_nothing();
}
END_TEST

START_TEST(waits_for_who_was_killed_to_be_gone)
{
    begin(3);
    move(1, BEAT_STEP);
    move(2, BEAT_STEP);
    for (int k = 0; k < 9; k++, now_s += 0.5)
        for (int i = 0; i < 4; i++) {
            beats_of[3].place = BEAT_STEP;
            take(i, "a");
        }
    expect(BEATS_STUCK, 101, "a");
    beats_killed(beats, beats_find(beats, now_s).index, now_s);
    expect_nothing();
    beats_lost(beats, 2, "", 0);
    expect_nothing(); /* The others may have waited for that member, and have gone on since. */
    for (int i = 0; i < 4; i++)
        take(i, "a");
    expect(BEATS_STUCK, 102, "a");
}
END_TEST

START_TEST(waits_for_a_change_of_the_lineup)
{
    move(1, BEAT_STEP);
    for (int k = 0; k < 200; k++, now_s += 0.5) {
        take(0, "a");
        take(1, "a");
        member(2, "a")->epoch = 2; /* is in the next one already */
        beats_take(beats, &beats_of[2], now_s);
    }
    expect_nothing();
}
END_TEST

static void speak_with_four(double seconds)
{
    for (double end_s = now_s + seconds; now_s < end_s; now_s += 0.5)
        for (int i = 0; i <= 4; i++)
            take(i, i <= 2 ? "a" : "b");
}

START_TEST(waits_longer_when_most_stall_and_learns_no_limit_from_that)
{
    for (int i = 1; i <= 3; i++)
        move(i, BEAT_STEP);
    speak_with_four(599);
    expect_nothing();
    struct beats_finding late = find_late();
    ck_assert(late.is_common && late.late_count == 3 && late.kill_s == 600);
    speak_with_four(2);
    expect(BEATS_HANG, 101, "a");
    for (int i = 1; i <= 3; i++) {
        beats_of[i].longest_ms = 601000;
        move(i, i == 2 ? BEAT_STEP : BEAT_INSIDE);
    }
    speak_with_four(61);
    expect(BEATS_HANG, 102, "a");
    ck_assert(!beats_find(beats, now_s).is_common);
}
END_TEST

/* A worker is late (L), waits (w), or waits without the state (n). */
static const struct {
    const char *workers;
    enum beat_holding holding;
    double hang_s, limit_s;
} copies[] = {{"LwLw", BEAT_HOLDS_STATE, -1, 600},  {"LLww", BEAT_HOLDS_STATE, -1, 60},
              {"Lnnn", BEAT_HOLDS_STATE, -1, 3600}, {"LLLL", BEAT_HOLDS_STATE, 3, 3600},
              {"Lwnn", BEAT_HOLDS_STATE, -1, 60},   {"LwLw", BEAT_HOLDS_STATE, 3, 3},
              {"LwLw", BEAT_HOLDS_SHARD, 3, 3600},  {"LLww", BEAT_HOLDS_SHARD, 3, 3}};

START_TEST(spares_the_last_copy)
{
    begin(copies[_i].hang_s);
    for (int i = 1; i <= 4; i++) {
        char kind = copies[_i].workers[i - 1];
        beats_of[i].holding = kind == 'n' ? BEAT_HOLDS_NOTHING : (uint8_t)copies[_i].holding;
        move(i, kind == 'L' ? BEAT_STEP : BEAT_INSIDE);
    }
    speak_with_four(copies[_i].limit_s);
    expect_nothing();
    speak_with_four(1);
    ck_assert_int_eq(beats_find(beats, now_s).pid, 101);
}
END_TEST

START_TEST(bounds_a_transfer_that_never_ends)
{
    begin(10);
    beats_of[1].is_held_up = true;
    speak(100);
    expect_nothing();
    beats_of[2].is_held_up = true;
    speak(29);
    ck_assert_int_eq(find_late().kind, BEATS_STANDSTILL);
    ck_assert_int_eq(find_late().kind, BEATS_NOTHING);
    expect_nothing();
    speak(1);
    ck_assert_int_eq(beats_find(beats, now_s).kind, BEATS_STANDSTILL);
}
END_TEST

START_TEST(takes_the_wait_for_a_killed_worker_for_no_standstill)
{
    begin(40);
    move(1, BEAT_STEP);
    for (int i = 2; i <= 4; i++)
        beats_of[i].is_held_up = true;
    speak_with_four(41);
    beats_killed(beats, beats_find(beats, now_s).index, now_s);
    expect_nothing();
    beats_lost(beats, 2, "", 0);
    expect_nothing();
    ck_assert_int_eq(find_late().kind, BEATS_NOTHING);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("hangs");
    TCase *test = tcase_create("all");
    tcase_add_checked_fixture(test, set_up, tear_down);
    tcase_add_test(test, finds_who_hangs);
    tcase_add_test(test, finds_the_program_of_a_relay_and_then_its_successor);
    tcase_add_test(test, tells_a_stopped_program_from_its_silent_relay);
    tcase_add_test(test, waits_from_when_the_others_do);
    tcase_add_test(test, finds_all_who_hang);
    tcase_add_test(test, grants_twenty_long_steps);
    tcase_add_test(test, remembers_long_steps_in_the_next_mpirun);
    tcase_add_test(test, does_not_count_the_step_that_hangs);
    tcase_add_test(test, warns_once_of_who_is_late);
    tcase_add_test(test, warns_late_where_steps_are_long);
    tcase_add_test(test, tells_when_all_are_late);
    tcase_add_test(test, counts_from_the_first_wait);
    tcase_add_test(test, finds_who_hangs_while_one_waits_to_join);
    tcase_add_test(test, finds_it_sooner_while_the_task_is_to_stop);
    tcase_add_loop_test(test, judges_a_hang, 0, sizeof hangs / sizeof *hangs);
    tcase_add_test(test, waits_for_the_last_of_the_workers_to_come_back);
    tcase_add_test(test, waits_for_who_was_killed_to_be_gone);
    tcase_add_test(test, waits_for_a_change_of_the_lineup);
    tcase_add_test(test, waits_longer_when_most_stall_and_learns_no_limit_from_that);
    tcase_add_loop_test(test, spares_the_last_copy, 0, sizeof copies / sizeof *copies);
    tcase_add_test(test, bounds_a_transfer_that_never_ends);
    tcase_add_test(test, takes_the_wait_for_a_killed_worker_for_no_standstill);
    suite_add_tcase(suite, test);
    return run_suite(suite);
}
