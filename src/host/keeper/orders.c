/* orders.c - carries out the launcher's orders. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/background.h"
#include "base/clock.h"
#include "base/keeper_call.h"
#include "base/match.h"
#include "base/memory.h"
#include "base/process.h"
#include "base/process/child.h"
#include "base/process/descendants.h"
#include "host/clean.h"
#include "host/keeper/facts.h"
#include "host/keeper/keeper.h"
#include "host/programs/health_check.h"
#include "host/segments.h"
#include "host/session.h"
#include "store/copies/local_disk.h"
#include "store/copies/local_strays.h"

enum { NOT_EXECUTED = 127 };

/* A kill goes on in slices, between which the keeper shows that it is alive. */
static const double kill_limit_s = 3, slice_s = 0.05, facts_look_s = 0.0005;
/* The search for unused files reads the mappings of all processes, so it waits until the next
 * mpirun has started. */
static const double tidy_after_s = 1;
/* A program that knows of the task's end gets so long to exit by itself. */
static const double exit_grace_s = 4;
static const double dying_limit_s = 60, dying_s_per_gb = 0.25, dying_warning_s = 10,
                    dying_look_s = 0.01;

static json_int_t number(const json_t *order, const char *key)
{
    return json_integer_value(json_object_get(order, key));
}

struct sparing {
    const struct keeper *keeper;
    int64_t incarnation; /* of the standby mpirun, or 0 */
};

/* The daemon of a job step outlives the members, and ends with its step. */
static bool is_spared(void *context, pid_t child)
{
    const struct sparing *sparing = context;
    return child == sparing->keeper->preloader.pid ||
           leftovers_is_of_step(&sparing->keeper->task, child) ||
           (sparing->keeper->programs &&
            programs_owns(sparing->keeper->programs, child, sparing->incarnation)) ||
           (sparing->incarnation && leftovers_incarnation(child) == sparing->incarnation);
}

/* Kills the descendants but for the spared ones. With `searches` it also kills the processes of
 * incarnations below `before` that are no descendants. Returns whether none is left. */
static bool kill_all(struct keeper *keeper, int64_t spared, bool searches, int64_t before)
{
    struct sparing sparing = {keeper, spared};
    struct leftover_choice choice = keeper->task;
    double deadline_s = clock_now_s() + kill_limit_s;
    choice.before = before;
    do {
        bool are_gone = job_steps_kill(keeper, slice_s);
        are_gone &= child_kill_below(is_spared, &sparing, slice_s);
        for (int i = 0; i < KEEPER_DAEMONS; i++) { /* No caller waits for a killed daemon. */
            struct child *daemon = &keeper->daemons[i].child;
            if (!child_await(daemon, 0))
                continue;
            session_leave(&keeper->daemons[i].session);
            if (daemon->status == SIGKILL)
                *daemon = (struct child){.pid = 0};
        }
        if ((!searches || leftovers_kill(&choice, slice_s) == 0) && are_gone)
            return true;
        keeper_beat(keeper);
    } while (clock_now_s() < deadline_s);
    return false;
}

static void send_warning(void *context, const char *text)
{
    struct keeper *keeper = context;
    channel_send(&keeper->channel,
                 json_pack("{s:o}", "warning", channel_encode(text, strlen(text))));
}

/* A process needs about 0.1 s for each GB that it has pinned, and holds its GPU until then. New
 * ranks would find that GPU full. Such a process is no longer known as a part of the task, and may
 * be the child of the launcher or of a batch system. Returns false if one is still left. */
