/* step_recipe.c - see step_recipe.h. */
#include "launch/job_step/step_recipe.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/message.h"
#include "base/say.h"
#include "host/setup/stored_input.h"
#include "launch/follow/event.h"
#include "launch/job_step/job_step.h"
#include "launch/job_step/step_line.h"
#include "launch/recipe/restart_note.h"
#include "store/rundir/run_file.h"
#include "store/rundir/rundir_completion.h"

/* A code that has written nothing for quiet_s, beyond the time to notice a lost host, was not in
 * the middle of a restart. */
static const double quiet_s = 60, prune_every_s = 10, ask_every_s = 0.5;
enum { KEPT_RESTARTS = 3 }; /* in onward's own folder */
/* A code that fails within early_s does so because of its input. */
static const double early_s = 10;

bool step_recipe_is_used(const struct job_step *step)
{
    return step->recipe.run.use.recipe != NULL;
}

bool step_recipe_is_over(const struct job_step *step)
{
    return step->recipe.has_stopped || recipe_run_is(&step->recipe.run, "is_finished");
}

static const char *program_of(const struct job_step *step)
{
    const char *word = step->recipe.run.use.words[step->recipe.run.use.program];
    return strrchr(word, '/') ? strrchr(word, '/') + 1 : word;
}

static void pass_warnings(struct job_step *step)
{
    char text[VIEWER_LINE_BYTES];
    json_t *warnings = step->recipe.run.warnings;
    for (size_t i = 0; i < json_array_size(warnings); i++) {
        snprintf(text, sizeof text, "%s", json_string_value(json_array_get(warnings, i)));
        for (char *blank = text; (blank = strpbrk(blank, "\t\n"));)
            *blank = ' ';
        task_warn(step->task, run_file_mend_text(text));
    }
    json_array_clear(warnings);
}

static void beat(void *context)
{
    keepers_wait(context, NULL, 0, 0);
}

int step_recipe_open(struct job_step *step, struct error *error)
{
    struct recipe_run *run = &step->recipe.run;
    const struct texts *line = &step->record.line;
    run->use.words = line->at;
    run->use.word_count = line->count;
    run->use.stored_input = getenv(INPUT_VARIABLE);
    run->pulse = (struct pulse){beat, &step->task->keepers};
    step->recipe.opened_s = clock_since_1970_s();
    return recipe_run_open(run, rundir_path(step->task->settings->rundir),
                           step_line_find_command(step->settings->launcher, line),
                           step->record.number == 0, error);
}

/* A stop before the job's limit would only take time from the code. */
int step_recipe_begin_declined(struct job_step *step, struct error *error)
{
    struct task *task = step->task;
    task->result->cannot_go_on = true;
    if (step->start_count > 0 || task->settings->succession.won.term > 0)
        return error_set(error, ONWARD_ERR_IO,
                         "%.60s was interrupted, and its recipe cannot continue it",
                         step->record.line.at[0]);
    pass_warnings(step);
    if (task->settings->job.follows_limit)
        unsetenv("ONWARD_END_TIME");
    return ONWARD_OK;
}

void step_recipe_close(struct job_step *step)
{
    recipe_run_close(&step->recipe.run);
}

static void tell_start(struct job_step *step)
{
    const struct recipe_run *run = &step->recipe.run;
    const char *number = recipe_use_value(&run->use, "step");
    if (step->start_count == 0 && step->task->settings->begins)
        task_say(step->task,
                 "onward: %.60s runs with the recipe %.300s; --no-recipe turns that off",
                 program_of(step), run->use.name);
    if (*run->restart.path)
        task_show_message(step->task, MESSAGE(RECIPE_GOES_ON, "%.60s %.300s %s %.40s",
                                              program_of(step), run->restart.path,
                                              number ? ", at step " : "", number ? number : ""));
    else if (step->start_count > 0 || step->settings->is_resumed)
        task_say(step->task,
                 "onward: %.60s has left no whole restart, so it starts from its beginning",
                 program_of(step));
}

int step_recipe_prepare(struct job_step *step, struct texts *line, char input[PATH_MAX],
                        struct error *error)
{
    struct step_recipe *recipe = &step->recipe;
    struct recipe_start start;
    int code = recipe_run_prepare(&recipe->run, &start, error);
    pass_warnings(step);
    if (code == ONWARD_OK) {
        for (size_t i = 0; i < json_array_size(start.words); i++)
            texts_add(line, "%s", json_string_value(json_array_get(start.words, i)));
        memcpy(input, start.input, PATH_MAX);
        tell_start(step);
    }
    json_decref(start.words);
    recipe->is_unjudged = code == ONWARD_OK;
    recipe->asked_s = 0;
    return code;
}

/* srun would wait for ranks that wait for a dead one. If an orderly stop looks like a failure, the
 * other ranks need time to follow. */
