/* step_mpirun.c - see step_mpirun.h. */
#include "launch/job_step/step_mpirun.h"

#include <math.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/job_step.h"
#include "base/match.h"
#include "base/process.h"
#include "base/process/activity.h"
#include "host/keeper/daemon_agent.h"
#include "host/rank/rank_setup.h"
#include "host/rank/ranks.h"
#include "host/setup/core_sets.h"
#include "host/setup/stored_input.h"
#include "launch/job_step/job_step.h"
#include "launch/mpirun/cores.h"
#include "launch/mpirun/environment.h"
#include "launch/mpirun/slots.h"
#include "store/io/file.h"

static const double look_every_s = 5, idle_limit_s = 30;

static void pass(struct mpirun_line *line, const char *option, const char *value)
{
    line_add(line, &line->passed, option);
    line_add(line, &line->passed, value);
}

static int count_ranks(struct step_mpirun *mpirun, char *hosts, struct error *error)
{
    uint32_t *ranks = &mpirun->command.rank_count, cores = core_sets_count_cores();
    *ranks = mpirun->line.first_ranks;
    int code = slots_fit(&mpirun->line, &mpirun->command, &hosts, ranks, error);
    if (code != ONWARD_OK || !*hosts) {
        *ranks = *ranks ? *ranks : cores;
        return code;
    }
    if (*ranks == 0)
        code = hosts_text_slots(hosts, cores, ranks, error);
    if (code == ONWARD_OK)
        code = hosts_parse_list(hosts, "hosts", &mpirun->hosts, error);
    if (code != ONWARD_OK)
        return code;
    hosts_fill_slots(&mpirun->hosts, *ranks);
    return slots_check(hosts_slots(&mpirun->hosts), *ranks, error);
}

int step_mpirun_plan(struct step_mpirun *mpirun, const char *hosts, struct error *error)
{
    struct mpirun_line *line = &mpirun->line;
    int code = count_ranks(mpirun, line_format(line, "%s", hosts), error);
    struct cores_request request = {.habit = CORES_AS_MPIRUN};
    uint32_t ranks = mpirun->command.rank_count;
    for (uint32_t i = 0; i < mpirun->hosts.count; i++)
        if (mpirun->hosts.list[i].slots > request.workers)
            request.workers = mpirun->hosts.list[i].slots;
    request.workers = request.workers && request.workers < ranks ? request.workers : ranks;
    if (code == ONWARD_OK)
        code = cores_plan(line, request, &mpirun->command, error);
    if (getenv(CORE_SETS_VARIABLE)) /* The members' plan takes the variable away. */
        pass(line, "-x", line_format(line, CORE_SETS_VARIABLE "=%s", getenv(CORE_SETS_VARIABLE)));
    if (getenv("PATH") && !line_names_own_path(line))
        pass(line, "-x", line_format(line, "ONWARD_PATH=%s", getenv("PATH")));
    line->directory = NULL; /* The launcher has moved there, where a recipe finds its files. */
    return code == ONWARD_OK ? line_fit(line, &mpirun->command, error) : code;
}

void step_mpirun_clear(struct step_mpirun *mpirun)
{
    line_clear(&mpirun->line);
    hosts_clear(&mpirun->hosts);
    session_remove(&mpirun->session);
}

/* Lists the step's nodes, or else all hosts that answer. A host that has joined since gets the
 * slots of the first. A spare is left out if mpirun would not use it, since its loss would end
 * mpirun. Returns whether any host has more ranks than cores. */
