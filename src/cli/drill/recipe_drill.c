/* recipe_drill.c - runs a code three times, each in a sandbox:
 *
 *     plain     is not disturbed. Its time places the strikes, and its files are the right result
 *     stopped   is stopped halfway, and resumed
 *     killed    is stopped, resumed, and then killed
 *
 * A code that runs for long is stopped where `plain` was, and its files are not compared. */
#include "cli/drill/recipe_drill.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "base/process/child.h"
#include "base/say.h"
#include "cli/drill/recipe_results.h"
#include "host/leftovers.h"
#include "launch/job_step/step_line.h"
#include "launch/recipe/recipe_find.h"
#include "launch/recipe/recipe_run.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"

enum { NAME_BYTES = 48 };
static const double look_s = 0.05, longest_run_s = 120, shortest_run_s = 2;
static const char own_input[] = "/proc/self/fd/0";

struct trial {
    const char *task;
    struct sandbox sandbox;
    int status;      /* of the newest launcher */
    double ran_s;    /* its code's time */
    bool was_killed; /* by the drill */
};

struct recipe_drill {
    char base[PATH_MAX];
    char *const *words;
    struct recipe_use use;
    struct trial plain;
    bool is_cut; /* The plain run has not reached its end. */
};

static json_t *load_state(const struct recipe_drill *drill, const struct trial *trial)
{
    char folder[PATH_MAX + 2 * NAME_BYTES];
    snprintf(folder, sizeof folder, "%s/%s/" RECIPE_FOLDER, drill->base, trial->task);
    return run_file_load(folder, RECIPE_STATE_FILE);
}

static bool is_in_state(const struct recipe_drill *drill, const struct trial *trial,
                        const char *flag)
{
    json_t *state = load_state(drill, trial);
    bool is_set = json_is_true(json_object_get(state, flag));
    json_decref(state);
    return is_set;
}

/* The times count from the code's start. The launcher bounds the wait after a stop. */
static void strike(const struct recipe_drill *drill, struct trial *trial, struct child *launcher,
                   double kill_s, double stop_s)
{
    struct leftover_choice step = {trial->task, drill->base, .job_steps = {1, INT64_MAX, NULL}};
    double begun_s = clock_now_s();
    while (!child_await(launcher, look_s) && !is_in_state(drill, trial, "is_running"))
        begun_s = clock_now_s();
    for (trial->ran_s = 0; !child_await(launcher, look_s);) {
        if (!is_in_state(drill, trial, "is_running"))
            continue;
        trial->ran_s = clock_now_s() - begun_s;
        if (trial->ran_s > kill_s && !trial->was_killed) {
            leftovers_signal(&step, SIGKILL);
            trial->was_killed = true;
        }
        if (trial->ran_s > stop_s && kill(launcher->pid, SIGTERM) == 0)
            stop_s = INFINITY;
    }
    trial->status = child_exit_code(launcher->status);
}

static int launch(const struct recipe_drill *drill, struct trial *trial, bool resumes,
                  double kill_s, double stop_s, struct error *error)
{
    char self[PATH_MAX], path[PATH_MAX + NAME_BYTES];
    const char *own[] = {resumes ? "resume" : drill->words[0],
                         "--quiet",
                         "--dir",
                         drill->base,
                         "--no-requeue",
                         resumes ? "--" : "--task",
                         trial->task};
    struct texts arguments = {.at = NULL};
    struct child child;
    texts_add(&arguments, "%s", realpath("/proc/self/exe", self) ? self : "onward");
    for (size_t i = 0; i < sizeof own / sizeof *own; i++)
        texts_add(&arguments, "%s", own[i]);
    for (char *const *word = drill->words + 1; !resumes && *word; word++)
        texts_add(&arguments, "%s", *word);
    snprintf(path, sizeof path, "%s/%s.out", drill->base, trial->task);
    int output = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0666);
    int input = drill->use.stored_input && !resumes ? open(own_input, O_RDONLY | O_CLOEXEC) : -1;
    struct child_plan plan = {.arguments = arguments.at,
                              .directory = trial->sandbox.directory,
                              .input = input >= 0 ? input : CHILD_NULL,
                              .output = output,
                              .error_output = CHILD_TO_OUTPUT,
                              .same_group = true};
    fflush(stdout);
    int code = output < 0 || arguments.lacks_memory
                   ? error_set_errno(error, ONWARD_ERR_IO, errno, "drill: %.500s", path)
                   : child_launch(&child, &plan, error);
    if (output >= 0)
        close(output);
    if (input >= 0)
        close(input);
    texts_clear(&arguments);
    if (code == ONWARD_OK)
        strike(drill, trial, &child, kill_s, stop_s);
    return code;
}

