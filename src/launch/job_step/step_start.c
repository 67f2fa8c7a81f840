/* step_start.c - see step_start.h. */
#include "launch/job_step/step_start.h"

#include <glob.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/guess.h"
#include "base/job_step.h"
#include "base/keeper_call.h"
#include "base/message.h"
#include "base/mounts.h"
#include "base/sandbox.h"
#include "host/rank/rank_setup.h"
#include "host/setup/stored_input.h"
#include "launch/batch/job_script.h"
#include "launch/job_step/step_environment.h"
#include "launch/job_step/step_line.h"
#include "launch/outputs/transcript.h"
#include "preload/files/first_versions.h"
#include "store/inputs/inputs.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"
#include "store/rundir/rundir_completion.h"

static const double first_search_s = 0.2, exit_limit_s = 5, last_write_s = 0.5, forward_s = 0.2,
                    report_limit_s = 3;

/* The launcher sets these for the ranks, after it has put the user's variables aside. */
static const char *const passed_variables[] = {SANDBOX_VARIABLE, INPUTS_RULE_VARIABLE,
                                               GUESS_VARIABLE, NULL};

static int name_folder(const struct job_step *step, int64_t number, char path[PATH_MAX],
                       struct error *error)
{
    char name[64];
    snprintf(name, sizeof name, JOB_STEP_FOLDER "/%lld", (long long)number);
    return file_join(path, PATH_MAX, rundir_path(step->task->settings->rundir), name, error);
}

int step_start_shield(const struct job_step *step, struct error *error)
{
    char path[PATH_MAX];
    int code = file_join(path, sizeof path, step->start.folder, JOB_STEP_TRAINS, error);
    return code == ONWARD_OK ? file_replace_unsynced(path, "", 0, NULL, error) : code;
}

/* The plan is all that a Python needs to know of the task (python/onward/_script/job_step.py). */
static int write_plan(const struct job_step *step, int64_t previous, struct error *error)
{
    char address[64];
    const struct task *task = step->task;
    const struct layout *layout = &step->record.layout;
    json_t *keepers = json_array(), *ranks = json_array();
    for (uint32_t host = 0; host < task->places->count; host++)
        if (task->keepers.links[host] && snprintf(address, sizeof address, CHANNEL_ADDRESS,
                                                  task->keepers.links[host]->token) > 0)
            json_array_append_new(keepers, json_string(address));
    for (uint32_t rank = 0; rank < layout->rank_count; rank++)
        json_array_append_new(ranks, json_string(layout->ranks[rank].name));
    json_t *plan = json_pack(
        "{s:I, s:I, s:o, s:o, s:s?, s:s?, s:s?, s:I}", "number", (json_int_t)step->record.number,
        "previous", (json_int_t)previous, "keepers", keepers, "ranks", ranks, "rank_variable",
        step->settings->launcher->rank_variable, "size_variable",
        step->settings->launcher->size_variable, "drill", getenv(SCRIPT_DRILL_VARIABLE), "rewound",
        (json_int_t)rundir_read_rewind_at(rundir_path(task->settings->rundir)));
    int code = run_file_save(step->start.folder, "plan.json", plan, error);
    bool has_state = layout->rank_count > 0 || step_recipe_is_used(step);
    return code == ONWARD_OK && has_state ? step_start_shield(step, error) : code;
}

static int make_folder(struct job_step *step, struct error *error)
{
    char old[PATH_MAX];
    int64_t previous = step->record.number;
    if (previous > 0 && name_folder(step, previous, old, NULL) == ONWARD_OK)
        file_remove_tree(old);
    step->record.number = step->task->incarnation;
    int code = name_folder(step, step->record.number, step->start.folder, error);
    if (code == ONWARD_OK)
        code = file_make_directories(step->start.folder, error);
    if (code == ONWARD_OK)
        code = write_plan(step, previous, error);
    return code == ONWARD_OK
               ? step_record_save(&step->record, rundir_path(step->task->settings->rundir),
                                  step->task->places, error)
               : code;
}