static bool list_hosts(const struct job_step *step, uint32_t rank_count, struct hosts *hosts)
{
    const struct layout *layout = &step->record.layout;
    const struct places *places = step->task->places;
    const struct hosts *given = &step->settings->mpirun->hosts;
    bool is_directed = step->nodes.is_directed;
    uint32_t fewest_cores = UINT32_MAX;
    for (uint32_t i = 0; i < (is_directed ? layout->node_count : places->count); i++) {
        uint32_t host = is_directed ? layout->nodes[i] : i;
        bool is_spare = hosts_slots(hosts) >= rank_count && !places->list[host].is_local &&
                        step->settings->mpirun->line.placement.count == 0;
        if (!step->is_usable[host] || is_spare)
            continue;
        hosts->list[hosts->count] = places->list[host].host;
        hosts->list[hosts->count++].slots = given->list[host < given->count ? host : 0].slots;
        fewest_cores =
            places->list[host].cores < fewest_cores ? places->list[host].cores : fewest_cores;
    }
    slots_add(hosts, rank_count);
    for (uint32_t i = 0; i < hosts->count; i++)
        if (hosts->list[i].slots > fewest_cores && rank_count > fewest_cores)
            return true;
    return false;
}

/* The keepers have the launcher's variables, apart from onward's own. So the ranks on other hosts
 * need only those, and the ones that differ. The user's -x wins, but keeps onward's library. */
static void add_options(const struct job_step *step, const struct step_line *line,
                        struct texts *options)
{
    const struct texts *users = &step->settings->mpirun->line.variables;
    for (uint32_t i = 0; i < line->environment.count; i++) {
        const char *pair = line->environment.at[i];
        char name[256];
        snprintf(name, sizeof name, "%.*s", (int)strcspn(pair, "="), pair);
        const char *own = getenv(name), *value = pair + strlen(name) + 1;
        bool is_needed = begins_with(name, "ONWARD_") ||
                         (environment_is_shared(pair) && (!own || strcmp(own, value) != 0));
        if (is_needed && pair[strlen(name)] == '=' && !texts_get(users, name)) {
            texts_add(options, "-x");
            texts_add(options, "%s", name);
        }
    }
    const struct texts *passed = &step->settings->mpirun->line.passed;
    for (uint32_t i = 0; i < passed->count; i++) {
        bool is_preload = begins_with(passed->at[i], "LD_PRELOAD=");
        texts_add(options, "%s%s%s", passed->at[i], is_preload ? ":" : "",
                  is_preload ? step->settings->entry_library : "");
    }
}

static void give_input(const char *reader, const char *input, struct step_line *line,
                       struct texts *options)
{
    bool is_stored = input && strcmp(reader, "none") != 0;
    if (is_stored)
        texts_set(&line->environment, INPUT_VARIABLE, "%s", input);
    if (is_stored && strcmp(reader, "all") != 0)
        texts_set(&line->environment, INPUT_RANK_VARIABLE, "%s", reader);
    texts_add(options, "--stdin");
    texts_add(options, "%s", is_stored ? "none" : reader);
}

int step_mpirun_wrap(const struct job_step *step, const char *input, struct step_line *line,
                     struct error *error)
{
    struct step_mpirun *mpirun = step->settings->mpirun;
    const struct allotment *allotment = step->task->settings->allotment;
    struct command_settings command = mpirun->command;
    struct hosts hosts = {.list = calloc(allotment->places.count, sizeof *hosts.list)};
    struct texts options = {.at = NULL}, program = {.at = NULL};
    char **words = NULL, reports[PATH_MAX];
    texts_set(&line->environment, "ONWARD_TASK", "%s", allotment->places.task);
    texts_set(&line->environment, "ONWARD_START", "%d", step->start_count + 1);
    give_input(mpirun->line.input ? mpirun->line.input : "0", input, line, &options);
    add_options(step, line, &options);
    if (getenv(DAEMON_AGENT_VARIABLE))
        texts_set(&line->environment, DAEMON_AGENT_VARIABLE, "%s", getenv(DAEMON_AGENT_VARIABLE));
    texts_add(&program, "%s", mpirun->parent);
    texts_add(&program, RANK_OF_STEP);
    texts_add_all(&program,
                  line->words.at + step_line_find_command(step->settings->launcher, &line->words));
    int code = hosts.list && !options.lacks_memory && !program.lacks_memory
                   ? session_renew(&mpirun->session, error)
                   : error_set(error, ONWARD_ERR_MEMORY, "no memory for the line of the job step");
    if (step->nodes.is_directed && step->record.layout.task_count > 0)
        command.rank_count = step->record.layout.task_count;
    if (code == ONWARD_OK && (code = file_join(reports, sizeof reports, step->start.folder,
                                               RANKS_FOLDER, error)) == ONWARD_OK)
        code = file_make_directories(reports, error);
    mpirun->rank_count = command.rank_count;
    command.core_count = allotment->core_count;
    if (code == ONWARD_OK && !allotment->places.is_alone)
        command.core_count = list_hosts(step, command.rank_count, &hosts) ? 0 : command.rank_count;
    command.session = mpirun->session.path;
    command.job_step = step->start.folder;
    command.preload = texts_get(&line->environment, "LD_PRELOAD");
    command.mpirun_arguments = (const char *const *)options.at;
    command.mpirun_argument_count = options.count;
    command.program = (const char *const *)program.at;
    command.program_count = program.count;
    if (code == ONWARD_OK)
        code = allot_build(allotment, command, &hosts, step->record.number, &words, error);
    texts_clear(&line->words);
    if (code == ONWARD_OK)
        texts_add_all(&line->words, words);
    free(words);
    texts_clear(&options);
    texts_clear(&program);
    hosts_clear(&hosts);
    return code == ONWARD_OK && (line->words.lacks_memory || line->environment.lacks_memory)
               ? error_set(error, ONWARD_ERR_MEMORY, "no memory for the line of the job step")
               : code;
}

