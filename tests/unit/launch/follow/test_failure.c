/* test_failure.c - the words for a failure of fixed ranks, and for onward's other messages. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/message.h"
#include "launch/follow/failure.h"
#include "run_suite.h"

#define COUNT(array) ((int)(sizeof(array) / sizeof *(array)))
#define RAISES "the script raises OSError in a.py:3", "OSError in a.py:3"

static const struct {
    struct {
        int rank;
        const char *host, *ended, *error, *raised;
    } ends[7];
    const char *text;
} failures[] = {
    {{{1, "n1", "SIGKILL", "", ""}}, "rank 1 on host n1 was killed (SIGKILL)"},
    {{{0, "n1", "SIGFPE", "", ""}}, "rank 0 on host n1 crashed (SIGFPE)"},
    {{{2, "n1", "exit status 3", "", ""}}, "rank 2 on host n1 exited with status 3"},
    {{{2, "n1", "exit status 3", "the script raises SystemExit in a.py:1", "SystemExit in a.py:1"}},
     "rank 2 on host n1 exited with status 3"},
    {{{2, "n1", "exit status 4", "the program calls MPI_Abort", ""}},
     "rank 2 on host n1 failed (the program calls MPI_Abort)"},
    {{{-1, "n1", "SIGKILL", "", ""}, {0, "n1", "SIGKILL", "", ""}},
     "a process of onward on host n1 was killed (SIGKILL)"},
    /* The log repeats the first rank with less detail, and a peer fails in another way. */
    {{{1, "n1", "exit status 1", RAISES},
      {1, "n1", "exit status 1", "", ""},
      {0, "n0", "SIGABRT", "", ""}},
     "rank 1 on host n1 raised OSError in a.py:3"},
    {{{3, "n1", "SIGKILL", "", ""}, {2, "n1", "SIGKILL", "", ""}},
     "ranks 2 and 3 on host n1 were killed (SIGKILL), rank 3 first"},
    {{{5, "b", "", "", ""}, {0, "a", "", "", ""}, {4, "b", "", "", ""}, {6, "b", "", "", ""}},
     "ranks 0 and 4-6 on hosts b and a were killed or crashed, rank 5 first"},
    {{{0, "a", "", RAISES},
      {2, "b", "", RAISES},
      {4, "c", "", RAISES},
      {6, "d", "", RAISES},
      {8, "e", "", RAISES},
      {10, "f", "", RAISES}},
     "ranks 0, 2, 4, 6 and others on hosts a, b, c, d and others raised OSError in a.py:3"},
};

START_TEST(names_ranks_hosts_and_cause)
{
    char text[FAILURE_BYTES];
    json_t *ends = json_array();
    for (int k = 0; failures[_i].ends[k].host; k++) {
        json_t *how = failure_how(failures[_i].ends[k].ended, failures[_i].ends[k].error,
                                  failures[_i].ends[k].raised);
        failure_add_end(ends, failures[_i].ends[k].rank, failures[_i].ends[k].host, how);
    }
    failure_of_ranks(ends, text, sizeof text);
    ck_assert_str_eq(text, failures[_i].text);
    json_decref(ends);
}
END_TEST

#define GROUP(frame, ranks) "{\"frames\":[\"" frame "\"],\"workers\":[" ranks "]}"
#define RANK(number) "{\"rank\":" #number ",\"host\":\"n\"}"
#define WAITS "File /lib/torch/distributed/distributed_c10d.py"

static const char *const hangs[][2] = {
    {"[" GROUP(WAITS, RANK(0)) "," GROUP("read", RANK(1)) "]", "rank 1 on host n hung"},
    {"[" GROUP("/lib/libmpi.so.40", RANK(0)) "," GROUP("read", RANK(1) "," RANK(2)) "]",
     "ranks 1 and 2 on host n hung"},
    {"[" GROUP("read", RANK(2)) "," GROUP("item", RANK(0) "," RANK(1)) "]",
     "rank 2 on host n hung"},
    {"[" GROUP("read", RANK(1)) "," GROUP("item", RANK(0)) "]", ""},
    {"[" GROUP("read", RANK(0) "," RANK(1)) "]", ""},
    {"[" GROUP(WAITS, RANK(0)) "," GROUP("read", RANK(1)) "," GROUP("item", RANK(2)) "]", ""},
};