/* Returns the step's nodes with commas, and with `all` the spares behind them. NULL: no memory. */
static char *list_nodes(const struct job_step *step, bool all)
{
    const struct layout *layout = &step->record.layout;
    const struct places *places = step->task->places;
    bool is_listed[HOSTS_MAX] = {false};
    size_t bytes = 1 + (size_t)places->count * HOSTS_NAME_BYTES;
    char *text = malloc(bytes);
    if (!text)
        return NULL;
    struct words words = words_start(text, bytes);
    for (uint32_t i = 0; i < layout->node_count + (all ? places->count : 0); i++) {
        uint32_t host = i < layout->node_count ? layout->nodes[i] : i - layout->node_count;
        if (step->is_usable[host] && !is_listed[host])
            words_add(&words, "%s%s", words.used ? "," : "", places->list[host].host.name);
        is_listed[host] = true;
    }
    return text;
}

static void tell_renames(struct job_step *step, const struct texts *renames)
{
    const char *pair = renames->at[0];
    char old[HOSTS_NAME_BYTES];
    snprintf(old, sizeof old, "%.*s", (int)strcspn(pair, "="), pair);
    task_show_message(
        step->task,
        MESSAGE(HOST_RENAMED, "%s %s %s", strchr(pair, '=') + 1, old,
                step->record.layout.node_count > 1 ? ", and so for each node that has moved" : ""));
}

static void add_mount(struct words *list, const char *path)
{
    if (!strpbrk(path, ",:")) /* The runtimes have no way to write these. */
        words_add(list, "%s%s", list->used ? "," : "", path);
}

/* A container gets onward's own files, and none of the host's other libraries or modules. The
 * patterns are the places in which python/onward/_site/onward_script.py seeks the module. */
static void list_mounts(const struct job_step *step, char *text, size_t text_bytes)
{
    static const char *const modules[] = {"../../onward/_script", "../python/onward/_script",
                                          "../../../lib*/python*/*-packages/onward/_script"};
    char folder[PATH_MAX], pattern[2 * PATH_MAX], path[PATH_MAX];
    const struct job_step_settings *settings = step->settings;
    struct words list = words_start(text, text_bytes);
    bool is_found = file_parent(folder, sizeof folder, settings->entry, NULL) != ONWARD_OK;
    add_mount(&list, rundir_path(step->task->settings->rundir));
    add_mount(&list, settings->entry_library);
    add_mount(&list, settings->files_library);
    *path = '\0';
    for (size_t i = 0; !is_found && i < sizeof modules / sizeof *modules; i++) {
        glob_t found;
        snprintf(pattern, sizeof pattern, "%s/%s/..", folder, modules[i]);
        is_found = glob(pattern, 0, NULL, &found) == 0 && realpath(found.gl_pathv[0], path);
        globfree(&found);
    }
    if (is_found && *path)
        add_mount(&list, path);
    if (!mounts_show(text, settings->entry, strlen(settings->entry)))
        add_mount(&list, settings->entry);
}

/* Returns the user's line with the programs that the task began with, if they were built anew. */
static struct texts take_first_versions(const struct job_step *step, const struct texts *given,
                                        struct texts *environment)
{
    struct texts words = {.lacks_memory = given->lacks_memory};
    char place[PATH_MAX];
    const char *run = rundir_path(step->task->settings->rundir), *now = getenv("LD_LIBRARY_PATH");
    bool has_changed = first_versions_find_libraries(run, place);
    if (has_changed)
        texts_set(environment, "LD_LIBRARY_PATH", "%s%s%s", place, now ? ":" : "", now ? now : "");
    for (uint32_t i = 0; i < given->count; i++)
        texts_add(&words, "%s",
                  has_changed ? first_versions_find_program(run, given->at[i], place)
                              : given->at[i]);
    return words;
}

