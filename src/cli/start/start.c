/* start.c - finds the programs, claims the run directory and exports the settings. It then
 * supervises the task and reports the result. */
#include "cli/start/start.h"

#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/guess.h"
#include "base/say.h"
#include "cli/base/options.h"
#include "cli/start/detach.h"
#include "cli/start/ending.h"
#include "cli/start/gang_hosts.h"
#include "cli/start/growing_job.h"
#include "cli/start/plain_run.h"
#include "cli/start/refused_start.h"
#include "cli/start/script_start.h"
#include "cli/start/settings.h"
#include "cli/start/start_line.h"
#include "cli/start/successor.h"
#include "cli/view/task_viewer.h"
#include "host/keeper/facts.h"
#include "host/keeper/succession.h"
#include "host/session.h"
#include "host/setup/core_sets.h"
#include "launch/batch/batch.h"
#include "launch/follow/guesses.h"
#include "launch/hosts/allot.h"
#include "launch/hosts/link.h"
#include "launch/hosts/mpi_probe.h"
#include "launch/hosts/network.h"
#include "launch/job/job_outputs.h"
#include "launch/job/next_job.h"
#include "launch/job/same_inputs.h"
#include "launch/job_step/step_environment.h"
#include "launch/outputs/line_files.h"
#include "launch/plain/plain.h"
#include "launch/programs/find.h"
#include "launch/programs/library_use.h"
#include "launch/programs/python_use.h"
#include "launch/recipe/own_output.h"
#include "launch/recipe/recipe_run.h"
#include "launch/supervise/supervise.h"
#include "launch/task/notify.h"
#include "store/copies/local_strays.h"
#include "store/io/file_system.h"
#include "store/rundir/lease.h"
#include "store/rundir/rundir_request.h"

enum { MAX_STALE_REQUESTS = 1000 };

/* The programs that a start needs, and the values taken from the batch job. */
struct start_paths {
    struct mpirun_choice mpirun;
    char helper[PATH_MAX];                   /* onward-host */
    char parent[PATH_MAX], keeper[PATH_MAX]; /* parent is onward-rank */
    char relay[PATH_MAX];                    /* "" unless the program is resident */
    char *hosts, *agent;                     /* from the batch job, or NULL */
    char *gang_hosts;                        /* see gang_hosts.h */
    uint32_t recorded_workers;               /* 0: as many as fit */
    struct script_start script;
    struct same_inputs same;
    struct refused_start refused;
    struct command_settings command; /* which mpirun runs the task, and how */
    struct mpirun_line line;
    struct succession succession;
    const struct job_line *job_line;
    bool again;         /* The task is resumed. */
    bool has_found_end; /* The task had reached its last step before this start. */
    bool may_run_plainly;
    char obstacle[ERROR_TEXT_BYTES]; /* why the command is to run plainly, or "" */
};

/* Ends a start that fails through no fault of the user's input. */
static int blame_site(struct start_paths *paths, const struct error *error)
{
    if (!paths->may_run_plainly)
        return say_error(error);
    snprintf(paths->obstacle, sizeof paths->obstacle, "%s", error->text);
    return EXIT_FAILURE;
}

/* A directory that the user has not named is the site's, whatever the system says against it. */
static int refuse_task(const struct launch_options *options, struct start_paths *paths,
                       const struct error *error)
{
    bool is_input = onward_exit_code(error->code) == EXIT_USAGE &&
                    (error->errno_value == 0 || options->directory);
    return is_input ? say_error(error) : blame_site(paths, error);
}

/* Refuses options that differ from the fixed ranks. A task that has run has recorded its ranks as
 * its subtasks. */
