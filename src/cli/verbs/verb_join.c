/* verb_join.c - onward join: lends the hosts of this Slurm job to a running task. The hosts are
 * taken back when the task ends, the job's time is nearly over, or a signal comes.
 *
 * The task's launcher adds and removes the hosts (joins.h), and answers in the event log. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/say.h"
#include "base/signal_handler.h"
#include "cli/base/options.h"
#include "cli/start/follower.h"
#include "cli/verbs/join_check.h"
#include "cli/verbs/standing.h"
#include "cli/verbs/task_options.h"
#include "cli/verbs/verb.h"
#include "launch/batch/batch.h"
#include "launch/follow/event.h"
#include "launch/follow/watch.h"
#include "launch/pool/joins.h"

static const double look_s = 0.2, answer_limit_s = 300, leave_limit_s = 120, away_limit_s = 300;

struct join {
    const struct task_options *task;
    const char *job;
    char *hosts;
    bool answered, accepted, left;
    char reason[256];
    struct standing now;
    double missed_s;
    double read_s; /* when the run directory was last there */
};

static volatile sig_atomic_t asked_to_leave;

static void take_signal(int number)
{
    (void)number;
    asked_to_leave = 1;
}

static error_t parse_join(int key, char *text, struct argp_state *state)
{
    return task_parse_one("join", key, text, state, state->input);
}

static const struct argp_child children[] = {{.argp = &task_argp}, {.argp = NULL}};
static const struct argp join_argp = {
    .parser = parse_join,
    .args_doc = "TASK",
    .doc =
        "In a job of Slurm: lends its hosts to TASK, which runs in another job, until TASK ends, "
        "a signal comes, or this job's time is nearly over. `onward submit --join TASK' submits "
        "such a job.",
    .children = children,
};

static void take_event(void *context, const json_t *event)
{
    struct join *join = context;
    const char *request = event_text(event, "request");
    if (strcmp(event_text(event, "event"), "request") != 0 ||
        strcmp(event_text(event, "job"), join->job) != 0)
        return;
    join->left = join->left || !strcmp(request, "leave");
    if (strcmp(request, "join") != 0)
        return;
    join->answered = true;
    join->accepted = json_is_true(json_object_get(event, "accepted"));
    snprintf(join->reason, sizeof join->reason, "%s", event_text(event, "reason"));
}

/* Pauses, and reads the task's new events. Returns false if the task no longer runs. */
static bool look(struct join *join, struct rundir *rundir, struct watch *watch)
{
    sleep_s(look_s);
    watch_look(watch, take_event, join);
    bool is_read =
        rundir_is_at(rundir_path(rundir)) && standing_read(rundir, &join->now, NULL) == ONWARD_OK;
    bool runs = is_read && follower_sees_launcher(rundir, &join->missed_s);
    /* A run directory that is away shows no launcher, although the task goes on. */
    if (!runs && (!is_read || !rundir_is_at(rundir_path(rundir))))
        return clock_now_s() < join->read_s + away_limit_s;
    join->read_s = clock_now_s();
    return runs;
}

static int tell_end(const struct join *join, bool runs)
{
    if (runs && join->left) {
        printf("job %s: %s left task %s, which goes on\n", join->job, join->hosts,
               join->task->task);
        return finish_output(0);
    }
    if (runs) {
        say("job %s: task %s did not let go of %s in %g s", join->job, join->task->task,
            join->hosts, leave_limit_s);
        return 1;
    }
    printf("job %s: task %s is %s\n", join->job, join->task->task, join->now.state);
    return finish_output(join->now.complete ? 0 : EXIT_RESUMABLE);
}

static int lend(struct join *join, struct rundir *rundir, struct watch *watch)
{
    double deadline_s = (join->read_s = clock_now_s()) + answer_limit_s;
    bool runs = true;
    while (runs && !join->answered && !asked_to_leave && clock_now_s() < deadline_s)
        runs = look(join, rundir, watch);
    if (runs && join->answered && !join->accepted) {
        say("job %s cannot join task %s: %s", join->job, join->task->task, join->reason);
        return EXIT_USAGE;
    }
    if (runs && join->accepted) {
        printf("job %s: %s joined task %s\n", join->job, join->hosts, join->task->task);
        fflush(stdout);
    }
    while (runs && join->accepted && !asked_to_leave && !join->left &&
           !joins_must_leave(batch_now()->end_time_s(), &join->now.status))
        runs = look(join, rundir, watch);
    joins_withdraw(rundir, join->job);
    deadline_s = clock_now_s() + leave_limit_s;
    while (runs && join->accepted && !join->left && clock_now_s() < deadline_s)
        runs = look(join, rundir, watch);
    return tell_end(join, runs);
}

static void catch_signals(void)
{
    const int numbers[] = {SIGTERM, SIGINT, SIGHUP, SIGUSR1};
    struct sigaction action = {.sa_handler = take_signal};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        if (!signal_is_unwanted(numbers[i]))
            sigaction(numbers[i], &action, NULL);
}

static int list_hosts(struct join *join, struct error *error)
{
    struct hosts hosts = {.list = NULL};
    const struct batch_system *batch = batch_now();
    if (!batch || !batch->lending)
        return error_set(error, ONWARD_ERR_INPUT,
                         "join: expected to run in a job of Slurm (SLURM_JOB_ID): `onward submit "
                         "--join %s' submits one",
                         join->task->task);
    join->job = batch_job();
    int code = batch->hosts(false, &hosts, error);
    if (code != ONWARD_OK)
        return code;
    join->hosts = hosts_text(&hosts);
    hosts_clear(&hosts);
    return join->hosts ? ONWARD_OK : error_set(error, ONWARD_ERR_MEMORY, "hosts: out of memory");
}

static int join_main(int argc, char **argv)
{
    struct task_options options = {.task = NULL};
    struct join join = {.task = &options};
    struct rundir *rundir = NULL;
    struct watch watch;
    struct error error;
    options_parse(&join_argp, "onward join", argc, argv, &options);
    int code = list_hosts(&join, &error);
    if (code == ONWARD_OK)
        code = join_check(&options, &rundir, &error);
    if (code == ONWARD_OK)
        code = standing_read(rundir, &join.now, &error);
    if (code == ONWARD_OK) {
        catch_signals();
        watch_start(&watch, rundir, join.now.status.incarnation);
        code = joins_put(rundir, join.job, join.hosts, batch_now()->lending->count_gpus(), &error);
    }
    int exit_code = 0;
    if (code == ONWARD_OK) {
        exit_code = lend(&join, rundir, &watch);
        watch_end(&watch);
    }
    rundir_close(rundir);
    free(join.hosts);
    return code == ONWARD_OK ? exit_code : say_error(&error);
}

const struct verb verb_join = {"join", "lend the hosts of this job of Slurm to a running task",
                               join_main};