static struct texts list_job_nodes(const struct job_step *step)
{
    struct texts names = {.at = NULL};
    for (uint32_t host = 0; host < step->task->places->count; host++) {
        if (!step->is_usable[host]) {
            texts_clear(&names);
            break;
        }
        texts_add(&names, "%s", step->task->places->list[host].host.name);
    }
    return names;
}

static bool build_line(struct job_step *step, const struct texts *given, struct step_line *line)
{
    const struct job_step_settings *settings = step->settings;
    const struct succession *succession = &step->task->settings->succession;
    struct texts environment = step_environment_get(), renames = {.at = NULL};
    bool is_directed = step->nodes.is_directed;
    char *nodes = is_directed ? list_nodes(step, false) : NULL;
    char *healthy_nodes = is_directed ? list_nodes(step, true) : NULL;
    if (is_directed)
        renames = step_record_list_renames(&step->record, step->task->places);
    else if (step->is_usable[0])
        renames = step_record_list_names(&step->task->places->list[0]);
    struct texts words = take_first_versions(step, given, &environment);
    for (const char *const *name = passed_variables; *name; name++)
        if (getenv(*name))
            texts_set(&environment, *name, "%s", getenv(*name));
    step_recipe_set_variables(step, &environment);
    struct texts job_nodes = list_job_nodes(step);
    bool goes_on = step->record.layout.rank_count > 0 ||
                   (step_recipe_is_used(step) && step->task->incarnation > 1);
    char mounts[6 * PATH_MAX];
    list_mounts(step, mounts, sizeof mounts);
    struct step_line_plan plan = {
        .launcher = settings->launcher,
        .line = &words,
        .environment = &environment,
        .is_again = step->start_count > 0 || settings->is_resumed || goes_on,
        .is_alone = job_script_has_one_line(),
        .overlaps = step->nodes.overlaps,
        .nodes = healthy_nodes ? nodes : NULL,
        .healthy_nodes = healthy_nodes,
        .node_count = step->record.layout.node_count,
        .task_count = step->record.layout.task_count,
        .is_shrunk = step->record.full.node_count > 0,
        .renames = &renames,
        .job_nodes = &job_nodes,
        .renames_variables = !settings->is_resumed || succession->won.term > 0,
        .folder = step->start.folder,
        .mounts = mounts,
        /* A Python around the code would follow the same files. */
        .entry = recipe_run_is(&step->recipe.run, "is_followed") ? "" : settings->entry,
        .entry_library = settings->entry_library,
        .files_library = settings->files_library};
    bool is_built = step_line_build(&plan, line) && !environment.lacks_memory &&
                    !renames.lacks_memory && !words.lacks_memory && !job_nodes.lacks_memory &&
                    is_directed == (plan.nodes != NULL);
    if (is_built && line->is_renamed)
        tell_renames(step, &renames);
    texts_clear(&environment);
    texts_clear(&renames);
    texts_clear(&words);
    texts_clear(&job_nodes);
    free(nodes);
    free(healthy_nodes);
    return is_built;
}

static void give_keepers_time(struct job_step *step, double time_s)
{
    for (double end_s = clock_now_s() + time_s; clock_now_s() < end_s;)
        keepers_wait(&step->task->keepers, NULL, 0, STEP_TURN_MS);
}

/* A file server may show the ranks' reports late. */
bool step_start_has_ended(struct job_step *step)
{
    struct child *launcher = &step->start.launcher;
    if (!child_await(launcher, 0))
        return false;
    for (double end_s = clock_now_s() + report_limit_s;
         step->settings->mpirun && launcher->status == 0 && !step_mpirun_has_succeeded(step);) {
        give_keepers_time(step, forward_s);
        launcher->status = clock_now_s() > end_s ? SIGKILL : 0;
    }
    return true;
}

