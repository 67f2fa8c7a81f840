/* test_line_match.c - which words of a job script's line are the same in the next allocation, and
 * what the ranks get then. */
#include <check.h>
#include <stdlib.h>

#include "core/supervisor/requeue_budget.h"
#include "launch/batch/line_match.h"
#include "launch/slurm/slurm_script.h"
#include "run_suite.h"

/* 2027-01-01 04:00:00 and 2027-01-02 09:30:00, in UTC. Each line began an hour after its job. */
enum { FIRST_S = 1798776000, SECOND_S = 1798882200, HOUR_S = 3600 };

static struct line_origins origins;

static void set_up(void)
{
    setenv("TZ", "CET-1", 1);
    tzset();
    origins = (struct line_origins){{"41", "gpu-[1,12]", {NULL, 0}, FIRST_S, FIRST_S + HOUR_S},
                                    {"57", "gpu-[7-8]", {NULL, 0}, SECOND_S, SECOND_S + HOUR_S},
                                    NULL,
                                    NULL,
                                    NULL,
                                    false};
    ck_assert(!hosts_parse_list(origins.was.node_list, "", &origins.was.nodes, NULL));
    ck_assert(!hosts_parse_list(origins.is.node_list, "", &origins.is.nodes, NULL));
}

static void tear_down(void)
{
    hosts_clear(&origins.was.nodes);
    hosts_clear(&origins.is.nodes);
}

static const struct {
    const char *before, *was, *is;
    enum { OTHER, OLD, NEW } gets;
} words[] = {
    {"", "train.py", "train.py", NEW},
    {"--master", "gpu-1", "gpu-7", NEW},
    {"", "--master=gpu-12i:29500", "--master=gpu-8i:31877", NEW},
    {"--url", "tcp://10.0.0.1:1234", "tcp://10.0.12.140:1234", NEW},
    {"--peers", "gpu-1:4,gpu-12:4", "gpu-7:4,gpu-8:4", NEW},
    {"-w", "gpu-[1,12]", "gpu-[7-8]", NEW},
    {"--rdzv_id", "7", "20315", NEW},
    {"", "--rdzv-id=a", "--rdzv-id=b", NEW},
    {"--main_process_port", "29500", "12001", NEW},
    {"", "MASTER_ADDR=alias-a", "MASTER_ADDR=alias-b", NEW},
    {"--out", "runs/2027-01-01_05-00-03", "runs/2027-01-02_10-30-01", OLD},
    {"--out", "runs/20270101T040003Z", "runs/20270102T093001Z", OLD},
    {"--out", "runs/055958", "runs/112959", OLD},
    {"--out", "run-1798776001", "run-1798882204", OLD},
    {"--out", "run-1798776001123456789", "run-1798882204987654321", OLD},
    {"--out", "2027-01-01/41/a", "2027-01-02/57/a", OLD},
    {"--out", "v41/run41", "v41/run57", OLD},
    {"--log", "logs/gpu-1.txt", "logs/gpu-7.txt", OLD},
    {"--out", "/s/tmp.Ab3dEf9hIj", "/s/tmp.zzzzzzzzzZ", OLD},
    {"--tag", "0f8fad5b-d9cb-469f-a165-70867728950e", "7c9e6679-7425-40de-944b-e07fc1f90ae7", OLD},
    {"--run_id", "18001", "933", OLD},
    {"", "train.py", "tune.py", OTHER},
    {"--lr", "0.1", "0.01", OTHER},
    {"--seed", "18001", "933", OTHER},
    {"--run_id", "1", "2", OTHER},
    {"--steps", "100000", "200000", OTHER},
    {"--steps", "410", "570", OTHER},
    {"--day", "2024-03-01", "2024-03-02", OTHER},
    {"--day", "2027-01-01", "2027-01-01x", OTHER},
    {"--support", "29500", "12001", OTHER},
    {"--split", "train[:1000]", "train[:2000]", OTHER},
    {"--items", "first:1000", "first:2000", OTHER},
    {"--url", "localhost:1234", "localhost:4321", NEW},
    {"--peers", "gpu-1:4", "gpu-7:8", OTHER},
    {"--master", "gpu-1", "gpu-77", OTHER},
    {"--rdzv_id", "", "5", OTHER},
    {"-c", "python a.py --lr 1", "python a.py --lr 1 --more", OTHER},
    {"-c", "torchrun --rdzv_id 5 a.py --lr 1", "torchrun --rdzv_id 6 a.py --lr 2", OTHER},
    {"-c", "a.py; b.py", "a.py& b.py", OTHER}};

START_TEST(matches_a_word)
{
    const char *const expected[] = {[OTHER] = NULL, [OLD] = words[_i].was, [NEW] = words[_i].is};
    char *word = line_match_word(&origins, words[_i].before, words[_i].was, words[_i].is);
    ck_assert_pstr_eq(word, expected[words[_i].gets]);
    free(word);
}
END_TEST