static int fix_ranks(const struct launch_options *options, struct task_record *record,
                     struct error *error)
{
    if (!task_record_has_fixed_ranks(record))
        return ONWARD_OK;
    if (!task_kind_of(record)->links_library && !task_kind_of(record)->saves_ranks)
        return error_set(error, ONWARD_ERR_INPUT,
                         "--recovery world: expected a program with onward_world.h");
    if (task_record_has_job_step(record)) /* The step shows its ranks (launch/job_step). */
        return options->workers > 1
                   ? error_set(error, ONWARD_ERR_INPUT,
                               "-n %u: the command of task %s has its own ranks: expected no -n",
                               options->workers, record->task)
                   : ONWARD_OK;
    uint32_t ranks = record->subtask_count ? record->subtask_count : record->workers;
    const uint32_t given[] = {options->workers, options->min_workers, options->max_workers};
    static const char *const names[] = {"-n", "--min", "--max"};
    for (size_t i = 0; i < sizeof given / sizeof *given; i++)
        if (given[i] != 0 && given[i] != ranks)
            return error_set(error, ONWARD_ERR_INPUT,
                             "%s %u: the ranks of task %s are fixed: expected %u", names[i],
                             given[i], record->task, ranks);
    record->workers = record->min_workers = record->max_workers = ranks;
    return ONWARD_OK;
}

/* Requests that nobody answered were meant for an earlier start. A successor drops only
 * those by which its predecessor wanted to replace mpirun. */
static void drop_stale_requests(struct rundir *rundir, bool is_successor)
{
    struct run_request request;
    struct error error;
    for (int i = 0; i < MAX_STALE_REQUESTS; i++) {
        bool found = false;
        int code = is_successor
                       ? rundir_take_request_of(rundir, "handover", &request, &found, &error)
                       : rundir_take_request(rundir, &request, &found, &error);
        if (is_successor && !found)
            code = rundir_take_request_of(rundir, "restart", &request, &found, &error);
        if (code == ONWARD_OK && !found)
            return;
    }
}

int start_open_places(struct places *places, const struct task_record *record, const char *base,
                      const char *keeper, struct error *error)
{
    struct hosts hosts = {.list = NULL};
    *places = (struct places){.agent = record->agent,
                              .keeper = keeper,
                              .task = record->task,
                              .base = base,
                              .local_directory = record->copies.directory,
                              .is_alone = !*record->hosts};
    int code =
        hosts_parse_list(places->is_alone ? "localhost" : record->hosts, "hosts", &hosts, error);
    if (code != ONWARD_OK)
        return code;
    hosts_fill_slots(&hosts,
                     record->spares + (places->is_alone ? LAUNCH_MAX_WORKERS : record->workers));
    code = places_open(places, &hosts, error);
    hosts_clear(&hosts);
    /* The agent may come from the record or the default, so check that it exists. */
    return code == ONWARD_OK ? places_find_agent(places, error) : code;
}

static int open_allotment(const struct launch_options *options, const struct task_record *record,
                          const char *base, struct start_paths *paths, struct allotment *allotment,
                          struct error *error)
{
    char workers[16]; /* task.yaml has no number if the hosts' slots decide it. */
    snprintf(workers, sizeof workers, "%u", record->workers);
    if (*record->hosts && setenv("ONWARD_FIRST_WORKERS", workers, 1) != 0)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory for the programs' environment");
    *allotment = (struct allotment){
        .command = paths->command,
        .choice = &paths->mpirun,
        .member_count = record->workers + record->spares,
        .spare_count = record->spares,
        .most_members =
            (record->max_workers ? record->max_workers : LAUNCH_MAX_WORKERS) + record->spares,
        .min_workers = record->min_workers,
        .may_oversubscribe = task_record_has_fixed_ranks(record),
        .core_count = core_sets_count_cores(),
        .detect_s = options->supervise.detect_s,
    };
    if (*record->hosts && !paths->command.dialect->keepalive)
        command_keepalive_prefix(paths->mpirun.path, allotment->keepalive,
                                 sizeof allotment->keepalive);
    int code = start_open_places(&allotment->places, record, base, paths->keeper, error);
    allotment->places.program = paths->helper;
    allotment->places.reaches_own_host = getenv(LINK_STEP_OPTIONS) && batch_reaches(record->agent);
    return code;
}

