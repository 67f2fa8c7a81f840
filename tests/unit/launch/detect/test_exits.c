/* test_exits.c - whose end the others wait for in vain; with time as the test has it. */
#include <signal.h>
#include <stdio.h>

#include "beats_fixture.h"
#include "launch/detect/exits.h"
#include "run_suite.h"

static struct exits exits;

/* Member i has the process 100 + i. */
static void end(int i, int32_t exit_status, int32_t signal)
{
    struct notice notice = {.incarnation = 2,
                            .rank = i,
                            .pid = 100 + i,
                            .ended = true,
                            .exit_status = exit_status,
                            .signal = signal,
                            .host = "a"};
    exits_take(&exits, &notice, now_s);
}

static void set_up_exits(void)
{
    set_up();
    exits_begin(&exits, 2);
}

static void tear_down_exits(void)
{
    exits_clear(&exits);
    tear_down();
}

static int unnoticed_pid(void)
{
    const struct process_exit *process = exits_unnoticed(&exits, beats, 5, now_s);
    return process ? process->notice.pid : 0;
}

START_TEST(finds_who_ended_before_any_had_opened)
{
    end(2, 0, 9);
    now_s += 1.5;
    ck_assert_int_eq(unnoticed_pid(), 0); /* mpirun may end by itself */
    now_s += 1;
    ck_assert_int_eq(unnoticed_pid(), 102);
}
END_TEST

START_TEST(blames_no_peer_for_a_closed_socket)
{
    end(1, 14, 0);
    end(3, 0, 15);
    ck_assert_int_eq(exits_cause(&exits, 14)->notice.pid, 101);
    now_s += _i ? 1 : 0.1; /* After a second, mpirun itself kills the others. */
    end(2, 0, 9);
    ck_assert_int_eq(exits_cause(&exits, 14)->notice.pid, _i ? 101 : 102);
    ck_assert_int_eq(exits_cause(&exits, 137)->notice.pid, 102);
    ck_assert_ptr_null(exits_cause(&exits, 0));
}
END_TEST

START_TEST(blames_a_process_that_exited_for_a_closed_socket)
{
    end(1, 14, 0);
    now_s += 0.1;
    end(2, 1, 0);
    ck_assert_int_eq(exits_cause(&exits, 14)->notice.pid, 102);
}
END_TEST

/* A member that calls exit says so, and ends by SIGKILL. */
START_TEST(keeps_what_a_process_told_itself)
{
    char how[32];
    struct notice own = {
        .incarnation = 2, .rank = -1, .pid = 102, .ended = true, .exit_status = 3, .host = "a"};
    struct notice begun = {.incarnation = 2, .rank = 2, .pid = 102, .host = "a"};
    exits_take(&exits, &begun, now_s);
    ck_assert(exits_awaits(&exits, "a", 102));
    exits_take(&exits, &own, now_s);
    end(2, 0, 9);
    ck_assert(!exits_awaits(&exits, "a", 102));
    const struct process_exit *process = exits_find(&exits, "a", 102);
    ck_assert_ptr_nonnull(process);
    ck_assert_int_eq(process->notice.rank, 2);
    exits_name(process, how, sizeof how);
    ck_assert_str_eq(how, "exit status 3");
}
END_TEST

/* Members 0 and 1 speak for so long, and are at that place. */
static void speak(double seconds, enum beat_place place)
{
    for (double end_s = now_s + seconds; now_s < end_s; now_s += 0.5)
        for (int i = 0; i < 2; i++) {
            beats_of[i].place = (uint8_t)place;
            take(i, "a");
        }
}

START_TEST(waits_until_the_others_come_to_the_library)
{
    take(2, "a");
    end(2, 1, 0);
    beats_of[0].moves = beats_of[1].moves = 1;
    speak(30, BEAT_STEP); /* a long step: MPI tells them at its end */
    ck_assert_int_eq(unnoticed_pid(), 0);
    beats_of[0].moves = beats_of[1].moves = 2;
    speak(4, BEAT_INSIDE);
    ck_assert_int_eq(unnoticed_pid(), 0);
    speak(2, BEAT_INSIDE);
    ck_assert_int_eq(unnoticed_pid(), 102);
}
END_TEST

START_TEST(leaves_alone_whom_mpi_told_of)
{
    take(2, "a");
    end(2, 0, 11);
    beats_lost(beats, 3, "a", 102);
    speak(30, BEAT_INSIDE);
    ck_assert_int_eq(unnoticed_pid(), 0);
}
END_TEST