/* The launcher has onward's own streams and process group, as it would have those of the shell. */
int step_start_begin(struct job_step *step, struct error *error)
{
    struct step_line line = {.is_renamed = false};
    struct step_start *start = &step->start;
    struct texts changed = {.at = NULL};
    char input[PATH_MAX] = "";
    bool has_recipe = step_recipe_is_used(step);
    step_start_end(step, false); /* A launcher before this one may have left a step. */
    if (has_recipe && recipe_run_is(&step->recipe.run, "is_running"))
        give_keepers_time(step, last_write_s); /* The code's files are about to be cut. */
    memset(start, 0, sizeof *start);
    start->is_declined = step->recipe.run.is_declined;
    int code = make_folder(step, error);
    if (step_recipe_is_over(step))
        return code;
    if (code == ONWARD_OK && has_recipe)
        code = step_recipe_prepare(step, &changed, input, error);
    if (code == ONWARD_OK && !build_line(step, has_recipe ? &changed : &step->record.line, &line))
        code = error_set(error, ONWARD_ERR_MEMORY, "no memory for the line of the job step");
    const char *stored = *input ? input : getenv(INPUT_VARIABLE);
    if (code == ONWARD_OK && step->settings->mpirun)
        code = step_mpirun_wrap(step, stored, &line, error);
    texts_clear(&changed);
    struct child_plan plan = {.arguments = line.words.at,
                              .environment = line.environment.at,
                              .input = stored ? CHILD_NULL : CHILD_INHERIT,
                              .output =
                                  step->settings->keeps_stdout ? STDERR_FILENO : CHILD_INHERIT,
                              .error_output = CHILD_INHERIT,
                              .same_group = true,
                              .keeps_ignored_signals = true};
    if (code == ONWARD_OK)
        code = stored_input_launch(&start->launcher, plan, step->settings->mpirun ? NULL : stored,
                                   error);
    step_line_clear(&line);
    if (code != ONWARD_OK)
        return code;
    child_spare(start->launcher.pid);
    step_record_note_launcher(&step->record, start->launcher.pid);
    step->start_count++;
    step->exit_status = 0;
    start->begun_s = clock_now_s();
    start->search.pause_s = first_search_s;
    start->search.due_s = start->begun_s + first_search_s;
    start->search.is_complete = !step->settings->launcher->rank_variable;
    return ONWARD_OK;
}

static void order(struct job_step *step, const char *action)
{
    const struct site_launcher *launcher = step->settings->launcher;
    keepers_tell_all(&step->task->keepers,
                     json_pack("{s:s, s:s, s:I, s:s?, s:s?}", "order", "job_step", "action", action,
                               "number", (json_int_t)step->record.number, "rank_variable",
                               launcher->rank_variable, "size_variable", launcher->size_variable));
}

void step_start_search(struct job_step *step)
{
    order(step, "search");
}

/* The launcher goes first, since it would report each process that the keepers kill. The ranks
 * halt before that, because no later start repeats a line that they print into a dead launcher. */
void step_start_end(struct job_step *step, bool with_grace)
{
    struct child *launcher = &step->start.launcher;
    double end_s = clock_now_s() + (with_grace ? step->task->settings->grace_s : 0);
    if (launcher->pid > 0 && with_grace)
        order(step, "terminate");
    while (launcher->pid > 0 && !step_start_has_ended(step) && clock_now_s() < end_s)
        keepers_wait(&step->task->keepers, NULL, 0, STEP_TURN_MS);
    if (step_recipe_is_used(step))
        step_recipe_judge(step);
    if (launcher->pid > 0 && !launcher->ended && step->settings->launcher->size_variable) {
        order(step, "halt");
        give_keepers_time(step, forward_s);
    }
    if (launcher->pid > 0 && !launcher->ended)
        kill(launcher->pid, step->settings->launcher->end_signal);
    if (step->record.number > 0)
        order(step, "kill");
    if (launcher->pid > 0) {
        child_finish(launcher, exit_limit_s);
        child_close(launcher);
    }
    launcher->pid = 0;
    if (transcript_has_gap()) {
        give_keepers_time(step, last_write_s);
        transcript_fill_gap(step->record.layout.rank_count ? step->record.layout.ranks[0].name
                                                           : "");
    }
}
