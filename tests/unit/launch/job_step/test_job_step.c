/* test_job_step.c - the decisions about a job step: its nodes, its ranks, and its line. */
#include <stdio.h>
#include <string.h>

#include "base/mounts.h"
#include "base/words.h"
#include "launch/job_step/roll_call.h"
#include "launch/job_step/step_line.h"
#include "run_suite.h"

#define OWN "LD_PRELOAD,ONWARD_JOB_STEP,ONWARD_SCRIPT_ENTRY,ONWARD_FILES_LIBRARY,ONWARD_MOUNTS"

static struct layout layout;
static struct roll_call roll;

static enum report_verdict report(uint32_t rank, uint32_t count, uint32_t host, const char *name,
                                  const char *parent)
{
    struct rank_report one = {.rank = rank, .rank_count = count, .host = host};
    snprintf(one.name, sizeof one.name, "%s", name);
    snprintf(one.parent, sizeof one.parent, "%s", parent);
    return roll_call_take(&roll, &layout, &one);
}

/* `usable` has a 1 for each usable host. The result has the digit of each rank's host. */
static const char *seat(const char *usable, bool chooses)
{
    static char text[16];
    bool is_usable[8] = {false};
    uint32_t seats[8], hosts = (uint32_t)strlen(usable);
    for (uint32_t i = 0; i < hosts; i++)
        is_usable[i] = usable[i] == '1';
    bool is_crowded = chooses && !layout_choose_nodes(&layout, is_usable, hosts);
    struct words words = words_start(text, sizeof text);
    uint32_t count = layout_place_ranks(&layout, is_usable, hosts, is_crowded, seats);
    for (uint32_t i = 0; i < count; i++)
        words_add(&words, "%u", seats[i]);
    words_add(&words, "%s", is_crowded ? " crowded" : "");
    return text;
}

static void begin(void)
{
    memset(&layout, 0, sizeof layout);
    memset(&roll, 0, sizeof roll);
    layout_take_nodes(&layout, (const bool[]){true, true, false, false}, 4);
}

START_TEST(members_follow_the_ranks_and_then_the_spares)
{
    ck_assert_str_eq(seat("1011", false), "023");
    ck_assert_int_eq(report(2, 3, 1, "c", ""), REPORT_WAITS);
    ck_assert_int_eq(report(0, 3, 1, "a", ""), REPORT_WAITS);
    ck_assert_int_eq(report(1, 3, 0, "b", ""), REPORT_IS_LAST);
    ck_assert_str_eq(seat("1111", true), "101");
    ck_assert_str_eq(seat("1101", true), "101");
    ck_assert_str_eq(seat("0111", true), "212");
    ck_assert_str_eq(seat("1111", true), "212");
    ck_assert_str_eq(seat("0010", true), "222 crowded");
    ck_assert_str_eq(seat("0011", true), "323");
}
END_TEST

START_TEST(a_later_start_may_order_the_ranks_differently)
{
    report(0, 2, 0, "a", "");
    report(1, 2, 1, "b", "");
    memset(&roll, 0, sizeof roll);
    ck_assert_int_eq(report(0, 2, 1, "a", ""), REPORT_WAITS);
    ck_assert_int_eq(report(1, 2, 0, "b", ""), REPORT_IS_LAST);
    ck_assert_str_eq(seat("1111", false), "10");
}
END_TEST

START_TEST(nobody_waits_for_a_rank_that_another_one_starts)
{
    report(0, 3, 0, "a", "wrapper");
    report(2, 3, 1, "c", "b");
    ck_assert_int_eq(report(1, 3, 1, "b", "wrapper"), REPORT_IS_LAST);
    memset(&roll, 0, sizeof roll);
    ck_assert_int_eq(report(0, 3, 1, "a", "wrapper"), REPORT_WAITS);
    ck_assert_int_eq(report(1, 3, 0, "b", "wrapper"), REPORT_IS_LAST);
    ck_assert_str_eq(seat("1111", false), "100");
    ck_assert_int_eq(report(2, 3, 0, "c", "b"), REPORT_IS_LATE);
}
END_TEST

START_TEST(a_host_has_one_member_as_long_as_that_can_serve_its_ranks)
{
    const uint32_t hosts[] = {3, 1, 3, 1, 3};
    uint32_t members[5], seats[5];
    ck_assert_uint_eq(layout_seat_members(hosts, 5, 3, members, seats), 2);
    ck_assert_mem_eq(members, ((uint32_t[]){0, 1, 0, 1, 0}), sizeof members);
    ck_assert_uint_eq(layout_seat_members(hosts, 5, 2, members, seats), 3);
    ck_assert_mem_eq(members, ((uint32_t[]){0, 1, 0, 1, 2}), sizeof members);
    ck_assert_mem_eq(seats, hosts, 3 * sizeof *seats);
}
END_TEST