/* Builds the first line that the launcher prints about a task. */
static void describe(const struct task_record *record, const struct rundir *rundir,
                     const struct command_settings *command, char *line, size_t line_bytes)
{
    char devices[256];
    if (task_record_has_job_step(record)) {
        snprintf(line, line_bytes, "task %s in %s", record->task, rundir_path(rundir));
        return;
    }
    int used =
        snprintf(line, line_bytes, "task %s in %s, %u %s%s", record->task, rundir_path(rundir),
                 record->workers, task_record_has_fixed_ranks(record) ? "rank" : "worker",
                 record->workers == 1 ? "" : "s");
    if (!*record->hosts || command->is_plain || used < 0 || (size_t)used >= line_bytes)
        return;
    network_find("/sys/class", devices, sizeof devices);
    snprintf(line + used, line_bytes - (size_t)used, ", messages over %s",
             network_text(devices, command, !command_recovers_in_place(command)));
}

static const char *or_empty(const char *text)
{
    return text ? text : "";
}

static void open_viewer(struct task_viewer *viewer, const struct launch_options *options,
                        const struct task_record *record)
{
    task_viewer_init(viewer, options->quiet);
    viewer->look = options->hooks.look;
    viewer->look_context = options->hooks.look_context;
    viewer->has_ranks = task_kind_of(record)->has_ranks;
    viewer->counts_seconds = task_kind_of(record)->counts_seconds;
    viewer->keeps_stdout = options->json;
    viewer->viewer.takes_raw_output = task_kind_of(record)->has_user_program;
    if (task_record_has_fixed_ranks(record))
        task_viewer_tell_ranks(viewer, task_record_has_job_step(record));
}

/* If the task has moved to another launcher, that one decides about the program's files. */
static void close_files(const struct supervise_result *result, const struct rundir *rundir,
                        const struct task_record *record)
{
    const char *run = rundir_path(rundir), *state = result->has_moved ? "" : result->state;
    if (!strcmp(state, "failed") && task_record_has_fixed_ranks(record))
        line_files_try((struct line_call){.action = LINE_FAILED, .run_directory = run});
    job_outputs_close(result->has_moved);
    if (!strcmp(state, "complete"))
        line_files_try((struct line_call){.action = LINE_PRUNE, .run_directory = run});
}

