/* script_drill.c - runs the first steps of a script several times, each in a sandbox:
 *
 *     plain      makes no copy. Its variables, output and files are the right result. It also
 *                chooses the steps for the other runs, and leaves them in plan.json
 *     restored   makes one copy, is killed, is stopped, and is resumed
 *     skewed     repeats `plain` with clocks that go wrong, if results differ. That run is the
 *                *twin*, which shows the results that vary anyway
 *     twin       repeats `plain` as it is, if the script cannot run with such clocks
 *
 * python/onward/_script/check/drill.py is the ranks' part. */
#include "cli/drill/script_drill.h"

#include <math.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/say.h"
#include "cli/drill/sandbox_run.h"
#include "fixed_ranks/member/protocol.h"
#include "store/rundir/run_file.h"
#include "store/rundir/script_record.h"

enum { MOST_NAMED = 5, DRIFT_FACTOR = 10, LEAST_STEPS_TO_STRIKE = 4 };

static const double look_s = 0.02;

struct trial {
    struct sandbox_run run;
    bool has_failed, was_stopped;
    int64_t steps, restored_step; /* of its last start */
};

/* python/onward/_script/check/drill_plan.py makes it. */
struct plan {
    json_int_t steps, last, copy;  /* last 0: the script runs to its end */
    int has_epoch, has_evaluation; /* before the copy */
    int has_later_epoch;
};

struct script_drill {
    char base[PATH_MAX];
    char *const *words;
    int64_t steps;
    struct plan plan;
    struct trial plain, restored, twin;
};

/* Rank 0 leaves a mark where the task is to be stopped, and waits until the mark is renamed. */
static void await_launcher(struct trial *trial)
{
    struct child *launcher = &trial->run.launcher;
    char due[sizeof trial->run.rundir + RUN_NAME_BYTES], done[sizeof due];
    snprintf(due, sizeof due, "%s/script/stop.due", trial->run.rundir);
    snprintf(done, sizeof done, "%s/script/stop.done", trial->run.rundir);
    while (!child_await(launcher, look_s)) /* The launcher bounds this. */
        if (rename(due, done) == 0)
            kill(launcher->pid, SIGTERM);
    trial->was_stopped |=
        child_exit_code(launcher->status) == EXIT_RESUMABLE && access(done, F_OK) == 0;
    trial->has_failed = launcher->status != 0;
}

static int launch_and_resume(char *const *words, struct trial *trial, struct error *error)
{
    static const char *const options[] = {"--host-failures=1", "--checkpoint=1000000000", NULL};
    int code = sandbox_run_launch(&trial->run, words[0], options, words + 1, error);
    if (code == ONWARD_OK)
        await_launcher(trial);
    if (trial->was_stopped && (code = sandbox_run_resume(&trial->run, error)) == ONWARD_OK)
        await_launcher(trial);
    return code == ONWARD_OK ? sandbox_run_end(&trial->run, error) : code;
}

static json_t *load_variables(const struct trial *trial, int rank)
{
    char name[RUN_NAME_BYTES];
    snprintf(name, sizeof name, "script/variables.%d", rank);
    return run_file_load(trial->run.rundir, name);
}

/* Returns 0, or the exit status of the drill after an error of its own. */
static int run(struct script_drill *drill, struct trial *trial, const char *task)
{
    char role[RUN_NAME_BYTES];
    struct error error;
    *trial = (struct trial){.steps = 0};
    snprintf(role, sizeof role, "%s %lld", task, (long long)drill->steps);
    int code = setenv(SCRIPT_DRILL_VARIABLE, role, 1) == 0
                   ? sandbox_run_begin(&trial->run, drill->base, task, &error)
                   : error_set(&error, ONWARD_ERR_MEMORY, "drill: out of memory");
    if (code != ONWARD_OK || launch_and_resume(drill->words, trial, &error) != ONWARD_OK)
        return say_error(&error);
    json_t *variables = load_variables(trial, 0);
    trial->steps = json_integer_value(json_object_get(variables, "steps"));
    trial->restored_step = json_integer_value(json_object_get(variables, "restored"));
    json_decref(variables);
    return 0;
}

/* A variable is [checksum, norm or null, whether the training has changed it]. */
static bool has_same_value(const json_t *one, const json_t *other)
{
    return json_equal(json_array_get(one, 0), json_array_get(other, 0));
}

/* A tensor that varies between equal runs may drift somewhat further in a restored one. */
static bool differs(const json_t *expected, const json_t *twin, const json_t *got)
{
    if (!json_is_true(json_array_get(expected, 2)) || has_same_value(expected, got))
        return false;
    if (has_same_value(expected, twin))
        return true;
    double norm = number_or_nan(json_array_get(expected, 1));
    return fabs(number_or_nan(json_array_get(got, 1)) - norm) >
           DRIFT_FACTOR * fabs(number_or_nan(json_array_get(twin, 1)) - norm) + 1e-2 * norm;
}

/* Returns how many variables differ. Before the twin has run, `plain` stands in for it. */
static long compare_variables(const struct script_drill *drill, const struct trial *twin,
                              FILE *report)
{
    long count = 0;
    json_t *expected;
    for (int rank = 0; (expected = load_variables(&drill->plain, rank)) != NULL; rank++) {
        json_t *got = load_variables(&drill->restored, rank), *again = load_variables(twin, rank),
               *value;
        const char *name;
        json_object_foreach(json_object_get(expected, "variables"), name, value)
        {
            if (differs(value, json_object_get(json_object_get(again, "variables"), name),
                        json_object_get(json_object_get(got, "variables"), name)) &&
                count++ < MOST_NAMED && report)
                fprintf(report, "    %s differs on rank %d\n", name, rank);
        }
        json_decref(again);
        json_decref(got);
        json_decref(expected);
    }
    return count;
}