START_TEST(remembers_the_first_end)
{
    ck_assert_ptr_null(exits_first(&exits));
    end(2, 0, 9);
    now_s += 0.1;
    end(1, 3, 0);
    end(2, 7, 0); /* a notice that came again, and changes nothing */
    ck_assert_int_eq(exits_first(&exits)->notice.pid, 102);
    ck_assert_int_eq(exits_find(&exits, "a", 102)->notice.signal, 9);
    ck_assert_ptr_null(exits_find(&exits, "b", 102));
    exits_begin(&exits, 3);
    end(2, 0, 9); /* of the incarnation before */
    ck_assert_ptr_null(exits_first(&exits));
}
END_TEST

static const struct {
    int32_t exit_status, signal, worker;
    int64_t epoch;
    const char *text, *name;
} ends[] = {
    {0, 9, -1, -1,
     "process 102 on host a was ended by signal 9 (Killed) before it had opened the task",
     "SIGKILL"},
    {1, 0, -1, 0, "process 102 on host a ended with exit status 1 before the first step",
     "exit status 1"},
    {0, 0, 1, 3, "worker 1 (process 102 on host a) ended with exit status 0", "exit status 0"},
};

START_TEST(says_how_a_process_ended)
{
    char text[256];
    end(2, ends[_i].exit_status, ends[_i].signal);
    exits_describe(exits_first(&exits), ends[_i].worker, ends[_i].epoch, text, sizeof text);
    ck_assert_str_eq(text, ends[_i].text);
    exits_name(exits_first(&exits), text, sizeof text);
    ck_assert_str_eq(text, ends[_i].name);
}
END_TEST

/* With more hosts than chains, some hosts must share a chain. */
START_TEST(tells_many_hosts_apart)
{
    struct notice notice = {.incarnation = 2, .pid = 7};
    for (int i = 0; i <= EXITS_CHAINS; i++) {
        snprintf(notice.host, sizeof notice.host, "n%d.site", i);
        notice.ended = i % 2;
        exits_take(&exits, &notice, now_s);
    }
    for (int i = 0; i <= EXITS_CHAINS; i++) {
        snprintf(notice.host, sizeof notice.host, "n%d", i);
        ck_assert_int_eq(exits_find(&exits, notice.host, 7) != NULL, i % 2);
        ck_assert_int_ne(exits_awaits(&exits, notice.host, 7), i % 2);
    }
    exits_lose_host(&exits, "n2");
    ck_assert(!exits_awaits(&exits, "n2", 7) && exits_awaits(&exits, "n4", 7));
    exits_begin(&exits, 3);
    ck_assert_ptr_null(exits_find(&exits, "n1", 7));
}
END_TEST

static const struct {
    int32_t first_signal, second_signal;
    char second_host;
    bool is_alike;
} crashes[] = {{SIGSEGV, SIGSEGV, 'b', true},  {SIGFPE, SIGFPE, 'b', true},
               {SIGSEGV, SIGSEGV, 'a', false}, {SIGSEGV, SIGILL, 'b', false},
               {SIGABRT, SIGABRT, 'b', false}, {SIGKILL, SIGKILL, 'b', false}};

START_TEST(sees_the_same_crash_on_two_hosts)
{
    struct notice second = {.incarnation = 2,
                            .pid = 7,
                            .ended = true,
                            .signal = crashes[_i].second_signal,
                            .host = {crashes[_i].second_host}};
    end(1, 0, crashes[_i].first_signal);
    ck_assert(!exits_crashed_alike(&exits));
    exits_take(&exits, &second, now_s);
    ck_assert(exits_crashed_alike(&exits) == crashes[_i].is_alike);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("exits");
    TCase *test = tcase_create("all");
    tcase_add_checked_fixture(test, set_up_exits, tear_down_exits);
    tcase_add_test(test, finds_who_ended_before_any_had_opened);
    tcase_add_loop_test(test, blames_no_peer_for_a_closed_socket, 0, 2);
    tcase_add_test(test, blames_a_process_that_exited_for_a_closed_socket);
    tcase_add_test(test, keeps_what_a_process_told_itself);
    tcase_add_test(test, waits_until_the_others_come_to_the_library);
    tcase_add_test(test, leaves_alone_whom_mpi_told_of);
    tcase_add_test(test, remembers_the_first_end);
    tcase_add_test(test, tells_many_hosts_apart);
    tcase_add_loop_test(test, says_how_a_process_ended, 0, sizeof ends / sizeof *ends);
    tcase_add_loop_test(test, sees_the_same_crash_on_two_hosts, 0,
                        sizeof crashes / sizeof *crashes);
    suite_add_tcase(suite, test);
    return run_suite(suite);
}