static int supervise_claimed(const struct launch_options *options, struct rundir *rundir,
                             int64_t incarnation, const struct task_record *record,
                             struct start_paths *paths, struct allotment *allotment,
                             struct notify *notify)
{
    struct error failure, *error = &failure;
    struct task_viewer viewer;
    struct supervise_result result;
    char line[2 * PATH_MAX];
    const char *begins = options->quiet ? NULL : line;
    if (begins)
        describe(record, rundir, &allotment->command, line, sizeof line);
    struct supervise_settings settings = options->supervise;
    settings.allotment = allotment;
    settings.succession = paths->succession;
    settings.rundir = rundir;
    settings.incarnation = incarnation;
    settings.viewer = &viewer.viewer;
    settings.notify = notify;
    settings.inputs = paths->same.inputs;
    settings.keeps_first_versions = paths->same.keeps_first_versions;
    settings.has_fixed_ranks = task_record_has_fixed_ranks(record);
    settings.awaits_program = task_kind_of(record)->links_library && !settings.has_fixed_ranks;
    open_viewer(&viewer, options, record);
    supervise_defaults(&settings);
    settings.waits_for_members = viewer.has_ranks;
    settings.wait_s = record->lost_hosts.wait_s;
    settings.hostfile = options->hosts.file;
    settings.hosts_where = options->hosts.file     ? options->hosts.file
                           : options->hosts.option ? options->hosts.option
                                                   : "hosts";
    settings.begins = begins;
    settings.respawns = !strcmp(record->replace, "spawn");
    settings.has_commands = task_kind_of(record)->counts_commands;
    settings.grace_s = settings_export_grace(record);
    settings.job.give_back |= settings.job.nodes.most > 0;
    settings.residents.relay = *paths->relay ? paths->relay : NULL;
    settings.residents.preloader = paths->script.preloader[0] ? paths->script.preloader : NULL;
    paths->script.job_step.may_run_plainly = paths->may_run_plainly;
    settings.job_step = paths->script.job_step.launcher ? &paths->script.job_step : NULL;
    settings.variables = &paths->line.variables;
    struct plain_settings plain = {.restart_command = or_empty(record->plain.restart_command),
                                   .restart_file = or_empty(record->plain.restart_file),
                                   .done_file = or_empty(record->plain.done_file),
                                   .final_statuses = or_empty(record->plain.final_statuses)};
    if (allotment->command.is_plain)
        settings.plain = &plain;
    int code = supervise(&settings, &result, error);
    task_viewer_end(&viewer, &result.status);
    close_files(&result, rundir, record);
    if (result.has_moved) {
        notify_hand_over(notify);
        return ending_follow(options, &paths->succession, rundir, &result);
    }
    memcpy(paths->obstacle, result.obstacle, sizeof result.obstacle);
    if (*paths->obstacle)
        return EXIT_FAILURE;
    if (code != ONWARD_OK)
        return ending_leave_job(options, &paths->succession, rundir, NULL,
                                ending_refuse(error, notify));
    int exit_code = ending_report(options, &result, rundir, record);
    ending_notify(notify, &result, exit_code);
    ending_tell_faults(options, rundir, incarnation, &result);
    if (refused_start_is_due(&paths->refused, rundir, &result)) {
        same_inputs_close(&paths->same); /* That call may write the inputs. */
        refused_start_take_back(&paths->refused, rundir, &result);
    }
    return ending_leave_job(options, &paths->succession, rundir, &result, exit_code);
}

static int run_opened(const struct launch_options *options, struct rundir *rundir, const char *base,
                      struct task_record *record, struct start_paths *paths,
                      struct allotment *allotment)
{
    struct launch_options watching = *options;
    struct error error;
    int64_t incarnation;
    int exit_code;
    session_remove_strays(); /* Even this task may have left strays, if it outlived its launcher. */
    local_remove_strays(record->copies.directory);
    bool is_successor = paths->succession.won.term > 0;
    paths->has_found_end =
        !paths->same.runs_again && ending_is_there(options, rundir, record, &exit_code);
    if (paths->has_found_end) {
        if (!is_successor) {
            recipe_run_pass_over(rundir_path(rundir));
            guess_set_run(rundir_path(rundir));
            guesses_log(rundir, 0);
            return exit_code;
        }
        paths->succession.won.state = LEASE_OVER;
        lease_renew(rundir_path(rundir), &paths->succession.won); /* Or the orphans time out. */
        return ending_leave_job(options, &paths->succession, rundir, NULL, exit_code);
    }
    if (options->detaches &&
        detach_launcher(rundir, record->task, &watching.hooks, &error) != ONWARD_OK)
        return say_error(&error);
    if (!is_successor) {
        next_job_warn(record);
        refused_start_prepare(&paths->refused, rundir, task_record_has_fixed_ranks(record));
    }
    successor_write_charter(&paths->succession, options, record, base, *paths->relay != '\0');
    rundir_name_start(rundir, 1);
    rundir_name_term(rundir, paths->succession.won.term);
    if (rundir_claim(rundir, &incarnation, &error) != ONWARD_OK ||
        (!is_successor &&
         same_inputs_keep(&paths->same, rundir, record, &watching.hooks, &error) != ONWARD_OK))
        return refuse_task(options, paths, &error);
    if (is_successor)
        same_inputs_recall(&paths->same, options, record, rundir);
    guess_set_run(rundir_path(rundir));
    drop_stale_requests(rundir, is_successor);
    rundir_admit_colleagues(rundir);
    batch_record_task(rundir);
    if (options->step_count >= 0 &&
        rundir_update_task(rundir, record->subtask_count, record->step_count, &error) != ONWARD_OK)
        return say_error(&error);
    settings_export_spawns(mpi_probe_allows_spawns(&allotment->command));
    settings_export(options, base, record);
    if (script_start_prepare(&paths->script, record, rundir_path(rundir), paths->again, &error) !=
            ONWARD_OK ||
        start_line_keep_input(&paths->line, record, rundir, paths->again, &error) != ONWARD_OK)
        return blame_site(paths, &error);
    struct notify *notify = NULL;
    if (options->notify &&
        notify_open(options->notify, base, record->task, &notify, &error) != ONWARD_OK)
        return say_error(&error);
    job_outputs_run();
    exit_code = supervise_claimed(&watching, rundir, incarnation, record, paths, allotment, notify);
    notify_close(notify);
    return exit_code;
}

