/* test_options.c - options of the launching verbs, and task IDs made from programs. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/option_list.h"
#include "cli/base/options.h"
#include "cli/options/launch_options.h"
#include "cli/start/start.h"
#include "cli/start/successor.h"
#include "cli/verbs/new_task.h"
#include "host/keeper/channel.h"
#include "launch/slurm/end_time.h"
#include "run_suite.h"
#include "store/rundir/rundir.h"

enum { MAX_WORDS = 32 };

/* Cuts text at blanks into an argv and reads it. */
static void parse(const char *text, struct launch_options *options)
{
    static char copy[512];
    static char verb[] = "verb";
    char *argv[MAX_WORDS] = {verb}, *rest;
    int argc = 1;
    snprintf(copy, sizeof copy, "%s", text);
    for (char *word = strtok_r(copy, " ", &rest); word; word = strtok_r(NULL, " ", &rest)) {
        ck_assert_int_lt(argc, MAX_WORDS - 1);
        argv[argc++] = word;
    }
    launch_options_init(options);
    options_parse(&launch_argp, "onward test", argc, argv, options);
}

START_TEST(reads_options)
{
    struct launch_options options;
    parse("-n 4 --min 2 --max 8 --spares 0 --task t --dir /d --steps 0 --checkpoint 30s --keep 5 "
          "--quiet",
          &options);
    ck_assert_uint_eq(options.workers, 4);
    ck_assert_uint_eq(options.min_workers, 2);
    ck_assert_uint_eq(options.max_workers, 8);
    ck_assert_int_eq(options.spares, 0);
    ck_assert_str_eq(options.task, "t");
    ck_assert_str_eq(options.directory, "/d");
    ck_assert_int_eq(options.step_count, 0);
    ck_assert_str_eq(options.checkpoint, "30s");
    ck_assert_uint_eq(options.keep, 5);
    ck_assert(options.quiet);
}
END_TEST

START_TEST(reads_more_options)
{
    struct launch_options options;
    parse("--max-restarts 0 --detect 2.5 --hang 30 --inject kill:worker=2@step=300 --mpirun-arg a "
          "--mpirun-arg=b --json",
          &options);
    ck_assert_int_eq(options.supervise.max_restarts, 0);
    ck_assert(options.supervise.detect_s == 2.5);
    ck_assert(options.supervise.hang_s == 30);
    ck_assert_str_eq(options.inject, "kill:worker=2@step=300");
    ck_assert_uint_eq(options.mpirun_arguments.count, 2);
    ck_assert_str_eq(options.mpirun_arguments.at[1], "b");
    ck_assert(options.json);
    launch_options_clear(&options);
}
END_TEST

START_TEST(leaves_what_is_not_given)
{
    struct launch_options options;
    parse("", &options);
    ck_assert_uint_eq(options.workers, 0);
    ck_assert_int_eq(options.spares, -1);
    ck_assert_int_eq(options.step_count, -1);
    launch_options_fill(&options);
    ck_assert_int_eq(options.supervise.max_restarts, 3);
    ck_assert_ptr_null(options.task);
}
END_TEST

START_TEST(reads_places)
{
    struct launch_options options;
    parse("--hosts n[0-1]:2,m0 --agent sh --local-dir /l --replace none --wait 0", &options);
    ck_assert_str_eq(options.hosts.list, "n0:2,n1:2,m0");
    ck_assert_str_eq(options.hosts.agent, "sh");
    ck_assert_str_eq(options.local_directory, "/l");
    ck_assert_str_eq(options.replace, "none");
    ck_assert(options.hosts.wait_s == 0);
    launch_options_clear(&options);
    parse("", &options);
    ck_assert_ptr_null(options.hosts.list);
    ck_assert(options.hosts.wait_s == -1);
    launch_options_fill(&options);
    ck_assert(options.supervise.detect_s == 5);
}
END_TEST

