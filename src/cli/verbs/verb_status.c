/* verb_status.c - onward status: shows the state of one task, or lists all tasks. */
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/say.h"
#include "cli/base/json_output.h"
#include "cli/base/options.h"
#include "cli/verbs/protection.h"
#include "cli/verbs/standing.h"
#include "cli/verbs/task_choice.h"
#include "cli/verbs/task_options.h"
#include "cli/verbs/verb.h"
#include "cli/view/progress.h"
#include "store/rundir/health_record.h"
#include "store/rundir/script_record.h"

enum { MAX_TASKS = 100000 };

struct status_input {
    struct task_options task;
    bool members;
};

static error_t parse_status(int key, char *text, struct argp_state *state)
{
    struct status_input *input = state->input;
    switch (key) {
    case 'm':
        input->members = true;
        return 0;
    case ARGP_KEY_SUCCESS:
        if (input->members || input->task.task)
            input->task.task = task_choice_complete("status", &input->task, TASKS_ANY);
        return 0;
    default:
        return task_parse_one("status", key, text, state, &input->task);
    }
}

static const struct argp_child children[] = {{.argp = &task_argp}, {.argp = NULL}};
static const struct argp_option table[] = {
    {"members", 'm', NULL, 0, "list the processes of TASK, each with its ID", 0},
    {NULL, 0, NULL, 0, NULL, 0}};
static const struct argp status_argp = {
    .options = table,
    .parser = parse_status,
    .args_doc = "[TASK]",
    .doc = "Shows how TASK stands, or lists the tasks.",
    .children = children,
};

static void row(const char *name, const char *text)
{
    printf("%-12s %s\n", name, text);
}

static void number_row(const char *name, int64_t number)
{
    printf("%-12s %lld\n", name, (long long)number);
}

static void print_metrics(const struct run_status *status)
{
    for (uint32_t i = 0; i < status->metric_count; i++)
        printf("%-12s %.6g\n", status->metrics[i].name, status->metrics[i].value);
}

/* Farms and gangs take no checkpoints, which shows as an empty reason for the interval. */
static void print_checkpoints(const struct run_status *status, bool owned)
{
    char text[64];
    if (status->interval.seconds > 0)
        progress_duration(status->interval.seconds, text, sizeof text);
    else
        snprintf(text, sizeof text, "not by time");
    if (status->interval.reason[0] && status->checkpoint_step >= 0)
        number_row("checkpoint", status->checkpoint_step);
    else if (status->interval.reason[0])
        row("checkpoint", "none");
    if (status->interval.reason[0])
        printf("%-12s %s (%s)\n", "interval", text, status->interval.reason);
    if (!owned || !(status->stop_in_s >= 0))
        return;
    progress_duration(status->stop_in_s, text, sizeof text);
    printf("%-12s in %s, before the job's time is over\n", "stops", text);
}

static void print_flight(const char *what, const struct run_flight *flight)
{
    char size[PROGRESS_SIZE_BYTES];
    if (flight->bytes > 0)
        printf("%-12s step %lld, %s, %s\n", "saving", (long long)flight->step,
               progress_bytes(flight->bytes, size), what);
}

static void print_loss(const char *cause, uint32_t steps, double steps_per_s)
{
    char text[PROGRESS_LINE_BYTES];
    printf("%s %u step%s", cause, steps, steps == 1 ? "" : "s");
    if (!(steps_per_s > 0) || steps == 0)
        return;
    progress_duration(steps / steps_per_s, text, sizeof text);
    printf(" (%s)", text);
}

static void print_workers(const struct run_status *status)
{
    char text[PROGRESS_LINE_BYTES];
    printf("%-12s %u, %u spare, ", "workers", status->workers, status->spares);
    if (status->draining)
        printf("%u drained, ", status->draining);
    if (status->vacant)
        printf("%u without a program, ", status->vacant);
    printf("%u lost\n", status->losses);
    progress_slow(&status->slow, text, sizeof text);
    if (status->slow.count)
        row("slow", text);
}

static void print_running(const struct run_status *status, bool has_fixed_ranks, bool knows_risk)
{
    char text[PROGRESS_LINE_BYTES];
    if (has_fixed_ranks)
        number_row("ranks", status->workers);
    else
        print_workers(status);
    if (knows_risk) {
        printf("%-12s ", "at risk");
        print_loss("a failed process now loses", status->at_risk.process_steps,
                   status->pace.steps_per_s);
        print_loss(", a failed host", status->at_risk.host_steps, status->pace.steps_per_s);
        printf("\n");
    }
    print_flight("to the memory of another host", &status->in_flight.partner);
    print_flight("to a checkpoint", &status->in_flight.shared);
    if (!has_fixed_ranks)
        printf("%-12s process %lld on %s\n", "controller", (long long)status->pid, status->host);
    if (status->pace.eta_s >= 0) {
        progress_duration(status->pace.eta_s, text, sizeof text);
        row("time left", text);
    }
}