/* Opens the run directory, and checks that an existing task matches the record. The batch job's
 * hosts and agent are not recorded, because the next job will have others. */
static int open_task(const struct launch_options *options, struct task_record *record,
                     struct start_paths *paths, const char *base, bool again,
                     struct rundir **rundir, struct error *error)
{
    int code;
    if (paths->succession.won.term > 0) { /* The programs have read their inputs long ago. */
        code = successor_open_task(&paths->succession, base, record->task, rundir, error);
        return code == ONWARD_OK
                   ? job_outputs_open(options, record, paths->job_line, *rundir, true, true, error)
                   : code;
    }
    successor_await_save(base, record->task);
    code = same_inputs_collect(&paths->same, options, base, record, &again, error);
    if (code == ONWARD_OK && again) /* The task may have been moved to another file system. */
        code = file_system_check(base, error);
    if (code != ONWARD_OK)
        return code;
    struct task_record kept = *record;
    kept.hosts = paths->hosts ? (char *)"" : kept.hosts;
    kept.workers = paths->hosts ? paths->recorded_workers : kept.workers;
    kept.agent = paths->agent ? (char *)"ssh" : kept.agent;
    kept.options = launch_options_list(options, record, SPAN_TASK);
    code = rundir_open_owned(base, record->task, again ? NULL : &kept, rundir, error);
    texts_clear(&kept.options);
    if (code == ONWARD_OK)
        code = job_outputs_open(options, record, paths->job_line, *rundir, false,
                                paths->same.keeps_first_versions, error);
    if (code == ONWARD_OK && paths->job_line->book.continues) /* Named outputs may be back. */
        same_inputs_renew(&paths->same, options, record, again);
    if (code == ONWARD_OK)
        code = same_inputs_admit(&paths->same, *rundir, record, again, error);
    if (code == ONWARD_OK && options->hooks.prepare)
        code = options->hooks.prepare(options->hooks.prepare_context, rundir_path(*rundir), error);
    return code;
}

/* A complete task is reported without claiming it. The task's launcher may still be printing the
 * result, or this user may have only read access to the run directory. */
static bool is_complete(const struct launch_options *options, const struct task_record *record,
                        const char *base, struct same_inputs *same, int *exit_code)
{
    struct rundir *rundir = NULL;
    bool complete = rundir_open(base, record->task, NULL, &rundir, NULL) == ONWARD_OK &&
                    same_inputs_hold(same, rundir) &&
                    ending_is_there(options, rundir, record, exit_code);
    rundir_close(rundir);
    return complete;
}