static bool await_dying(struct keeper *keeper)
{
    struct memory_use use = memory_look("", 0);
    double used_gb = use.limit_bytes > use.available_bytes
                         ? (double)(use.limit_bytes - use.available_bytes) / 1e9
                         : 0;
    double begin_s = clock_now_s(), told_s = begin_s;
    for (bool has_warned = false; process_is_any_dying(keeper->dying_since_ticks);
         sleep_s(dying_look_s)) {
        double now_s = clock_now_s();
        keeper_beat(keeper);
        if (now_s < told_s + 1)
            continue;
        channel_receive(&keeper->channel);
        if (keeper->channel.is_closed ||
            now_s > begin_s + dying_limit_s + dying_s_per_gb * used_gb) {
            keeper->dying_since_ticks =
                process_ticks_now(); /* The next sweep does not wait again. */
            return false;
        }
        channel_send(&keeper->channel, json_pack("{s:b}", "dying", true));
        if (!has_warned && now_s > begin_s + dying_warning_s)
            send_warning(keeper,
                         "a host waits for killed processes, which are still freeing their memory");
        has_warned = now_s > begin_s + dying_warning_s;
        told_s = now_s;
    }
    return true;
}

void orders_tidy(struct keeper *keeper)
{
    keeper->tidy_s = 0;
    segments_remove();
    session_remove_strays();
}

static void answer(struct keeper *keeper, const json_t *order, json_t *facts, bool is_clean)
{
    json_object_set(facts, "answer", json_object_get(order, "serial"));
    json_object_set_new(facts, "clean", json_boolean(is_clean));
    channel_send(&keeper->channel, facts);
}

static void send_accusation(void *context, const char *text)
{
    struct keeper *keeper = context;
    channel_send(&keeper->channel, json_pack("{s:s}", "unhealthy", text));
}

static void *gather_facts(void *run_directory)
{
    return facts_gather(run_directory);
}

/* All hosts probe the run directory at once, which takes a busy file server long. The heartbeats go
 * on meanwhile, and the launcher bounds the wait. */
static json_t *await_facts(struct keeper *keeper)
{
    pthread_t thread;
    void *facts = NULL;
    if (background_start(&thread, gather_facts, keeper->run_directory, NULL) != ONWARD_OK)
        return facts_gather(keeper->run_directory);
    for (; pthread_tryjoin_np(thread, &facts) != 0; sleep_s(facts_look_s))
        keeper_beat(keeper);
    return facts;
}

/* The launcher uses the host only after the sweep's answer, and has the accusation by then. */
static void check_health(struct keeper *keeper, const json_t *order)
{
    struct health_check check;
    char *command = channel_decode(json_object_get(order, "check"), NULL);
    if (!command)
        return;
    char *directory = channel_decode(json_object_get(order, "directory"), NULL);
    for (health_check_start(&check, command, NULL, directory); !health_check_is_over(&check);
         sleep_s(slice_s)) {
        keeper_beat(keeper);
        channel_receive(&keeper->channel);
        if (keeper->channel.is_closed)
            check.until_s = 0;
    }
    if (*check.failure)
        send_accusation(keeper, check.failure);
    free(directory);
    free(command);
}

static void sweep(struct keeper *keeper, const json_t *order)
{
    int64_t before = number(order, "before");
    int64_t spared = json_is_true(json_object_get(order, "standby")) ? before : 0;
    bool is_first = !keeper->has_swept;
    keeper->beat_s = 0; /* The launcher may suspect that this host has crashed. */
    keeper_beat(keeper);
    bool is_clean = kill_all(keeper, spared, is_first, before);
    bool have_died = await_dying(keeper);
    keeper->tidy_s = clock_now_s() + tidy_after_s;
    if (is_first) {
        orders_tidy(keeper);
        local_remove_strays(keeper->local_directory);
    }
    keeper->has_swept = true;
    check_health(keeper, order);
    json_t *facts = await_facts(keeper);
    /* A process cannot die while its write hangs. The file server has answered by now. */
    is_clean = is_clean || kill_all(keeper, spared, is_first, before);
    /* A launcher that has adopted this keeper knows neither its token nor its programs. */
    if (keeper->token)
        json_object_set_new(facts, "token", json_string(keeper->token));
    if (keeper->programs)
        json_object_set_new(facts, "programs",
                            json_integer(programs_count(keeper->programs).running));
    answer(keeper, order, facts, is_clean && have_died);
}