static bool is_right(const struct script_drill *drill, FILE *report)
{
    const struct trial *plain = &drill->plain, *twin = drill->twin.run.task ? &drill->twin : NULL;
    long variables = compare_variables(drill, twin ? twin : plain, report);
    bool is_equal = sandbox_run_equals(&plain->run, &drill->twin.run, &drill->restored.run, report);
    bool has_other_steps =
        drill->restored.steps != plain->steps && (!twin || twin->steps == plain->steps);
    if (report && has_other_steps)
        fprintf(report, "    it ends after %lld steps, expected %lld\n",
                (long long)drill->restored.steps, (long long)plain->steps);
    return variables == 0 && is_equal && !has_other_steps;
}

/* A script with a budget of time ends early under clocks that go wrong. */
static int run_twin(struct script_drill *drill)
{
    printf("running them without copies and with other clocks, to see what varies anyway\n");
    int status = run(drill, &drill->twin, "skewed");
    if (status != 0 || (!drill->twin.has_failed && drill->twin.steps == drill->plain.steps))
        return status;
    printf("the script depends on the time: running it once more, with the true clocks\n");
    status = run(drill, &drill->twin, "twin");
    if (status == 0 && drill->twin.has_failed)
        printf("the script fails\n");
    return status ? status : drill->twin.has_failed;
}

static void tell_limits(const struct script_drill *drill)
{
    const struct plan *plan = &drill->plan;
    const struct {
        bool is_missed;
        const char *text;
    } limits[] = {{!plan->has_epoch, "a restore behind the first epoch"},
                  {plan->has_epoch && !plan->has_later_epoch, "an epoch's end behind the restore"},
                  {!plan->has_evaluation, "a restore behind an evaluation"},
                  {!drill->restored.was_stopped, "a stop"},
                  {plan->last > 0, "the script's end"}};
    int count = 0;
    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++)
        if (limits[i].is_missed)
            printf("%s%s", count++ ? "; " : "the drill did not reach: ", limits[i].text);
    if (count > 0)
        printf("%s\n", plan->last > 0 ? ". `onward drill --steps N' goes further" : "");
}

static void tell_unsaved(const struct trial *trial)
{
    json_t *texts = trial->run.task ? script_record_unsaved(trial->run.rundir) : NULL;
    for (size_t i = 0; i < json_array_size(texts); i++)
        printf("warning: %s\n", json_string_value(json_array_get(texts, i)));
    json_decref(texts);
}

static int judge(struct script_drill *drill)
{
    const struct trial *restored = &drill->restored;
    if (restored->has_failed || restored->restored_step == 0) {
        printf("%s\n", restored->has_failed ? "the script fails after the restore"
                                            : "onward could not save the script's state");
        return 1;
    }
    int status = is_right(drill, NULL) ? 0 : run_twin(drill);
    if (status != 0)
        return status;
    bool is_same = is_right(drill, NULL);
    if (is_same)
        printf("the script comes back right after a kill%s: its variables, output and files are "
               "the same, times aside\n",
               restored->was_stopped ? " and after a stop" : "");
    else
        printf("after a restore the script has another result:\n");
    is_right(drill, stdout);
    tell_limits(drill);
    return !is_same;
}

static int run_all(struct script_drill *drill)
{
    struct plan *plan = &drill->plan;
    if (drill->steps > 0)
        printf("running %lld steps without copies, in a copy of this directory\n",
               (long long)drill->steps);
    else
        printf("running the script without copies for at most a few minutes, in a copy of this "
               "directory\n");
    int status = run(drill, &drill->plain, "plain");
    json_t *root = run_file_load(drill->base, "plan.json");
    json_unpack(root, "{s:I, s:I, s:I, s:b, s:b, s:b}", "steps", &plan->steps, "last", &plan->last,
                "copy", &plan->copy, "has_epoch", &plan->has_epoch, "has_evaluation",
                &plan->has_evaluation, "has_later_epoch", &plan->has_later_epoch);
    json_decref(root);
    if (status != 0)
        return status;
    if (drill->plain.has_failed || plan->steps == 0) {
        printf("%s\n", drill->plain.has_failed
                           ? "the script fails"
                           : "onward has seen no step of training, and so saves nothing");
        return 1;
    }
    if (plan->steps < LEAST_STEPS_TO_STRIKE) {
        printf("the drill did not reach a kill or a stop: the script ends after step %lld\n",
               (long long)plan->steps);
        return 0;
    }
    printf("running its %lld steps again, with a copy at step %lld, a kill, a stop and a resume\n",
           (long long)plan->steps, (long long)plan->copy);
    status = run(drill, &drill->restored, "restored");
    return status ? status : judge(drill);
}

int script_drill_run(char *const *words, const char *directory, int64_t steps)
{
    static struct script_drill drill;
    struct error error;
    drill = (struct script_drill){.words = words, .steps = steps};
    if (sandbox_make_base(directory, drill.base, &error) != ONWARD_OK)
        return say_error(&error);
    int status = run_all(&drill);
    tell_unsaved(drill.restored.run.task ? &drill.restored : &drill.plain);
    return sandbox_run_conclude(drill.base, status);
}