static int start_program(const struct launch_options *options, struct task_record *record,
                         bool again, struct start_paths *paths, const char *const *program,
                         uint32_t program_count)
{
    char path[PATH_MAX], base[PATH_MAX];
    struct rundir *rundir = NULL;
    struct allotment allotment = {.argv = NULL};
    struct error error;
    int code = find_program(program[0], path, sizeof path, &error);
    if (code == ONWARD_OK)
        code = rundir_base(options->directory, base, sizeof base, &error);
    if (code == ONWARD_OK)
        code = open_allotment(options, record, base, paths, &allotment, &error);
    if (code == ONWARD_OK && paths->command.dialect->is_of_wheel && !*paths->relay &&
        !library_of_own_mpi_is_used(path))
        code = allot_leave_wheel(&allotment, &error);
    if (code == ONWARD_OK && !allotment.command.is_plain) {
        code = find_own("onward-rank", "ONWARD_RANK_PROGRAM", paths->parent, sizeof paths->parent,
                        &error);
        allotment.command.parent = paths->parent;
    }
    allotment.command.program = program;
    allotment.command.program_count = program_count;
    if (code == ONWARD_OK)
        code = start_line_apply(&paths->line, options, record, &allotment, &error);
    bool may_open = code == ONWARD_OK;
    if (may_open)
        code = open_task(options, record, paths, base, again, &rundir, &error);
    int exit_code = EXIT_USAGE;
    if (code == ONWARD_OK)
        exit_code = run_opened(options, rundir, base, record, paths, &allotment);
    else if (!may_open)
        exit_code = blame_site(paths, &error);
    else if (rundir || paths->succession.won.term > 0 ||
             !is_complete(options, record, base, &paths->same, &exit_code))
        exit_code = refuse_task(options, paths, &error);
    same_inputs_close(&paths->same);
    refused_start_clear(&paths->refused);
    job_outputs_close(false);
    if (*paths->obstacle)
        rundir_forget_events(rundir);
    if (exit_code == EXIT_USAGE || *paths->obstacle)
        rundir_discard(rundir);
    rundir_close(rundir);
    if (paths->has_found_end) /* The task's own copies are strays only while nobody owns it. */
        local_remove_strays(record->copies.directory);
    allot_clear(&allotment);
    return exit_code;
}

/* Defaults to one worker per slot, less the spares. Without hosts, uses one worker per core. */
static int default_workers(struct task_record *record, struct error *error)
{
    /* mpirun counts the hardware threads of a core once. */
    uint32_t cores = task_kind_of(record)->is_plain ? core_sets_count_cores() : facts_core_count();
    uint32_t slots = cores;
    if (record->workers)
        return ONWARD_OK;
    if (*record->hosts) {
        int code = hosts_text_slots(record->hosts, cores, &slots, error);
        if (code != ONWARD_OK)
            return code;
        slots = slots > record->spares ? slots - record->spares : 1;
    }
    record->workers = slots < LAUNCH_MAX_WORKERS ? slots : LAUNCH_MAX_WORKERS;
    return ONWARD_OK;
}

/* Starts one of onward's own programs. Passes the config if there is one, else the arguments. */
static int start_own(const struct launch_options *options, struct task_record *record, bool again,
                     struct start_paths *paths, const char *name, const char *variable)
{
    char path[PATH_MAX];
    struct error error;
    bool has_config = *record->config != '\0';
    uint32_t count = 1 + (has_config ? 1 : record->argument_count);
    if (find_own(name, variable, path, sizeof path, &error) != ONWARD_OK)
        return blame_site(paths, &error);
    const char **program = calloc(count + 1, sizeof *program);
    if (!program) {
        error_set(&error, ONWARD_ERR_MEMORY, "%s: out of memory", name);
        return say_error(&error);
    }
    program[0] = path;
    for (uint32_t i = 1; i < count; i++)
        program[i] = has_config ? record->config : record->arguments[i - 1];
    int exit_code = start_program(options, record, again, paths, program, count);
    free(program);
    return exit_code;
}

