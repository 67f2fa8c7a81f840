/* recipe_drill.c - runs a code three times, each in a sandbox:
 *
 *     plain     is not disturbed. Its time places the strikes, and its files are the right result
 *     stopped   is stopped halfway, and resumed
 *     killed    is stopped, resumed, and then killed
 *
 * A code that runs for long is stopped where `plain` was, and its files are not compared. */
#include "cli/drill/recipe_drill.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "base/say.h"
#include "cli/drill/recipe_results.h"
#include "cli/drill/sandbox_run.h"
#include "host/leftovers.h"
#include "launch/job_step/step_line.h"
#include "launch/recipe/recipe_find.h"
#include "launch/recipe/recipe_run.h"
#include "store/rundir/run_file.h"

static const double look_s = 0.05, longest_run_s = 120, shortest_run_s = 2;
static const char own_input[] = "/proc/self/fd/0";

struct trial {
    struct sandbox_run run;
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

static json_t *load_state(const struct trial *trial)
{
    char folder[PATH_MAX + 2 * RUN_NAME_BYTES];
    snprintf(folder, sizeof folder, "%s/" RECIPE_FOLDER, trial->run.rundir);
    return run_file_load(folder, RECIPE_STATE_FILE);
}

static bool is_in_state(const struct trial *trial, const char *flag)
{
    json_t *state = load_state(trial);
    bool is_set = json_is_true(json_object_get(state, flag));
    json_decref(state);
    return is_set;
}

/* The times count from the code's start. The launcher bounds the wait after a stop. */
static void strike(struct trial *trial, double kill_s, double stop_s)
{
    struct child *launcher = &trial->run.launcher;
    struct leftover_choice step = {trial->run.task, trial->run.base,
                                   .job_steps = {1, INT64_MAX, NULL}};
    double begun_s = clock_now_s();
    while (!child_await(launcher, look_s) && !is_in_state(trial, "is_running"))
        begun_s = clock_now_s();
    for (trial->ran_s = 0; !child_await(launcher, look_s);) {
        if (!is_in_state(trial, "is_running"))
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

static int begin(const struct recipe_drill *drill, struct trial *trial, const char *task,
                 double stop_s, struct error *error)
{
    struct sandbox_run *run = &trial->run;
    if (sandbox_run_begin(run, drill->base, task, error) != ONWARD_OK ||
        recipe_results_confine(&drill->use, &run->sandbox, error) != ONWARD_OK)
        return error->code;
    run->input = drill->use.stored_input ? open(own_input, O_RDONLY | O_CLOEXEC) : CHILD_NULL;
    run->error_output = CHILD_TO_OUTPUT;
    int code =
        sandbox_run_launch(run, drill->words[0], (const char *[]){NULL}, drill->words + 1, error);
    if (code == ONWARD_OK)
        strike(trial, INFINITY, stop_s);
    return code;
}

static bool has_stop(const struct recipe_drill *drill)
{
    const json_t *stop = json_object_get(drill->use.recipe, "stop");
    return stop && recipe_use_applies(&drill->use, stop);
}

/* A code that overlooks the request ends in order, too, but only after its whole time. */
static bool has_stopped_well(const struct recipe_drill *drill, const struct trial *trial)
{
    json_t *state = load_state(trial);
    double stop_s = json_number_value(json_object_get(state, "stop_s"));
    json_decref(state);
    bool has_stopped = trial->status == EXIT_RESUMABLE && is_in_state(trial, "has_stopped");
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
    if (begin(drill, trial, kills ? "killed" : "stopped", whole_s / (kills ? 3 : 2), &error) !=
        ONWARD_OK)
        return say_error(&error);
    if (!has_stopped_well(drill, trial))
        return 1;
    if (sandbox_run_resume(&trial->run, &error) != ONWARD_OK)
        return say_error(&error);
    strike(trial, kills ? whole_s / 3 : INFINITY,
           drill->is_cut ? whole_s * 2 / 3 : 10 * longest_run_s);
    if (sandbox_run_end(&trial->run, &error) != ONWARD_OK)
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
               "have started over: look at the key `go_on'\n");
    if (drill->is_cut ||
        recipe_results_compare(&drill->use, &drill->plain.run.sandbox, &trial->run.sandbox))
        return 0;
    printf("after a restart the code has another result\n");
    return 1;
}

static int run_all(struct recipe_drill *drill)
{
    struct error error;
    printf("running the code with the recipe %s for at most %.0f s, in a copy of this directory\n",
           drill->use.name, longest_run_s);
    if (begin(drill, &drill->plain, "plain", longest_run_s, &error) != ONWARD_OK ||
        sandbox_run_end(&drill->plain.run, &error) != ONWARD_OK)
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
    int status = run_disturbed(drill, &(struct trial){.status = 0}, false);
    if (status == 0)
        status = run_disturbed(drill, &(struct trial){.status = 0}, true);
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
        code = recipe_run_check(&drill->use, warnings, error);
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
    drill = (struct recipe_drill){.words = words};
    int code = find_recipe(&drill, &line, &error);
    bool has_recipe = code != ONWARD_OK || drill.use.recipe;
    if (code == ONWARD_OK && has_recipe)
        code = sandbox_make_base(directory, drill.base, &error);
    if (code == ONWARD_OK)
        *status = has_recipe ? sandbox_run_conclude(drill.base, run_all(&drill)) : 0;
    else
        *status = say_error(&error);
    recipe_use_clear(&drill.use);
    texts_clear(&line);
    return has_recipe;
}