START_TEST(takes_a_default_from_the_environment)
{
    struct launch_options preset, given;
    setenv("ONWARD_DETECT", "30", 1);
    parse("", &preset);
    launch_options_fill(&preset);
    parse("--detect 2", &given);
    launch_options_fill(&given);
    unsetenv("ONWARD_DETECT");
    ck_assert(preset.supervise.detect_s == 30);
    ck_assert(given.supervise.detect_s == 2);
}
END_TEST

START_TEST(reads_a_file_of_hosts)
{
    struct launch_options options;
    char path[] = "/tmp/onward-hosts.XXXXXX", text[80];
    static const char list[] = "n0 slots=2\nn1\n";
    int fd = mkstemp(path);
    ck_assert_int_eq(write(fd, list, sizeof list - 1), sizeof list - 1);
    close(fd);
    snprintf(text, sizeof text, "--hostfile %s", path);
    parse(text, &options);
    unlink(path);
    ck_assert_str_eq(options.hosts.list, "n0:2,n1");
    ck_assert_str_eq(options.hosts.option, "--hostfile");
    launch_options_clear(&options);
}
END_TEST

START_TEST(reads_which_checkpoints_stay)
{
    struct launch_options options;
    parse("--keep-every 100 --keep-best accuracy:max --end-time @1800000000", &options);
    ck_assert_int_eq(options.keep_every, 100);
    ck_assert_str_eq(options.keep_best, "accuracy:max");
    ck_assert(options.supervise.end_time_s == 1800000000);
    parse("", &options);
    ck_assert_int_eq(options.keep_every, -1);
    ck_assert(options.supervise.end_time_s == 0);
}
END_TEST

START_TEST(reads_how_often_work_is_verified)
{
    struct launch_options options;
    parse("--verify 300", &options);
    ck_assert_str_eq(options.verify, "300");
    parse("--verify off", &options);
    ck_assert_str_eq(options.verify, "off");
    parse("", &options);
    ck_assert_ptr_null(options.verify);
}
END_TEST

/* A value for every option, another one, and how long the manual says that the option holds. */
static const struct sample {
    const char *name, *value, *other;
    enum option_span span;
} samples[] = {{"workers", "7", "8", SPAN_TASK},
               {"task", "t", "u", SPAN_COMMAND},
               {"if-changed", "afresh", "go-on", SPAN_COMMAND},
               {"dir", "/d", "/e", SPAN_COMMAND},
               {"detach", NULL, NULL, SPAN_COMMAND},
               {"steps", "7", "8", SPAN_TASK},
               {"min", "7", "1", SPAN_TASK},
               {"max", "7", "8", SPAN_TASK},
               {"spares", "7", "8", SPAN_TASK},
               {"checkpoint", "7s", "auto", SPAN_TASK},
               {"keep", "7", "3", SPAN_TASK},
               {"keep-every", "7", "0", SPAN_TASK},
               {"keep-best", "loss:min", "gain:max", SPAN_TASK},
               {"end-time", "@1800000000", "@1900000000", SPAN_START},
               {"grow", "2-7", "3-8", SPAN_START},
               {"max-restarts", "0", "3", SPAN_TASK},
               {"detect", "0.75", "5", SPAN_TASK},
               {"hosts", "n0:2,n1", "m0", SPAN_TASK},
               {"hostfile", NULL, NULL, SPAN_COMMAND}, /* reads_a_file_of_hosts makes it --hosts */
               {"agent", "sh", "ssh", SPAN_TASK},
               {"local-dir", "/l", "/dev/shm", SPAN_TASK},
               {"replace", "none", "spawn", SPAN_TASK},
               {"host-failures", "0", "auto", SPAN_TASK},
               {"wait", "1.5", "0", SPAN_TASK},
               {"health-check", "'a:\"b\"\n#", "true", SPAN_TASK},
               {"hang", "0", "8", SPAN_TASK},
               {"start-limit", "7", "600", SPAN_TASK},
               {"requeue", NULL, NULL, SPAN_START},
               {"no-requeue", NULL, NULL, SPAN_COMMAND},
               {"give-back", NULL, NULL, SPAN_START},
               {"by-cpus", NULL, NULL, SPAN_COMMAND},
               {"recovery", "restart", "in-place", SPAN_TASK},
               {"verify", "off", "auto", SPAN_TASK},
               {"notify", "mail", "wall", SPAN_START},
               {"trust", "ada,1001", "bob", SPAN_START},
               {"inject", "kill:worker=1@step=3", "kill:worker=1@step=4", SPAN_COMMAND},
               {"mpirun", "/site/mpirun", "mpirun", SPAN_TASK},
               {"mpirun-arg", "--x=\"\303\244:\n", "-v", SPAN_TASK},
               {"quiet", NULL, NULL, SPAN_START},
               {"json", NULL, NULL, SPAN_START}};