/* In a batch job, the task's hosts default to those of the job. */
static int take_allocation(const struct launch_options *options, struct task_record *record,
                           struct start_paths *paths, struct error *error)
{
    const struct batch_system *batch = batch_now();
    if (*record->hosts || !batch)
        return ONWARD_OK;
    bool needs_agent = !options->hosts.agent && !strcmp(record->agent, "ssh");
    int code = batch_place(paths->helper, options->by_cpus, &paths->hosts,
                           needs_agent ? &paths->agent : NULL, error);
    if (paths->hosts)
        record->hosts = options->hosts.of_job ? (char *)options->hosts.of_job : paths->hosts;
    record->agent = paths->agent ? paths->agent : record->agent;
    return code;
}

static int choose_mpirun(const struct launch_options *options, const struct task_record *record,
                         struct start_paths *paths, struct error *error)
{
    bool is_plain = task_kind_of(record)->is_plain;
    paths->mpirun.given = options->mpirun;
    paths->command = (struct command_settings){
        .is_root = geteuid() == 0,
        .is_plain = is_plain,
        .saves_ranks = task_kind_of(record)->saves_ranks,
        .restarts = task_record_has_fixed_ranks(record) ||
                    (record->recovery && !strcmp(record->recovery, "restart")),
        .in_allocation = batch_now() != NULL};
    int code =
        mpirun_choose(&paths->mpirun, is_plain ? MPIRUN_FOR_USERS_PROGRAM : MPIRUN_FOR_MEMBERS,
                      &paths->command, error);
    paths->may_run_plainly &= code == ONWARD_OK || !options->mpirun; /* That is bad input. */
    return code;
}

/* Determines the task's hosts and its number of workers. */
static int find_place(const struct launch_options *options, struct task_record *record,
                      struct start_paths *paths, struct error *error)
{
    paths->recorded_workers = record->workers;
    int code =
        find_own("onward-keeper", "ONWARD_KEEPER", paths->keeper, sizeof paths->keeper, error);
    if (code == ONWARD_OK && batch_now())
        code = find_own("onward-host", "ONWARD_HOST", paths->helper, sizeof paths->helper, error);
    if (code == ONWARD_OK)
        code = take_allocation(options, record, paths, error);
    if (code == ONWARD_OK)
        code = gang_hosts_fit(record, &paths->gang_hosts, error);
    if (code == ONWARD_OK)
        code = choose_mpirun(options, record, paths, error);
    if (code == ONWARD_OK)
        code = start_line_read(&paths->line, options, &paths->command, record, error);
    if (code == ONWARD_OK)
        code = script_start_plan(&paths->script, options, record, error);
    return code == ONWARD_OK ? default_workers(record, error) : code;
}

static int start_placed(const struct launch_options *options, struct task_record *record,
                        bool again, struct start_paths *paths)
{
    struct error error;
    if (fix_ranks(options, record, &error) != ONWARD_OK)
        return say_error(&error);
    if (task_kind_of(record)->is_plain && !options->min_workers &&
        record->min_workers > record->workers) /* A resume has fewer ranks. */
        record->min_workers = record->workers;
    if (record->min_workers > record->workers) {
        say("--min %u: expected at most %u, the workers that are to be started (-n)",
            record->min_workers, record->workers);
        return EXIT_USAGE;
    }
    const struct task_kind *kind = task_kind_of(record);
    if (kind->member)
        return start_own(options, record, again, paths, kind->member, kind->member_variable);
    if (start_line_allows_resident(&paths->line) &&
        python_is_resident(record->arguments, record->argument_count) &&
        find_own("onward-relay", "ONWARD_RELAY_PROGRAM", paths->relay, sizeof paths->relay,
                 &error) != ONWARD_OK)
        return say_error(&error);
    return start_program(options, record, again, paths, (const char *const *)record->arguments,
                         record->argument_count);
}