void step_recipe_set_variables(const struct job_step *step, struct texts *environment)
{
    bool stops_badly = json_object_get(recipe_run_stop(&step->recipe.run), "status") != NULL;
    const char *name = stops_badly ? "SLURM_WAIT" : "SLURM_KILL_BAD_EXIT";
    if (step_recipe_is_used(step) && !texts_get(environment, name))
        texts_set(environment, name, "%s", stops_badly ? "60" : "1");
    const json_t *switches = json_object_get(step->recipe.run.use.recipe, "switches");
    for (size_t i = 0; i < json_array_size(switches); i++)
        texts_set(environment, json_string_value(json_array_get(switches, i)), "1");
}

/* ---- a stop ---- */

/* The request is repeated: the code may not have started yet, or may remove the file as it starts.
 * Each keeper sends the signal only once. */
static void ask(struct job_step *step)
{
    struct error error;
    const json_t *number = json_object_get(recipe_run_stop(&step->recipe.run), "signal");
    if (recipe_run_write_stop_file(&step->recipe.run, &error) != ONWARD_OK) {
        task_warn(step->task, error.text);
        step->recipe.chores_s = clock_now_s() + prune_every_s;
    }
    if (!number)
        return;
    char program[16];
    snprintf(program, sizeof program, "%.15s", program_of(step));
    keepers_tell_all(&step->task->keepers,
                     json_pack("{s:s, s:s, s:I, s:I, s:s, s:s?}", "order", "job_step", "action",
                               "signal", "number", (json_int_t)step->record.number, "signal",
                               json_integer_value(number), "program", run_file_mend_text(program),
                               "size_variable", step->settings->launcher->size_variable));
}

/* A container or a wrapper may keep onward's libraries from the code. */
static void look_for_first_rank(struct job_step *step)
{
    struct step_recipe *recipe = &step->recipe;
    bool is_missing = recipe_run_is(&recipe->run, "is_followed") &&
                      step->start.search.is_complete && !*recipe->run.restart.path &&
                      clock_now_s() > step->start.begun_s + quiet_s &&
                      !restart_note_is_followed(&recipe->run.use);
    if (is_missing && !step->task->result->cannot_go_on)
        task_warn(step->task, "the code has not loaded onward's library so far, and cannot be "
                              "continued without it: expected LD_PRELOAD to reach its first rank");
    step->task->result->cannot_go_on = is_missing;
}

void step_recipe_look(struct job_step *step, bool is_last)
{
    struct step_recipe *recipe = &step->recipe;
    double now_s = clock_now_s(), end_time_s = step->task->end_time_s;
    double left_s = end_time_s > 0 ? end_time_s - clock_since_1970_s() : INFINITY;
    bool is_wanted = is_last || step->task->supervisor.stop.is_asked;
    if (now_s < recipe->chores_s && (!is_wanted || recipe->asked_s > 0))
        return;
    recipe->chores_s = now_s + ask_every_s;
    struct stop_times times =
        recipe_run_times(&recipe->run, end_time_s > 0 ? end_time_s - recipe->opened_s : INFINITY);
    if (recipe->asked_s == 0 && recipe_run_stop(&recipe->run) &&
        (is_wanted || left_s < recipe_stop_lead_s(&times))) {
        recipe->asked_s = now_s;
        recipe->limit_s = recipe_stop_limit_s(&times, left_s);
        if (!is_wanted)
            task_say(step->task, "onward: %.0f s are left: asking %.60s to stop", left_s,
                     program_of(step));
    }
    if (recipe->asked_s > 0)
        ask(step);
    if (now_s < recipe->prune_s)
        return;
    recipe->prune_s = now_s + prune_every_s;
    restart_set_prune(&recipe->run.use, KEPT_RESTARTS);
    look_for_first_rank(step);
}

bool step_recipe_is_stopping(const struct job_step *step)
{
    return step->recipe.asked_s > 0 && clock_now_s() < step->recipe.asked_s + step->recipe.limit_s;
}

/* ---- the end ---- */

static void word_end(struct job_step *step, enum recipe_end end, double stop_s)
{
    struct step_recipe *recipe = &step->recipe;
    struct words text = words_start(recipe->text, sizeof recipe->text);
    words_add(&text, "%.60s ", program_of(step));
    if (end == END_STOPPED && stop_s > 0)
        words_add(&text, "has stopped within %.1f s, with a whole restart", stop_s);
    else if (end == END_STOPPED)
        words_add(&text, "has stopped by itself before its end, with a whole restart");
    else if (stop_s > 0 && !step->start.launcher.ended)
        words_add(&text, "has not stopped within %.0f s, and was killed", stop_s);
    else
        words_add(&text, "has ended without an orderly stop");
    if (end != END_STOPPED)
        words_add(&text, "; the work since its last restart is lost");
    run_file_mend_text(recipe->text);
}