/* Returns whether each rank has reported its end, and then the wait status of the first failure. */
static bool have_ranks_ended(const struct job_step *step, int *status)
{
    char folder[PATH_MAX];
    struct ranks ranks = {.list = NULL};
    bool have_ended =
        file_join(folder, sizeof folder, step->start.folder, RANKS_FOLDER, NULL) == ONWARD_OK &&
        ranks_init(&ranks, step->settings->mpirun->rank_count, NULL) == ONWARD_OK &&
        ranks_read(&ranks, folder, NULL) == ONWARD_OK && ranks.ended == ranks.count;
    const struct rank *bad =
        have_ended && ranks.first_bad >= 0 ? &ranks.list[ranks.first_bad] : NULL;
    *status = bad ? W_EXITCODE(bad->exit_status, bad->signal) : 0;
    ranks_clear(&ranks);
    return have_ended;
}

bool step_mpirun_has_succeeded(const struct job_step *step)
{
    int status;
    return have_ranks_ended(step, &status) && status == 0;
}

/* mpirun shares onward's streams. While it has output left, it writes, or waits for their reader or
 * for a file server, or is stopped. */
static bool may_have_output(pid_t pid, struct step_mpirun_watch *watch)
{
    struct pollfd streams[] = {{STDOUT_FILENO, POLLOUT, 0}, {STDERR_FILENO, POLLOUT, 0}};
    struct process process;
    double before_bytes = watch->moved_bytes;
    watch->moved_bytes = activity_read_main_bytes(pid);
    return watch->moved_bytes != before_bytes || poll(streams, 2, 0) != 2 ||
           !process_read(pid, &process) || !strchr("RS", process.state);
}

/* Looks are counted, since a clock would also run while the job is suspended. A silent host may
 * hold output too, and must be found first. */
void step_mpirun_end_if_hung(struct job_step *step)
{
    struct child *mpirun = &step->start.launcher;
    struct step_mpirun_watch *watch = &step->start.mpirun_watch;
    int status = 0;
    if (mpirun->ended || clock_now_s() < watch->due_s)
        return;
    double period_s = fmax(look_every_s, RANKS_READ_S_PER_HOST * step->task->places->count);
    watch->due_s = clock_now_s() + period_s;
    bool is_idle = !may_have_output(mpirun->pid, watch) && have_ranks_ended(step, &status);
    watch->idle_looks = is_idle ? watch->idle_looks + 1 : 0;
    double idle_s = (watch->idle_looks - 1) * period_s;
    if (idle_s < fmax(idle_limit_s, 2 * step->task->settings->detect_s))
        return;
    task_warn(step->task, "all ranks have ended, but their launcher hangs, so onward ends it");
    child_finish(mpirun, 0);
    mpirun->status = status;
}