/* The script's later commands would mix a changed input with an unfinished result. */
static void leave_line(const struct job_line *line, const char *task, int exit_code)
{
    job_book_note_end(&line->book, task, LINE_IS_OPEN); /* for the time of the allocation's end */
    if (next_job_leave(job_outputs_are_refused()) && exit_code != EXIT_RESUMABLE &&
        exit_code != EXIT_TOO_FEW)
        job_book_note_end(&line->book, task,
                          line->is_passed_over ? LINE_IS_PASSED_OVER : LINE_HAS_RUN);
    job_outputs_leave();
}

/* `onward srun' leaves --wait to srun, and so needs the variable. */
static double find_outage_limit_s(const struct launch_options *options,
                                  const struct task_record *record)
{
    static const char variable[] = "ONWARD_OUTAGE_LIMIT_S";
    const char *text = getenv(variable);
    if (options->hosts.wait_s >= 0 && !getenv(SUCCESSOR_VARIABLE))
        return options->hosts.wait_s;
    return text && *text ? options_seconds(variable, text, 30 * 86400)
                         : fmax(record->lost_hosts.wait_s, SUPERVISE_OUTAGE_S);
}

int start_task(const struct launch_options *options, struct task_record *record, bool again)
{
    struct start_paths paths = {.again = again};
    struct launch_options here = *options; /* Copies keep the caller's structs unchanged. */
    struct error error;
    if (options->detaches && task_kind_of(record)->counts_commands) {
        say("--detach: a farm prints the output of its commands: expected nohup in its place");
        return EXIT_USAGE;
    }
    if (guess_find_unknown()) {
        say("%s: %.*s: expected names from the manual's table of guesses", GUESS_VARIABLE,
            (int)strcspn(guess_find_unknown(), ","), guess_find_unknown());
        return EXIT_USAGE;
    }
    int exit_code;
    if (options->supervise.job.nodes.most > 0 && !getenv(SUCCESSOR_VARIABLE) &&
        !growing_job_leads(options, record, &exit_code))
        return exit_code;
    launch_options_fill(&here);
    const struct job_line *line = paths.job_line = job_line_find(options, record, again);
    job_book_note_end(&line->book, record->task, LINE_IS_OPEN);
    struct task_record placed = *record;
    paths.same.has_same_words = line->has_same_words;
    paths.same.is_passed_over = line->is_passed_over;
    paths.same.is_requeued = line->is_requeued;
    paths.same.refuses_made_inputs = line->has_equals;
    if (task_record_has_job_step(record) && !getenv(SUCCESSOR_VARIABLE) &&
        step_environment_keep(&error) != ONWARD_OK)
        return say_error(&error);
    paths.may_run_plainly =
        options->plain_command && plain_run_is_harmless(options, record->task, line);
    here.supervise.job.is_requeued = line->book.continues;
    here.supervise.saves_ranks = task_kind_of(record)->saves_ranks;
    here.supervise.restarts_blindly = task_record_number(record, "--gang-restarts", 0) > 0;
    here.supervise.outage_s = find_outage_limit_s(options, record);
    own_output_note();
    next_job_prepare(&here, &placed, line);
    successor_begin(&paths.succession);
    python_prepare(record->arguments, record->argument_count, task_kind_of(record)->links_library);
    bool found = find_place(&here, &placed, &paths, &error) == ONWARD_OK;
    exit_code = found ? start_placed(&here, &placed, again, &paths) : blame_site(&paths, &error);
    json_decref(paths.succession.charter);
    line_clear(&paths.line);
    step_mpirun_clear(&paths.script.mpirun);
    free(paths.hosts);
    free(paths.gang_hosts);
    free(paths.agent);
    if (*paths.obstacle) {
        job_book_note_end(&line->book, record->task, LINE_HAS_RUN);
        return plain_run(options->plain_command, paths.obstacle);
    }
    leave_line(line, record->task, exit_code);
    return exit_code;
}
