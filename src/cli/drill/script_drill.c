/* script_drill.c - runs the first steps of a script up to three times, each in a sandbox:
 *
 *     plain      makes no copy. Its variables, output and files are the right result
 *     restored   makes one copy in the middle, and is killed three steps later
 *     twin       repeats `plain`, if results differ: it shows which of them vary anyway
 *
 * Each rank ends by describing its variables (python/onward/_script/drill.py). */
#include "cli/drill/script_drill.h"

#include <errno.h>
#include <fcntl.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "apps/torchrun/protocol.h"
#include "base/process/child.h"
#include "base/say.h"
#include "cli/drill/masked_text.h"
#include "cli/drill/output_files.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"

enum { NAME_BYTES = 48, MOST_NAMED = 5, DRIFT_FACTOR = 10 };

struct trial {
    const char *task;
    char run[PATH_MAX + NAME_BYTES], output[PATH_MAX + NAME_BYTES];
    struct sandbox sandbox;
};

struct script_drill {
    char base[PATH_MAX];
    char *const *words;
    int64_t steps;
    struct trial plain, restored, twin;
};

static int launch(const struct script_drill *drill, const struct trial *trial, int *status,
                  struct error *error)
{
    char self[PATH_MAX];
    const char *own[] = {self,        drill->words[0], "--quiet",   "--dir",
                         drill->base, "--task",        trial->task, "--host-failures=1"};
    size_t own_count = sizeof own / sizeof *own, count = 0;
    struct child child;
    while (drill->words[count])
        count++;
    char **arguments = calloc(own_count + count, sizeof *arguments);
    int output = arguments && realpath("/proc/self/exe", self)
                     ? open(trial->output, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666)
                     : -1;
    if (output < 0) {
        free(arguments);
        return error_set_errno(error, ONWARD_ERR_IO, errno, "drill: %.500s", trial->output);
    }
    memcpy(arguments, own, sizeof own);
    memcpy(arguments + own_count, drill->words + 1, (count - 1) * sizeof *arguments);
    struct child_plan plan = {.arguments = arguments,
                              .directory = trial->sandbox.directory,
                              .input = CHILD_NULL,
                              .output = output,
                              .error_output = CHILD_INHERIT,
                              .same_group = true};
    int code = child_launch(&child, &plan, error);
    close(output);
    free(arguments);
    child_await(&child, INFINITY); /* The launcher bounds this. */
    *status = child.status;
    return code;
}

static json_t *load_variables(const struct trial *trial, int rank)
{
    char name[NAME_BYTES];
    snprintf(name, sizeof name, "script/variables.%d", rank);
    return run_file_load(trial->run, name);
}

/* Returns 0, or the exit status of the drill. */
static int run(struct script_drill *drill, struct trial *trial, const char *task,
               int64_t saved_step)
{
    char plan[NAME_BYTES], kept[NAME_BYTES];
    struct error error;
    int status = 0;
    trial->task = task;
    snprintf(trial->run, sizeof trial->run, "%s/%s", drill->base, task);
    snprintf(trial->output, sizeof trial->output, "%s/%s.out", drill->base, task);
    snprintf(plan, sizeof plan, "%lld %lld", (long long)saved_step, (long long)drill->steps);
    snprintf(kept, sizeof kept, "%s.files", task);
    fflush(stdout);
    int code = setenv(SCRIPT_DRILL_VARIABLE, plan, 1) == 0
                   ? sandbox_make(&trial->sandbox, drill->base, &error)
                   : error_set(&error, ONWARD_ERR_MEMORY, "drill: out of memory");
    if (code == ONWARD_OK)
        code = launch(drill, trial, &status, &error);
    if (code == ONWARD_OK)
        code = sandbox_keep(&trial->sandbox, drill->base, kept, &error);
    if (code != ONWARD_OK)
        return say_error(&error);
    json_t *variables = load_variables(trial, 0);
    bool is_described = variables != NULL,
         is_restored = json_is_true(json_object_get(variables, "is_restored"));
    json_decref(variables);
    if (status != 0)
        printf("the script fails%s\n", saved_step > 0 ? " after the restore" : "");
    else if (!is_described)
        printf("onward has seen fewer than %lld steps of training: --steps lowers that number\n",
               (long long)drill->steps);
    else if (saved_step > 0 && !is_restored)
        printf("onward could not save the script's state\n");
    return status != 0 || !is_described || (saved_step > 0 && !is_restored);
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
    const struct trial *plain = &drill->plain, *twin = drill->twin.task ? &drill->twin : NULL;
    const char *twin_output = twin ? twin->output : NULL;
    long variables = compare_variables(drill, twin ? twin : plain, report);
    struct text_difference output =
        masked_text_compare(plain->output, twin_output, drill->restored.output, true);
    long unsteady =
        twin ? masked_text_compare(plain->output, twin_output, twin_output, true).missing : 0;
    if (report && output.missing > unsteady)
        fprintf(report, "    the output lacks this line: %s\n", output.line);
    struct output_files files = output_files_compare(&plain->sandbox, twin ? &twin->sandbox : NULL,
                                                     &drill->restored.sandbox, report);
    return variables == 0 && output.missing <= unsteady && files.different == 0;
}

static int run_all(struct script_drill *drill)
{
    long long steps = drill->steps, middle = steps / 2;
    printf("running %lld steps without copies, in a copy of this directory\n", steps);
    int status = run(drill, &drill->plain, "plain", 0);
    if (status != 0)
        return status;
    printf("running them again, with a copy at step %lld and a kill at step %lld\n", middle,
           middle + 3);
    status = run(drill, &drill->restored, "restored", middle);
    if (status == 0 && !is_right(drill, NULL)) {
        printf("running them without copies again, to see what varies anyway\n");
        status = run(drill, &drill->twin, "twin", 0);
    }
    if (status != 0)
        return status;
    bool is_same = is_right(drill, NULL);
    printf("%s\n", is_same ? "the script comes back right: its variables, output and files are the "
                             "same, times aside"
                           : "after a restore the script has another result:");
    is_right(drill, stdout);
    return !is_same;
}

int script_drill_run(char *const *words, const char *directory, int64_t steps)
{
    static struct script_drill drill;
    struct error error;
    drill = (struct script_drill){.words = words, .steps = steps};
    if (sandbox_make_base(directory, drill.base, &error) != ONWARD_OK)
        return say_error(&error);
    int status = run_all(&drill);
    if (status == 0)
        file_remove_tree(drill.base);
    else
        printf("the runs and their output are in %s\n", drill.base);
    return finish_output(status);
}