enum recipe_end step_recipe_judge(struct job_step *step)
{
    struct step_recipe *recipe = &step->recipe;
    const struct child *launcher = &step->start.launcher;
    double now_s = clock_now_s();
    if (!recipe->is_unjudged ||
        rundir_check_fence(step->task->settings->rundir, NULL) == ONWARD_ERR_FENCED)
        return END_BROKEN;
    recipe->is_unjudged = false;
    double stop_s = recipe->asked_s > 0 ? now_s - recipe->asked_s : 0;
    enum recipe_end end =
        recipe_run_end(&recipe->run, launcher->ended ? child_exit_code(launcher->status) : -1,
                       stop_s, quiet_s + step->task->settings->detect_s);
    pass_warnings(step);
    word_end(step, end, stop_s);
    bool has_progressed = recipe->run.has_progressed;
    step->task->result->has_restart_file |= has_progressed;
    step->task->result->has_progressed |= has_progressed;
    recipe->gains += has_progressed || !launcher->ended;
    recipe->idle_failures = has_progressed || !launcher->ended ? 0 : recipe->idle_failures + 1;
    recipe->has_stopped = end == END_STOPPED || (end == END_BROKEN && stop_s > 0);
    if (recipe->has_stopped && !step->task->supervisor.stop.is_asked &&
        step->task->supervisor.state < TASK_ENDING) {
        recipe->ends_task = true;
        task_put_host_request(step->task, "stop", "", "onward, after the code had stopped");
        task_tell_type(step->task, SUPERVISOR_STOP); /* A new mpirun is asked again. */
    }
    return end;
}

/* With several nodes, any exit status may follow from the loss of one. MPICH's launcher ends with
 * the bare number of a signal. */
bool step_recipe_may_go_on(struct job_step *step)
{
    int status = step->exit_status;
    bool is_killed = status == 128 + SIGKILL || status == SIGKILL || status == 128 + SIGTERM;
    bool may_be_node =
        step->record.layout.node_count > 1 && step->recipe.idle_failures == 1 &&
        (step->start_count > 1 || step->start.ended_s > step->start.begun_s + early_s);
    /* The code may not be able to divide its system among so few ranks. */
    if (step->record.full.node_count > 0 && !is_killed && step->recipe.idle_failures > 0) {
        step->nodes.failed_count = step->record.layout.node_count;
        return true;
    }
    return is_killed || may_be_node || step->recipe.idle_failures == 0;
}

/* A code that still runs has not caused the end of the incarnation. */
int64_t step_recipe_progress(const struct job_step *step)
{
    return step->recipe.gains + step->recipe.is_unjudged;
}

static bool record_completion(struct task *task)
{
    struct run_completion completion = {.incarnation = task->incarnation, .epoch = 1};
    if (rundir_write_completion(task->settings->rundir, &completion, NULL) != ONWARD_OK)
        return false; /* The next start only records the end. */
    rundir_event(task->settings->rundir, "complete", 1, 0, NULL, NULL);
    return true;
}

static void correct_stop(struct job_step *step)
{
    struct step_recipe *recipe = &step->recipe;
    struct task *task = step->task;
    struct supervise_result *result = task->result;
    struct run_status *status = &task->watch.status;
    if (strcmp(result->state, "stopped") != 0 || step->start_count == 0 ||
        rundir_check_fence(task->settings->rundir, NULL) != ONWARD_OK)
        return;
    if (recipe->ends_task) /* A time limit, also the code's own, leads to the next allocation. */
        result->was_asked_to_stop =
            recipe->asked_s == 0 && !recipe_use_says(&recipe->run.use, "own_limit");
    bool is_complete = recipe_run_is(&recipe->run, "is_finished") && record_completion(task);
    if (is_complete || recipe->has_stopped) {
        result->exit_code = is_complete ? 0 : EXIT_RESUMABLE;
        *status->told = '\0';
    }
    snprintf(result->state, sizeof result->state, "%s", is_complete ? "complete" : "stopped");
    snprintf(result->text, sizeof result->text, "%s", is_complete ? "" : recipe->text);
    snprintf(status->state, sizeof status->state, "%s", result->state);
    snprintf(status->text, sizeof status->text, "%.255s", result->text);
    status->exit_code = result->exit_code;
    if (task->watch.seen)
        rundir_write_status(task->settings->rundir, status,
                            NULL); /* A full disk keeps the old one. */
}

void step_recipe_conclude(struct job_step *step)
{
    if (step->recipe.run.is_declined)
        snprintf(step->recipe.text, sizeof step->recipe.text,
                 "nothing is saved, so a resume starts over");
    correct_stop(step);
    step->task->watch.status.step_count = RUNDIR_ENDLESS_STEPS; /* The members count no steps. */
}