START_TEST(has_a_sample_of_every_option)
{
    for (const struct argp_option *option = launch_argp.options; option->name; option++) {
        bool is_found = option->flags & OPTION_ALIAS;
        for (size_t i = 0; i < sizeof samples / sizeof *samples; i++)
            is_found |= !strcmp(samples[i].name, option->name);
        ck_assert_msg(is_found, "--%s has no sample", option->name);
    }
}
END_TEST

/* A launcher, as far as its options go. */
struct launcher {
    struct launch_options options;
    struct task_record stored, record;
    char *words[OPTION_LIST_MAX];
    int count;
};

static void give(struct launcher *launcher, const char *name, const char *value)
{
    ck_assert_int_gt(asprintf(&launcher->words[++launcher->count], "--%s%s%s", name,
                              value ? "=" : "", value ? value : ""),
                     0);
}

static void begin(struct launcher *launcher)
{
    launcher->words[0] = strdup("verb");
    launch_options_init(&launcher->options);
    options_parse(&launch_argp, "onward test", launcher->count + 1, launcher->words,
                  &launcher->options);
}

static void start_new(struct launcher *launcher, const char *base)
{
    struct rundir *rundir;
    struct error error;
    begin(launcher);
    launcher->record = new_task(&launcher->options, "run", "program");
    launcher->record.task = (char *)"t";
    launch_options_fill(&launcher->options);
    struct task_record kept = launcher->record;
    kept.options = launch_options_list(&launcher->options, &kept, SPAN_TASK);
    ck_assert_msg(rundir_open(base, "t", &kept, &rundir, &error) == ONWARD_OK, "%s", error.text);
    texts_clear(&kept.options);
    rundir_close(rundir);
}

static void resume(struct launcher *launcher, const char *base, bool is_successor)
{
    struct rundir *rundir;
    begin(launcher);
    ck_assert_int_eq(rundir_open(base, "t", NULL, &rundir, NULL), ONWARD_OK);
    ck_assert_int_eq(rundir_read_task(rundir, &launcher->stored, NULL), ONWARD_OK);
    ck_assert_int_eq(rundir_read_options(rundir, &launcher->stored, NULL), ONWARD_OK);
    rundir_close(rundir);
    launcher->record = launcher->stored;
    launch_options_resume(&launcher->options, &launcher->record, base, is_successor);
    launch_options_fill(&launcher->options);
}

static void take_over(struct launcher *successor, const struct launcher *lost, const char *base)
{
    struct succession succession;
    successor_begin(&succession);
    successor_write_charter(&succession, &lost->options, &lost->record, base, true);
    const json_t *words = json_object_get(succession.charter, "arguments");
    for (size_t i = 3; i < json_array_size(words); i++) /* behind `onward resume TASK' */
        successor->words[++successor->count] = channel_decode(json_array_get(words, i), NULL);
    json_decref(succession.charter);
    resume(successor, base, true);
}