static int begin(const struct recipe_drill *drill, struct trial *trial, double stop_s,
                 struct error *error)
{
    int code = sandbox_make(&trial->sandbox, drill->base, error);
    if (code == ONWARD_OK)
        code = recipe_results_confine(&drill->use, &trial->sandbox, error);
    return code == ONWARD_OK ? launch(drill, trial, false, INFINITY, stop_s, error) : code;
}

static int keep(const struct recipe_drill *drill, struct trial *trial, struct error *error)
{
    char name[NAME_BYTES];
    snprintf(name, sizeof name, "%s.files", trial->task);
    return sandbox_keep(&trial->sandbox, drill->base, name, error);
}

static bool has_stop(const struct recipe_drill *drill)
{
    const json_t *stop = json_object_get(drill->use.recipe, "stop");
    return stop && recipe_use_applies(&drill->use, stop);
}

/* A code that overlooks the request ends in order, too, but only after its whole time. */
static bool has_stopped_well(const struct recipe_drill *drill, const struct trial *trial)
{
    json_t *state = load_state(drill, trial);
    double stop_s = json_number_value(json_object_get(state, "stop_s"));
    json_decref(state);
    bool has_stopped = trial->status == EXIT_RESUMABLE && is_in_state(drill, trial, "has_stopped");
    if (trial->status == 0 ||
        (has_stopped && !drill->is_cut && trial->ran_s > 0.9 * drill->plain.ran_s))
        printf("the code has run to its end instead of stopping: look at the key `stop', or take "
               "an input that runs longer\n");
    else if (!has_stopped && has_stop(drill))
        printf("the stop has left no new restart: look at the keys `stop' and `restart'\n");
    else
        return !has_stop(drill) || printf("    the stop has taken %.1f s\n", stop_s) > 0;
    return false;
}

/* Returns the drill's exit status so far. */
static int run_disturbed(const struct recipe_drill *drill, struct trial *trial, bool kills)
{
    struct error error;
    double whole_s = drill->plain.ran_s;
    printf("running it with a stop and a resume%s\n", kills ? ", and then a kill" : "");
    if (begin(drill, trial, whole_s / (kills ? 3 : 2), &error) != ONWARD_OK)
        return say_error(&error);
    if (!has_stopped_well(drill, trial))
        return 1;
    if (launch(drill, trial, true, kills ? whole_s / 3 : INFINITY,
               drill->is_cut ? whole_s * 2 / 3 : 10 * longest_run_s, &error) != ONWARD_OK ||
        keep(drill, trial, &error) != ONWARD_OK)
        return say_error(&error);
    if (trial->status != (drill->is_cut ? EXIT_RESUMABLE : 0) && trial->status != 0) {
        printf("the code fails after the restart, with exit status %d: look at the key `go_on'\n",
               trial->status);
        return 1;
    }
    if (kills && !trial->was_killed)
        printf("    the code has ended before the kill\n");
    if (!kills && !drill->is_cut && has_stop(drill) && trial->ran_s > 0.9 * whole_s)
        printf("    warning: the second half has taken as long as the whole run, so the code may "
               "have begun anew: look at the key `go_on'\n");
    if (drill->is_cut ||
        recipe_results_compare(&drill->use, &drill->plain.sandbox, &trial->sandbox))
        return 0;
    printf("after a restart the code has another result\n");
    return 1;
}