static void print_suspects(const struct rundir *rundir)
{
    char line[HEALTH_LINE_BYTES];
    json_t *suspects = health_record_load(rundir_path(rundir));
    for (size_t i = 0; i < json_array_size(suspects); i++)
        row("health", health_record_describe(json_array_get(suspects, i), line));
    json_decref(suspects);
}

static void print_unsaved(const struct rundir *rundir)
{
    json_t *texts = script_record_unsaved(rundir_path(rundir));
    for (size_t i = 0; i < json_array_size(texts); i++)
        row("unsaved", json_string_value(json_array_get(texts, i)));
    json_decref(texts);
}

static int print_table(const struct rundir *rundir, const char *task,
                       const struct standing *standing)
{
    const struct run_status *status = &standing->status;
    char disk[PROGRESS_SIZE_BYTES], memory[PROGRESS_SIZE_BYTES];
    bool has_fixed_ranks = rundir_has_fixed_ranks(rundir);
    struct protection protection = protection_judge(rundir, standing);
    if (protection.is_known)
        printf("%-12s %s: %s\n", "protected", protection.holds ? "yes" : "no", protection.reason);
    row("task", task);
    row("state", standing->state);
    if (*standing->left_by)
        printf(
            "%-12s job %s has ended, and this task is unfinished: `onward resume %s' resumes it\n",
            "left behind", standing->left_by, task);
    row("directory", rundir_path(rundir));
    printf("%-12s %s, and %s of copies in the memory of this host\n", "takes",
           progress_bytes(standing->disk_bytes, disk),
           progress_bytes(standing->memory_bytes, memory));
    if (standing->has_status) {
        if (status->step_count == 0)
            printf("%-12s %lld\n", "step", (long long)status->step);
        else if (status->step_count < RUNDIR_ENDLESS_STEPS)
            printf("%-12s %lld of %lld\n", "step", (long long)status->step,
                   (long long)status->step_count);
        else if (status->step < RUNDIR_ENDLESS_STEPS)
            printf("%-12s %lld s\n", "running for", (long long)status->step);
        if (!has_fixed_ranks)
            number_row("starts", status->incarnation);
        print_checkpoints(status, standing->owned);
        print_metrics(status);
        if (standing->owned)
            print_running(status, has_fixed_ranks, protection.knows_risk);
        print_suspects(rundir);
        print_unsaved(rundir);
        row("updated", status->time);
        if (status->text[0])
            row("text", progress_reason(status->text, status->told));
    }
    return finish_output(0);
}

/* Copies the fields of status.json that --json shows. */
static void add_status(json_t *root, const struct run_status *status)
{
    char keys[] = "time incarnation epoch step step_count checkpoint_step workers spares draining "
                  "vacant losses progress eta_s steps_per_s exit_code text metrics host pid "
                  "checkpoint_interval_s checkpoint_reason checkpoint_cost_s failures observed_s "
                  "stop_in_s in_flight steps_at_risk slow_workers slow_removed slow_cost slow";
    json_t *all = rundir_encode_status(status);
    for (char *rest = keys, *key; (key = strsep(&rest, " ")) != NULL;)
        json_object_set(root, key, json_object_get(all, key));
    json_decref(all);
}

static json_t *standing_json(const struct rundir *rundir, const char *task,
                             const struct standing *standing)
{
    json_t *root =
        json_pack("{s:s, s:s, s:b, s:b, s:s, s:I, s:I}", "task", task, "state", standing->state,
                  "owned", standing->owned, "complete", standing->complete, "directory",
                  rundir_path(rundir), "disk_bytes", (json_int_t)standing->disk_bytes,
                  "memory_bytes", (json_int_t)standing->memory_bytes);
    if (root && standing->has_status)
        add_status(root, &standing->status);
    struct protection protection = protection_judge(rundir, standing);
    if (protection.is_known)
        json_object_update_new(root, json_pack("{s:b, s:s}", "protected", protection.holds,
                                               "protected_reason", protection.reason));
    if (standing->has_status && !protection.knows_risk)
        json_object_set_new(root, "steps_at_risk", json_null());
    if (*standing->left_by)
        json_object_set_new(root, "left_by_job", json_string(standing->left_by));
    json_object_set_new(root, "suspects", health_record_load(rundir_path(rundir)));
    json_object_set_new(root, "unsaved", script_record_unsaved(rundir_path(rundir)));
    return root;
}

static int print_members(const struct run_members *members)
{
    bool leads = false;
    printf("%8s %6s %-12s %8s %6s %s\n", "MEMBER", "WORKER", "ROLE", "PROCESS", "LINEUP", "HOST");
    for (uint32_t i = 0; i < members->count; i++) {
        const struct run_member *one = &members->list[i];
        char rank[16] = "-", role[32];
        if (one->rank >= 0)
            snprintf(rank, sizeof rank, "%d", (int)one->rank);
        bool took_over = one->is_controller && strcmp(one->role, "controller") != 0;
        snprintf(role, sizeof role, "%s%s", one->role, took_over ? "*" : "");
        leads |= took_over;
        printf("%8u %6s %-12s %8lld %6lld %s\n", one->member, rank, role, (long long)one->pid,
               (long long)one->epoch, one->host);
    }
    if (leads)
        puts("* took over as the controller");
    return finish_output(0);
}