void orders_end_mpirun(struct keeper *keeper)
{
    keeper->job_steps.ended = keeper->job_steps.newest;
    kill_all(keeper, 0, false, 0);
}

void orders_abandon(struct keeper *keeper)
{
    programs_close(keeper->programs, 0);
    keeper->programs = NULL;
    keeper->preloader.pid = 0;
    orders_end_mpirun(keeper);
    /* A killed launcher's pipe may close before its lock on the session directory is released. */
    double deadline_s = clock_now_s() + kill_limit_s;
    while (process_killed_status(getppid()) && clock_now_s() < deadline_s)
        sleep_s(slice_s);
    orders_tidy(keeper);
}

static void part(struct keeper *keeper, const json_t *order)
{
    struct rundir *rundir = NULL;
    programs_close(keeper->programs, exit_grace_s);
    keeper->programs = NULL;
    keeper->preloader.pid = 0;
    bool is_clean = kill_all(keeper, 0, true, number(order, "before")) ||
                    (await_dying(keeper) && kill_all(keeper, 0, true, number(order, "before")));
    if (is_clean &&
        rundir_open(keeper->task.base, keeper->task.task, NULL, &rundir, NULL) == ONWARD_OK)
        (json_is_true(json_object_get(order, "copies")) ? clean_copies : clean_snapshots)(
            rundir, keeper->task.task, keeper->local_directory);
    rundir_close(rundir);
    orders_tidy(keeper);
    answer(keeper, order, json_object(), is_clean);
    keeper->has_parted = true;
}

static void kill_one(struct keeper *keeper, const json_t *order)
{
    struct leftover_choice choice = keeper->task;
    double deadline_s = clock_now_s() + kill_limit_s;
    int left = -1;
    choice.pid = (pid_t)number(order, "pid");
    choice.mark = NULL; /* The process may be a resident program, or a rank of a job step. */
    choice.job_steps.first = 1;
    choice.job_steps.last = INT64_MAX;
    if (choice.pid != getpid() &&
        processes_state_below(choice.pid)) /* A fork of the preloader has other variables. */
        kill(choice.pid, SIGKILL);
    while (choice.pid > 0 && (left = leftovers_kill(&choice, slice_s)) > 0 &&
           clock_now_s() < deadline_s)
        keeper_beat(keeper);
    channel_send(&keeper->channel,
                 json_pack("{s:i, s:b}", "killed", (int)choice.pid, "clean", left == 0));
}

static void signal_ranks(struct keeper *keeper, const json_t *order)
{
    leftovers_signal_ranks(&keeper->task, (int)number(order, "number"));
}

static void survey(struct keeper *keeper, const json_t *order)
{
    channel_send(&keeper->channel,
                 traffic_survey(&keeper->traffic, (pid_t)number(order, "launcher"),
                                json_is_true(json_object_get(order, "ends"))));
}

struct texts orders_merge_environment(const json_t *given)
{
    struct texts pairs = texts_decode(given), merged = {.lacks_memory = pairs.lacks_memory};
    texts_add_all(&merged, environ);
    for (uint32_t i = 0; i < pairs.count; i++) {
        char *value = pairs.at[i];
        const char *name = strsep(&value, "=");
        if (value)
            texts_set(&merged, name, "%s", value);
    }
    texts_clear(&pairs);
    return merged;
}

/* mpirun writes its command for the user's login shell, and knows only two families of them. */
static const char *find_shell(void)
{
    const char *shell = getenv("SHELL");
    return shell && ends_with(shell, "csh") ? shell : "/bin/sh";
}

static void tell_daemon_end(struct keeper *keeper, json_int_t caller, int exit_status)
{
    channel_send(&keeper->channel,
                 json_pack("{s:I, s:i}", "daemon", caller, "status", exit_status));
}