static void note_label(void *count, const char *kept, const char *is)
{
    ck_assert_str_eq(kept, "o/20270101");
    ck_assert_str_eq(is, "o/20270102");
    ++*(int *)count;
}

START_TEST(mixes_old_and_new_within_a_command)
{
    static const char is[] =
        "export MASTER_PORT=2; torchrun --master_addr gpu-7 a.py --out 'o/20270102'";
    int count = 0;
    char *word = line_match_word(
        &origins, "-c",
        "export MASTER_PORT=1; torchrun --master_addr gpu-1 a.py --out 'o/20270101'", is);
    ck_assert_str_eq(word,
                     "export MASTER_PORT=2; torchrun --master_addr gpu-7 a.py --out 'o/20270101'");
    line_list_labels(word, is, note_label, &count);
    ck_assert_int_eq(count, 1);
    free(word);
    word = line_replace_label("--init=/w/o/20270102/a.pt o/202701021 xo/20270102", "o/20270102",
                              "old");
    ck_assert_str_eq(word, "--init=/w/old/a.pt o/202701021 xo/20270102");
    free(word);
}
END_TEST

static bool is_scratch(const char *was, const char *is)
{
    return was[1] == 'l' && is[1] == 'l';
}

START_TEST(leaves_a_folder_that_ended_with_its_job)
{
    origins.is_gone = is_scratch;
    char *word =
        line_match_word(&origins, "", "/local/41/data /home/41", "/local/57/data /home/57");
    ck_assert_str_eq(word, "/local/57/data /home/41");
    free(word);
}
END_TEST

START_TEST(moves_a_stored_word_to_the_new_nodes)
{
    char *word =
        line_move_word(&origins, "a --m=gpu-1:5 tcp://gpu-12 -w gpu-[1,12] gpu-13 o/gpu-1 gpu-1/o");
    ck_assert_str_eq(word, "a --m=gpu-7:5 tcp://gpu-8 -w gpu-[7-8] gpu-13 o/gpu-1 gpu-1/o");
    free(word);
    ck_assert(line_has_stamp(&origins.was, "/o/run_20270101"));
    ck_assert(!line_has_stamp(&origins.was, "/o/run_20240101"));
}
END_TEST

START_TEST(reads_the_directives_of_a_script)
{
    static const char script[] =
        "#!/bin/sh\n\n#SBATCH -N 2 -k # --signal=B:HUP\n##SBATCH --no-kill\n"
        "#SBATCH --signal 'B:USR1@120'\ntrue\n#SBATCH --no-kill\n";
    ck_assert(slurm_script_option(script, "-k") && !slurm_script_option(script, "--no-kill"));
    ck_assert(!slurm_script_option("#!/bin/sh\n#SBATCH --no-kill-me", "--no-kill"));
    ck_assert_double_eq(slurm_signal_lead_s(slurm_script_option(script, "--signal")), 150);
    ck_assert_double_eq(slurm_signal_lead_s("RB:TERM\n#SBATCH --mail-user=a@5"), 90);
    ck_assert_double_eq(slurm_signal_lead_s("SIGUSR1@90\n#SBATCH -t B:00"), 0);
    ck_assert_double_eq(slurm_signal_lead_s("R:SIGABRT@90"), 0);
}
END_TEST

static int count_allocations(enum allocation_gain gain, enum allocation_gain other)
{
    struct requeue_budget budget = {0, 0};
    int count = 1;
    while (count < 1000 && requeue_budget_allows(&budget, count % 2 ? gain : other, 0, count == 1))
        count++;
    return count;
}

START_TEST(requeues_only_while_there_is_progress)
{
    ck_assert_int_eq(count_allocations(GAIN_NONE, GAIN_NONE), REQUEUE_MOST_IDLE);
    ck_assert_int_eq(count_allocations(GAIN_NONE, GAIN_UNSEEN), REQUEUE_MOST_UNSEEN);
    ck_assert_int_eq(count_allocations(GAIN_NONE, GAIN_SAVED), 1000);
    /* A line whose real settings change at each start saves something each time. */
    ck_assert(requeue_budget_allows(&(struct requeue_budget){0, 0}, GAIN_SAVED, 1, true));
    ck_assert(!requeue_budget_allows(&(struct requeue_budget){0, 0}, GAIN_SAVED, 2, true));
    ck_assert(requeue_budget_allows(&(struct requeue_budget){0, 0}, GAIN_SAVED, 2, false));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lines of a job");
    TCase *tests = tcase_create("lines");
    tcase_add_checked_fixture(tests, set_up, tear_down);
    tcase_add_loop_test(tests, matches_a_word, 0, sizeof words / sizeof *words);
    tcase_add_test(tests, mixes_old_and_new_within_a_command);
    tcase_add_test(tests, leaves_a_folder_that_ended_with_its_job);
    tcase_add_test(tests, moves_a_stored_word_to_the_new_nodes);
    tcase_add_test(tests, reads_the_directives_of_a_script);
    tcase_add_test(tests, requeues_only_while_there_is_progress);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