static int show_standing(const struct status_input *input, const struct rundir *rundir,
                         const struct standing *standing, const struct run_members *members)
{
    if (!input->task.json)
        return input->members ? print_members(members)
                              : print_table(rundir, input->task.task, standing);
    json_t *root = standing_json(rundir, input->task.task, standing);
    if (input->members)
        json_object_set_new(root, "members", run_members_encode(members));
    return print_json(root);
}

static int show_task(const struct status_input *input)
{
    struct rundir *rundir;
    struct standing standing;
    struct run_members members = {.list = NULL};
    struct error error;
    int code = standing_look(&input->task, &rundir, &standing, &error);
    if (code == ONWARD_OK && input->members)
        code = rundir_read_members(rundir, &members, &error);
    if (code == ONWARD_OK)
        standing_measure(rundir, &standing);
    int exit_code =
        code == ONWARD_OK ? show_standing(input, rundir, &standing, &members) : say_error(&error);
    run_members_clear(&members);
    rundir_close(rundir);
    return exit_code;
}

static void print_line(const char *name, const struct standing *standing)
{
    const struct run_status *status = &standing->status;
    char step[24] = "-", step_count[24] = "-", disk[PROGRESS_SIZE_BYTES],
         memory[PROGRESS_SIZE_BYTES];
    if (status->step_count < RUNDIR_ENDLESS_STEPS) {
        snprintf(step, sizeof step, "%lld", (long long)status->step);
        if (status->step_count > 0)
            snprintf(step_count, sizeof step_count, "%lld", (long long)status->step_count);
    }
    printf("%-36s %-12s %10s %10s %8u %7s %7s%s%s\n", name, standing->state, step, step_count,
           standing->owned ? status->workers : 0, progress_bytes(standing->disk_bytes, disk),
           progress_bytes(standing->memory_bytes, memory),
           *standing->left_by ? "  left behind by job " : "", standing->left_by);
}

/* Prints the task's line, or with --json appends the task to `list`. Other directories are
 * skipped. */
static void list_task(const struct task_options *options, const char *name, json_t *list)
{
    struct task_options one = {.directory = options->directory, .task = name};
    struct rundir *rundir;
    struct standing standing;
    struct error error;
    if (rundir_check_task(name, NULL) != ONWARD_OK)
        return;
    int code = standing_look(&one, &rundir, &standing, &error);
    if (code == ONWARD_ERR_NOT_FOUND)
        return;
    if (code == ONWARD_OK)
        standing_measure(rundir, &standing);
    if (code != ONWARD_OK)
        say("%s", error.text);
    else if (options->json)
        json_array_append_new(list, standing_json(rundir, name, &standing));
    else
        print_line(name, &standing);
    rundir_close(rundir);
}

/* Returns whether there are tasks, and all of them have fixed ranks. */
static bool have_fixed_ranks(const char *base, struct dirent *const *names, int count)
{
    bool are_fixed = true, has_task = false;
    for (int i = 0; i < count && i < MAX_TASKS && are_fixed; i++) {
        struct rundir *rundir = NULL;
        if (rundir_open(base, names[i]->d_name, NULL, &rundir, NULL) != ONWARD_OK)
            continue;
        has_task = true;
        are_fixed = rundir_has_fixed_ranks(rundir);
        rundir_close(rundir);
    }
    return has_task && are_fixed;
}

static int list_tasks(const struct task_options *options)
{
    char base[PATH_MAX];
    struct error error;
    struct dirent **names = NULL;
    if (rundir_base(options->directory, base, sizeof base, &error) != ONWARD_OK)
        return say_error(&error);
    int count = scandir(base, &names, NULL, alphasort);
    if (count < 0 && (errno != ENOENT || options->directory)) {
        int exit_code = errno == ENOENT || errno == ENOTDIR ? 2 : 1;
        say("%s: %s", base, strerror(errno));
        return exit_code;
    }
    json_t *list = json_array();
    if (!options->json)
        printf("%-36s %-12s %10s %10s %8s %7s %7s\n", "TASK", "STATE", "STEP", "OF",
               have_fixed_ranks(base, names, count) ? "RANKS" : "WORKERS", "DISK", "MEMORY");
    for (int i = 0; i < count; i++) {
        if (i < MAX_TASKS)
            list_task(options, names[i]->d_name, list);
        free(names[i]);
    }
    free(names);
    if (options->json)
        return print_json(list);
    json_decref(list);
    return finish_output(0);
}

static int status_main(int argc, char **argv)
{
    struct status_input input = {.members = false};
    options_parse(&status_argp, "onward status", argc, argv, &input);
    return input.task.task ? show_task(&input) : list_tasks(&input.task);
}

const struct verb verb_status = {"status", "show how a task stands, or list tasks", status_main};