/* The shell may stay above the daemon. It gets the daemon's incarnation, by which a sweep spares
 * the standby. A job step's daemon has no incarnation, and gets none of the members' variables. */
static void start_daemon(struct keeper *keeper, const json_t *order)
{
    static const char key[] = "' ONWARD_INCARNATION=";
    char incarnation[64];
    char *command = channel_decode(json_object_get(order, "command"), NULL);
    const char *named = command ? strstr(command, key) : NULL;
    snprintf(incarnation, sizeof incarnation, "ONWARD_INCARNATION=%lld",
             named ? strtoll(named + sizeof key - 1, NULL, 10) : 0);
    char *const arguments[] = {(char *)"env", incarnation, (char *)find_shell(),
                               (char *)"-c",  command,     NULL};
    struct texts environment =
        orders_merge_environment(named ? json_object_get(order, "environment") : NULL);
    struct session session = {.path = ""}; /* Without one, Open MPI chooses a place itself. */
    if (!texts_get(&environment, SESSION_DAEMON_VARIABLE) &&
        session_renew(&session, NULL) == ONWARD_OK)
        texts_set(&environment, SESSION_DAEMON_VARIABLE, "%s", session.path);
    struct child_plan plan = {.arguments = named ? arguments : arguments + 2,
                              .environment = environment.at,
                              .input = CHILD_NULL,
                              .output = keeper->daemon_output[1],
                              .error_output = CHILD_TO_OUTPUT,
                              .own_session = true,
                              .blocks_sigterm = json_is_true(json_object_get(order, "shield")),
                              .ignores_warnings = json_is_true(json_object_get(order, "shield"))};
    struct error error = {.text = "out of memory"};
    struct child child;
    json_int_t caller = number(order, "caller");
    if (command && !environment.lacks_memory && child_launch(&child, &plan, &error) == ONWARD_OK) {
        int entry = 0;
        while (entry < KEEPER_DAEMONS - 1 && keeper->daemons[entry].child.pid > 0)
            entry++;
        keeper->daemons[entry].child = child;
        keeper->daemons[entry].caller = caller;
        session_leave(&keeper->daemons[entry].session);
        keeper->daemons[entry].session = session;
    } else {
        session_remove(&session);
        dprintf(keeper->daemon_output[1], "onward-keeper: %s\n", error.text);
        tell_daemon_end(keeper, caller, NOT_EXECUTED);
    }
    free(command);
    texts_clear(&environment);
}

void orders_reap(struct keeper *keeper)
{
    child_reap();
    if (keeper->programs)
        programs_reap(keeper->programs);
    for (int i = 0; i < KEEPER_DAEMONS; i++) {
        struct child *daemon = &keeper->daemons[i].child;
        if (!child_await(daemon, 0))
            continue;
        tell_daemon_end(keeper, keeper->daemons[i].caller, child_exit_code(daemon->status));
        session_leave(&keeper->daemons[i].session);
        *daemon = (struct child){.pid = 0};
    }
    if (child_await(&keeper->preloader, 0))
        keeper->preloader = (struct child){.pid = 0};
}

static void open_programs(struct keeper *keeper, const json_t *order)
{
    struct texts arguments = texts_decode(json_object_get(order, "arguments"));
    struct texts environment = orders_merge_environment(json_object_get(order, "environment"));
    char *directory = channel_decode(json_object_get(order, "directory"), NULL);
    const char *disk = local_disk_find(); /* for python/onward/sharded/host_room.py */
    if (disk && !texts_get(&environment, LOCAL_DISK_VARIABLE))
        texts_set(&environment, LOCAL_DISK_VARIABLE, "%s", disk);
    struct programs_settings settings = {.arguments = arguments.at,
                                         .environment = environment.at,
                                         .directory = directory,
                                         .address =
                                             json_string_value(json_object_get(order, "address")),
                                         .context = keeper,
                                         .output = keeper_send_output,
                                         .warn = send_warning,
                                         .accuse = send_accusation};
    struct error error = {.text = "the programs cannot be started: out of memory"};
    if (texts_are_whole(&arguments) && !environment.lacks_memory && settings.address &&
        programs_open(&settings, &keeper->programs, &error) == ONWARD_OK)
        setenv(KEEPER_VARIABLE, settings.address, 1); /* for the relays below the daemons */
    else
        send_warning(keeper, error.text);
    texts_clear(&arguments);
    texts_clear(&environment);
    free(directory);
}