START_TEST(names_hanging_ranks_only_if_the_stacks_show_them)
{
    char text[FAILURE_BYTES] = "";
    json_t *groups = json_loads(hangs[_i][0], 0, NULL), *ends = json_array();
    ck_assert_ptr_nonnull(groups);
    failure_add_hanging(ends, groups, "hung");
    if (json_array_size(ends) > 0)
        failure_of_ranks(ends, text, sizeof text);
    ck_assert_str_eq(text, hangs[_i][1]);
    json_decref(groups);
    json_decref(ends);
}
END_TEST

static const char *const losses[][2] = {
    {"[{\"host\":\"n1\",\"ranks\":[1],\"reason\":\"it does not answer\"}]",
     "host n1 was lost with rank 1 (it does not answer)"},
    {"[{\"host\":\"n1\",\"ranks\":[]}]", "host n1 was lost"},
    {"[{\"host\":\"n2\",\"ranks\":[4,5]},{\"host\":\"n1\",\"ranks\":[2,3]}]",
     "hosts n2 and n1 were lost with ranks 2-5"},
};

START_TEST(names_lost_hosts)
{
    char text[FAILURE_BYTES];
    json_t *hosts = json_loads(losses[_i][0], 0, NULL);
    failure_of_hosts(hosts, text, sizeof text);
    ck_assert_str_eq(text, losses[_i][1]);
    json_decref(hosts);
}
END_TEST

START_TEST(one_table_words_a_message_for_both_users)
{
    unsetenv("ONWARD_FIXED_RANKS");
    ck_assert_str_eq(MESSAGE(WORKER, "%d %u %d %s", 12, 3u, 77, "worker-$1")->text,
                     "worker 12 (process 77 on host worker-$1)");
    setenv("ONWARD_FIXED_RANKS", "2", 1);
    ck_assert_str_eq(MESSAGE(WORKER, "%d %u %d %s", 12, 3u, 77, "worker-$1")->text,
                     "rank 12 on host worker-$1");
    const struct user_message *message =
        MESSAGE(NONE, "%.3s %lld %g %.0f", "abcdef", 1LL << 40, 0.5, 2.6);
    ck_assert_str_eq(message->text, "abc");
    ck_assert_str_eq(message->fields[1], "1099511627776");
    ck_assert_str_eq(message->fields[2], "0.5");
    ck_assert_str_eq(message->fields[3], "3");
    ck_assert_int_eq(message_find("OF_A_LATER_RELEASE"), MESSAGE_NONE);
}
END_TEST

START_TEST(no_message_for_fixed_ranks_has_an_inner_word)
{
    static const char *const inner[] = {"member", "incarnation", "lineup", "worker",
                                        "mpirun", "controller",  "keeper"};
    setenv("ONWARD_FIXED_RANKS", "2", 1);
    for (enum message_id id = MESSAGE_NONE; id < MESSAGE_ID_COUNT; id++) {
        ck_assert_int_eq(message_find(message_name(id)), id);
        for (int i = 0; message_use(id) != USE_LOG_ONLY && i < COUNT(inner); i++)
            ck_assert_msg(!strstr(message_text(id), inner[i]), "%s", message_text(id));
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("failure");
    TCase *tests = tcase_create("words");
    tcase_add_loop_test(tests, names_ranks_hosts_and_cause, 0, COUNT(failures));
    tcase_add_loop_test(tests, names_hanging_ranks_only_if_the_stacks_show_them, 0, COUNT(hangs));
    tcase_add_loop_test(tests, names_lost_hosts, 0, COUNT(losses));
    tcase_add_test(tests, one_table_words_a_message_for_both_users);
    tcase_add_test(tests, no_message_for_fixed_ranks_has_an_inner_word);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