static int run_all(struct recipe_drill *drill)
{
    struct error error;
    printf("running the code with the recipe %s for at most %.0f s, in a copy of this directory\n",
           drill->use.name, longest_run_s);
    if (begin(drill, &drill->plain, longest_run_s, &error) != ONWARD_OK ||
        keep(drill, &drill->plain, &error) != ONWARD_OK)
        return say_error(&error);
    drill->is_cut = drill->plain.status == EXIT_RESUMABLE && drill->plain.ran_s > longest_run_s;
    if (drill->plain.status != 0 && !drill->is_cut) {
        printf("the code ends with exit status %d\n", drill->plain.status);
        return 1;
    }
    if (drill->plain.ran_s < shortest_run_s) {
        printf("the drill did not reach a stop: expected an input that runs for at least %.0f s\n",
               shortest_run_s);
        return 1;
    }
    int status = run_disturbed(drill, &(struct trial){.task = "stopped"}, false);
    if (status == 0)
        status = run_disturbed(drill, &(struct trial){.task = "killed"}, true);
    if (status == 0)
        printf("the code goes on after a stop and after a kill%s\n",
               drill->is_cut ? "; the drill did not reach its end, and has compared no results"
                             : "");
    return status;
}

/* Of onward's own options before the line, only those of the recipe matter here. */
static int find_recipe(struct recipe_drill *drill, struct texts *line, struct error *error)
{
    const char *verb = drill->words[0], *wanted = getenv(RECIPE_VARIABLE);
    const struct site_launcher *launcher =
        site_launcher_find(strcmp(verb, "mpiexec.hydra") ? verb : "hydra");
    struct stat input;
    if (!launcher)
        return ONWARD_OK;
    if (launcher->rank_variable)
        texts_add(line, "%s", verb);
    for (char *const *word = drill->words + 1; *word; word++)
        if (!strcmp(*word, "--recipe") && word[1])
            wanted = *++word;
        else if (begins_with(*word, "--recipe=") || !strcmp(*word, "--no-recipe"))
            wanted = strchr(*word, '=') ? strchr(*word, '=') + 1 : RECIPE_NONE;
        else
            texts_add(line, "%s", *word);
    drill->use.words = line->at;
    drill->use.word_count = line->count;
    if (fstat(STDIN_FILENO, &input) == 0 && S_ISREG(input.st_mode))
        drill->use.stored_input = own_input;
    int code = recipe_find(&drill->use, step_line_find_command(launcher, line), wanted, error);
    json_t *warnings = json_array();
    if (code == ONWARD_OK && drill->use.recipe)
        code = recipe_use_check(&drill->use, warnings, error);
    for (size_t i = 0; i < json_array_size(warnings); i++)
        printf("warning: %s\n", json_string_value(json_array_get(warnings, i)));
    json_decref(warnings);
    return code;
}

bool recipe_drill_run(char *const *words, const char *directory, int *status)
{
    static struct recipe_drill drill;
    struct texts line = {.at = NULL};
    struct error error;
    drill = (struct recipe_drill){.words = words, .plain.task = "plain"};
    int code = find_recipe(&drill, &line, &error);
    bool has_recipe = code != ONWARD_OK || drill.use.recipe;
    if (code == ONWARD_OK && has_recipe)
        code = sandbox_make_base(directory, drill.base, &error);
    *status = code != ONWARD_OK ? say_error(&error) : has_recipe ? run_all(&drill) : 0;
    if (*drill.base && *status == 1)
        printf("the runs and their output are in %s\n", drill.base);
    else if (*drill.base)
        file_remove_tree(drill.base);
    recipe_use_clear(&drill.use);
    texts_clear(&line);
    *status = finish_output(*status);
    return has_recipe;
}