static void run_programs(struct keeper *keeper, const json_t *order)
{
    uint32_t count = (uint32_t)number(order, "count");
    if (!keeper->programs && count > 0)
        open_programs(keeper, order);
    if (keeper->programs)
        programs_want(keeper->programs, count, (int32_t)number(order, "culprit"));
    if (count > 0 || !json_is_true(json_object_get(order, "for_good")))
        return;
    programs_close(keeper->programs, 0);
    keeper->programs = NULL;
    unsetenv(KEEPER_VARIABLE);
}

/* A host without a preloader only starts its ranks more slowly. */
static void run_preloader(struct keeper *keeper, const json_t *order)
{
    struct texts arguments = texts_decode(json_object_get(order, "arguments"));
    char *directory = channel_decode(json_object_get(order, "directory"), NULL);
    struct child_plan plan = {.arguments = arguments.at,
                              .directory = directory,
                              .input = CHILD_NULL,
                              .output = CHILD_NULL,
                              .error_output = CHILD_NULL};
    if ((!keeper->preloader.pid || child_await(&keeper->preloader, 0)) &&
        texts_are_whole(&arguments))
        child_launch(&keeper->preloader, &plan, NULL);
    texts_clear(&arguments);
    free(directory);
}

static void tell_activity(struct keeper *keeper, const json_t *order)
{
    (void)order;
    channel_send(&keeper->channel,
                 json_pack("{s:i}", "activity", (int)activity_look(&keeper->activity, getpid())));
}

static void take_board(struct keeper *keeper, const json_t *order)
{
    calls_take_board(&keeper->calls, order);
}

static void take_reply(struct keeper *keeper, const json_t *order)
{
    calls_take_reply(&keeper->calls, order);
}

/* The first order brings the user's environment, which all children of the keeper inherit. */
static void take_variables(struct keeper *keeper, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        char *name = channel_decode(json_array_get(list, i), NULL);
        char *value = name ? strchr(name, '=') : NULL;
        if (value)
            *value++ = '\0';
        if (!value || setenv(name, value, strcmp(name, CHANNEL_VARIABLE) != 0) != 0)
            send_warning(keeper, "a variable of the environment could not be set on a host");
        free(name);
    }
}

void orders_obey(struct keeper *keeper, const json_t *order)
{
    static const struct {
        const char *name;
        void (*run)(struct keeper *keeper, const json_t *order);
    } orders[] = {{"sweep", sweep},
                  {"part", part},
                  {"kill", kill_one},
                  {"charter", orphan_take_charter},
                  {"signal", signal_ranks},
                  {"daemon", start_daemon},
                  {"programs", run_programs},
                  {"stacks", stacks_send},
                  {"survey", survey},
                  {"preloader", run_preloader},
                  {"activity", tell_activity},
                  {"work", work_look},
                  {"memory", memory_kills_tell},
                  {"job_step", job_steps_obey},
                  {"flush", flushing_obey},
                  {"board", take_board},
                  {"reply", take_reply}};
    const char *name = json_string_value(json_object_get(order, "order"));
    take_variables(keeper, json_object_get(order, "variables"));
    for (size_t i = 0; name && i < sizeof orders / sizeof *orders; i++)
        if (!strcmp(name, orders[i].name))
            orders[i].run(keeper, order);
}