/* Returns whether the launcher has this value of the option, and no other. */
static bool has(const struct launcher *launcher, const char *name, const char *value)
{
    struct texts all = launch_options_list(&launcher->options, &launcher->record, SPAN_COMMAND);
    size_t length = strlen(name);
    int same = 0, others = 0;
    for (uint32_t i = 0; i < all.count; i++) {
        const char *word = all.at[i] + 2;
        if (strcspn(word, "=") == length && !strncmp(word, name, length))
            ++*(!value || !strcmp(word + length + 1, value) ? &same : &others);
    }
    texts_clear(&all);
    return same == 1 && others == 0;
}

START_TEST(holds_through_a_resume_and_a_takeover)
{
    const struct sample *sample = &samples[_i];
    const char *name = sample->name;
    enum { FIRST, HEIR, RESUMED, CHANGED, CHANGED_HEIR, BARE, BARE_HEIR, COUNT };
    struct launcher all[COUNT] = {{.count = 0}};
    char base[] = "/tmp/onward-options.XXXXXX";
    if (!strcmp(name, "hostfile"))
        return;
    unsetenv("ONWARD_LOCAL_DIR");
    ck_assert_ptr_nonnull(mkdtemp(base));
    give(&all[FIRST], name, sample->value);
    start_new(&all[FIRST], base);
    take_over(&all[HEIR], &all[FIRST], base);
    resume(&all[RESUMED], base, false);
    give(&all[CHANGED], name, sample->other);
    resume(&all[CHANGED], base, false);
    take_over(&all[CHANGED_HEIR], &all[CHANGED], base);
    start_new(&all[BARE], base); /* The task is run again without the option. */
    take_over(&all[BARE_HEIR], &all[BARE], base);
    file_remove_tree(base);
    ck_assert_msg(has(&all[FIRST], name, sample->value), "--%s", name);
    ck_assert_msg(has(&all[HEIR], name, sample->value) == (sample->span >= SPAN_START), "--%s",
                  name);
    ck_assert_msg(has(&all[RESUMED], name, sample->value) == (sample->span == SPAN_TASK), "--%s",
                  name);
    ck_assert_msg(has(&all[CHANGED], name, sample->other), "--%s", name);
    if (strcmp(name, "steps") != 0) { /* Each real start stores its steps in the record. */
        ck_assert_msg(has(&all[CHANGED_HEIR], name, sample->other) == (sample->span >= SPAN_START),
                      "--%s", name);
        ck_assert_msg(!has(&all[BARE_HEIR], name, sample->value), "--%s", name);
    }
    for (int i = 0; i < COUNT; i++) {
        launch_options_clear(&all[i].options);
        task_record_clear(&all[i].stored);
        for (int k = 0; k <= all[i].count; k++)
            free(all[i].words[k]);
    }
}
END_TEST

static const struct {
    const char *text;
    double seconds; /* below 0: refused */
} end_times[] = {{"1970-01-01T00:00:00Z", 0},
                 {"2026-11-25T18:00:00Z", 1795629600},
                 {"2026-11-25t18:00:00.25z", 1795629600.25},
                 {"2026-11-25 19:30:00+01:30", 1795629600},
                 {"2026-11-25T13:00:00-05:00", 1795629600},
                 {"@1795629600", 1795629600},
                 {"+90", 1090},
                 {"+0.5", 1000.5},
                 {"", -1},
                 {"+", -1},
                 {"+-5", -1},
                 {"+inf", -1},
                 {"@", -1},
                 {"@x", -1},
                 {"1795629600", -1},
                 {"2026-11-25T18:00:00", -1},
                 {"2026-11-25T18:00Z", -1},
                 {"2026-04-31T18:00:00Z", -1},
                 {"2026-13-01T18:00:00Z", -1},
                 {"2026-11-25T25:00:00Z", -1},
                 {"2026-11-25T18:00:00Zx", -1},
                 {"2026-11-25T18:00:00+1:00", -1},
                 {"2026-11-25T18:00:00+01:0x", -1},
                 {"26-11-25T18:00:00Z", -1},
                 {"1960-01-01T00:00:00Z", -1}};