START_TEST(the_roll_call_takes_65536_ranks)
{
    enum { RANKS = 65536, OF_HOST = 128 };
    char name[16], parent[16];
    uint32_t waiting = 0;
    for (uint32_t rank = 0; rank < RANKS; rank++) {
        snprintf(name, sizeof name, "%u", rank);
        snprintf(parent, sizeof parent, "%u", rank % OF_HOST ? rank - rank % OF_HOST : RANKS);
        waiting += report(rank, RANKS, rank / OF_HOST, name, parent) == REPORT_WAITS;
    }
    ck_assert(waiting == RANKS - 1 && roll.is_complete);
    ck_assert_uint_eq(layout.node_count, RANKS / OF_HOST);
    ck_assert_uint_eq(layout.ranks[RANKS - 1].parent, RANKS - OF_HOST);
    ck_assert_uint_eq(layout.ranks[RANKS - OF_HOST].parent, LAYOUT_NONE);
}
END_TEST

START_TEST(other_trainings_are_told_apart)
{
    ck_assert_int_eq(report(2, 2, 0, "x", ""), REPORT_CONFLICT);
    ck_assert_int_eq(report(0, JOB_STEP_MAX_RANKS + 1, 0, "x", ""), REPORT_TOO_MANY);
    report(0, 2, 0, "a", "");
    ck_assert_int_eq(report(0, 2, 1, "x", ""), REPORT_CONFLICT);
    ck_assert_int_eq(report(1, 3, 1, "x", ""), REPORT_CONFLICT);
    report(1, 2, 1, "b", "");
    ck_assert_int_eq(report(0, 1, 0, "x", ""), REPORT_SECOND);
    memset(&roll, 0, sizeof roll);
    ck_assert_int_eq(report(0, 2, 0, "x", ""), REPORT_UNKNOWN);
}
END_TEST

static struct texts split(const char *text)
{
    struct texts texts = {.at = NULL};
    for (size_t length; *text; text += length + (text[length] == '|'))
        texts_add(&texts, "%.*s", (int)(length = strcspn(text, "|")), text);
    return texts;
}

static const struct {
    const char *given, *variables;
    bool is_moved;
    const char *expected, *variable, *value;
} lines[] = {
    {"srun|-N|2|--label|./t|-w|n1", "LD_PRELOAD=a.so", false, "srun|-N|2|--label|./t|-w|n1",
     "LD_PRELOAD", "a.so:/l/entry.so"},
    {"srun|-w|n[1-2]|sh|-c|t --at=n1:9 tcp://n2.site n1i n10 logs/n1 n1/x 10.0.0.1 10.0.0.11",
     "MASTER_ADDR=n1-ib|SLURM_NODELIST=n[1-4]", true,
     "srun|--overlap|--open-mode=append|--nodelist|n2,n3|--nodes|2|--ntasks|4|sh|-c|t --at=n2:9 "
     "tcp://n3.site n2i n10 logs/n1 n1/x 10.0.0.2 10.0.0.11",
     "MASTER_ADDR", "n2-ib"},
    {"srun|-wn1,n2|sh", "SLURM_NODELIST=n[1-4]", true,
     "srun|--overlap|--open-mode=append|--nodelist|n2,n3|--nodes|2|--ntasks|4|sh", "SLURM_NODELIST",
     "n2,n3,n4"},
    {"srun|--export|NONE|sh|--export|onnx", "SLURM_EXPORT_ENV=A", false,
     "srun|--export=" OWN "|sh|--export|onnx", "SLURM_EXPORT_ENV", "A," OWN},
    {"srun|--export=ALL,A=1|sh", "SLURM_EXPORT_ENV=ALL", false, "srun|--export=ALL,A=1|sh",
     "SLURM_EXPORT_ENV", "ALL"},
    {"srun|--container-image|i.sqsh|--container-mounts=/a:/b,/runs:/runs|sh", "", false,
     "srun|--container-mounts=/a:/b,/runs:/runs,/l|--container-image|i.sqsh|sh", "ONWARD_MOUNTS",
     "/runs/t,/l"},
    {"srun|sh", "PYXIS_CONTAINER_IMAGE=i|PYXIS_CONTAINER_MOUNTS=/runs:/w", false,
     "srun|--container-mounts=/runs:/w,/runs/t,/l|sh", "ONWARD_JOB_STEP", "/runs/t/job_step/1"},
    {"srun|-N2|sh|n0:29500", "A=b", false, "srun|--nodelist=n0|-N2|sh|n0:29500", "A", "b"},
    {"srun|--nodes|2|sh", "A=10.0.0.9", false, "srun|--nodelist=n0|--nodes|2|sh", "A", "10.0.0.9"},
    {"srun|-N2|sh|n01|logs/n0", "SLURMD_NODENAME=n0", false, "srun|-N2|sh|n01|logs/n0",
     "SLURMD_NODENAME", "n0"},
    {"srun|-N3|sh", "A=b", false, "srun|--nodelist=n0,n1,n2|-N3|sh", "A", "b"},
    {"srun|-N3-4|sh", "A=b", false, "srun|-N3-4|sh", "A", "b"},
    {"srun|-N4|sh|n0", "A=b", false, "srun|-N4|sh|n0", "A", "b"},
    {"srun|-N1|sh|n0", "A=b", false, "srun|-N1|sh|n0", "A", "b"},
    {"srun|-N2|-x|n0|sh", "A=b", false, "srun|-N2|-x|n0|sh", "A", "b"},
    {"srun|-N2|-r|1|sh", "A=b", false, "srun|--nodelist=n1,n2|-N2|sh", "A", "b"},
    {"srun|-N2|-r|3|sh", "A=b", false, "srun|-N2|-r|3|sh", "A", "b"},
    {"srun|-n4|--mem-per-cpu=1G|sh", "A=b", true,
     "srun|--overlap|--mem=0|--open-mode=append|--nodelist|n2,n3|--nodes|2|-n4|sh", "A", "b"},
    {"srun|-N3|-m|arbitrary|sh", "A=b", false, "srun|-N3|-m|arbitrary|sh", "A", "b"},
    {"srun|-N3|sh|:|sh", "A=b", false, "srun|-N3|sh|:|sh", "A", "b"},
    {"srun|-N3|sh", "SLURM_HOSTFILE=f", false, "srun|-N3|sh", "SLURM_HOSTFILE", "f"},
    {"srun|--exclusive|-I|-r1|sh", "SRUN_EXPORT_ENV=NONE", false, "srun|--exclusive|-I|-r1|sh",
     "SRUN_EXPORT_ENV", OWN},
    {"srun|-J|sh|--exclusive|--rel|1|-luN2-3|-n4|-I5|--open-mode|truncate|--|t|-r1", "A=b", true,
     "srun|--overlap|--exact|--open-mode=append|--nodelist|n2,n3|--nodes|2|-J|sh|-lu|-n4|--|t|-r1",
     "A", "b"},
    {"srun|--of-plugin|value|-x|n0|-F|nodes|--whole|./t|-N1", "A=b", true,
     "srun|--overlap|--open-mode=append|--nodelist|n2,n3|--nodes|2|--ntasks|4|--of-plugin|value|--"
     "whole|./t|-N1",
     "A", "b"},
};

START_TEST(the_line_changes_only_where_it_must)
{
    char text[1024];
    struct step_line line;
    struct texts given = split(lines[_i].given), variables = split(lines[_i].variables);
    struct texts renames =
        split(lines[_i].is_moved ? "n1=n2|10.0.0.1=10.0.0.2|n2=n3" : "n0=n0|10.0.0.9=10.0.0.9");
    struct texts job_nodes = split("n0|n1|n2|n3");
    struct step_line_plan plan = {.job_nodes = &job_nodes,
                                  .launcher = site_launcher_find("srun"),
                                  .line = &given,
                                  .environment = &variables,
                                  .is_again = lines[_i].is_moved,
                                  .overlaps = lines[_i].is_moved,
                                  .nodes = lines[_i].is_moved ? "n2,n3" : NULL,
                                  .healthy_nodes = "n2,n3,n4",
                                  .node_count = 2,
                                  .task_count = 4,
                                  .renames = &renames,
                                  .renames_variables = true,
                                  .folder = "/runs/t/job_step/1",
                                  .entry = "/l/e.py",
                                  .entry_library = "/l/entry.so",
                                  .files_library = "/l/files.so",
                                  .mounts = "/runs/t,/l"};
    ck_assert(step_line_build(&plan, &line));
    struct words words = words_start(text, sizeof text);
    for (uint32_t i = 0; i < line.words.count; i++)
        words_add(&words, "%s%s", i ? "|" : "", line.words.at[i]);
    ck_assert_str_eq(text, lines[_i].expected);
    ck_assert_str_eq(texts_get(&line.environment, lines[_i].variable), lines[_i].value);
    step_line_clear(&line);
    texts_clear(&given);
    texts_clear(&variables);
    texts_clear(&renames);
    texts_clear(&job_nodes);
}
END_TEST

START_TEST(a_mount_shows_a_path_only_in_its_own_place)
{
    ck_assert(mounts_show("/x,/a/", "/a/b", 4));
    ck_assert(mounts_show("/a:/a:rw", "/a/b,/c", 4));
    ck_assert(!mounts_show("/a:/a:ro", "/a/b", 4));
    ck_assert(!mounts_show("/a:/ab,/a/b/c", "/a/b", 4));
    ck_assert(!mounts_show("/a", "/ab", 3));
    ck_assert(!mounts_show(NULL, "/a", 2));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("job step");
    TCase *cases = tcase_create("decisions");
    tcase_add_checked_fixture(cases, begin, NULL);
    tcase_add_test(cases, members_follow_the_ranks_and_then_the_spares);
    tcase_add_test(cases, a_later_start_may_order_the_ranks_differently);
    tcase_add_test(cases, nobody_waits_for_a_rank_that_another_one_starts);
    tcase_add_test(cases, a_host_has_one_member_as_long_as_that_can_serve_its_ranks);
    tcase_add_test(cases, the_roll_call_takes_65536_ranks);
    tcase_add_test(cases, other_trainings_are_told_apart);
    tcase_add_loop_test(cases, the_line_changes_only_where_it_must, 0,
                        sizeof lines / sizeof *lines);
    tcase_add_test(cases, a_mount_shows_a_path_only_in_its_own_place);
    suite_add_tcase(suite, cases);
    return run_suite(suite);
}