START_TEST(reads_end_times)
{
    double seconds = -1;
    bool good = end_time_parse(end_times[_i].text, 1000, &seconds);
    ck_assert_msg(good == (end_times[_i].seconds >= 0), "%s", end_times[_i].text);
    if (good)
        ck_assert_msg(seconds == end_times[_i].seconds, "%s: %.3f", end_times[_i].text, seconds);
}
END_TEST

static const char *const bad_options[] = {
    "-n 0",
    "-n -1",
    "-n 4x",
    "-n 4097",
    "-n 99999999999999999999",
    "--min 0",
    "--min 3 --max 2",
    "-n 2 --min 3",
    "--steps -1",
    "--spares -1",
    "--checkpoint never",
    "--checkpoint 0",
    "--checkpoint 1.5",
    "--checkpoint -3s",
    "--checkpoint inf",
    "--keep 0",
    "--keep-every -1",
    "--keep-best loss",
    "--keep-best loss:best",
    "--keep-best :min",
    "--host-failures 9",
    "--host-failures -1",
    "--host-failures all",
    "--verify 0",
    "--verify -5",
    "--verify on",
    "--verify 3s",
    "--end-time soon",
    "--end-time 2026-11-25",
    "--end-time +1h",
    "--max-restarts -1",
    "--detect 0",
    "--detect nan",
    "--detect 0.49",
    "--agent no-such-agent",
    "--agent /dev/null",
    "--hang -1",
    "--hang soon",
    "--inject kill",
    "--inject kill:worker=1@step=3,",
    "--hosts n[2-1]",
    "--hosts n0 --hostfile /dev/null",
    "--hostfile /dev/null",
    "--hostfile /no/such/file",
    "--replace never",
    "--local-dir shm",
    "--wait -1",
    "--wait soon",
    "--task ..",
    "--task a/b",
    "--quiet --json",
    "--nonsense",
    "--task",
    "word",
};

START_TEST(refuses_with_status_2)
{
    struct launch_options options;
    parse(bad_options[_i], &options);
    _exit(0);
}
END_TEST

static const struct {
    const char *program, *begin;
} programs[] = {
    {"/usr/bin/heat", "heat-2"},
    {"./my prog.py", "my-prog-2"},
    {"...", "task-2"},
    {"-x", "task-2"},
    {"a-very-long-name-of-a-program-that-goes-on-and-on-and-on-and-on", "a-very-long-name"},
};

START_TEST(makes_task_ids)
{
    char task[RUNDIR_TASK_BYTES];
    new_task_name(programs[_i].program, task, sizeof task);
    ck_assert_int_eq(rundir_check_task(task, NULL), ONWARD_OK);
    ck_assert_msg(!strncmp(task, programs[_i].begin, strlen(programs[_i].begin)), "%s", task);
}
END_TEST

#define LOOP(tests, test, table)                                                                   \
    tcase_add_loop_test(tests, test, 0, (int)(sizeof table / sizeof *table))

int main(void)
{
    Suite *suite = suite_create("launch options");
    TCase *tests = tcase_create("options");
    tcase_add_test(tests, reads_options);
    tcase_add_test(tests, reads_more_options);
    tcase_add_test(tests, leaves_what_is_not_given);
    tcase_add_test(tests, reads_places);
    tcase_add_test(tests, takes_a_default_from_the_environment);
    tcase_add_test(tests, reads_a_file_of_hosts);
    tcase_add_test(tests, reads_which_checkpoints_stay);
    tcase_add_test(tests, reads_how_often_work_is_verified);
    tcase_add_test(tests, has_a_sample_of_every_option);
    LOOP(tests, holds_through_a_resume_and_a_takeover, samples);
    LOOP(tests, reads_end_times, end_times);
    tcase_add_loop_exit_test(tests, refuses_with_status_2, 2, 0,
                             (int)(sizeof bad_options / sizeof *bad_options));
    LOOP(tests, makes_task_ids, programs);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
