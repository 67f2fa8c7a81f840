/* verb_drill.c - onward drill: causes random faults in a running task, and reports their costs.
 *
 * The gaps between faults are exponentially distributed, as with independent failures. A fault's
 * cost comes from the epoch event that answers it (drill_costs.h). Before it exits, the drill
 * brings back all hosts that it took down. */
#include <inttypes.h>
#include <math.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/inject.h"
#include "base/say.h"
#include "cli/base/json_output.h"
#include "cli/doctor/rehearsal.h"
#include "cli/drill/draw.h"
#include "cli/drill/drill_costs.h"
#include "cli/drill/drill_options.h"
#include "cli/drill/drill_story.h"
#include "cli/drill/loop_drill.h"
#include "cli/drill/recipe_drill.h"
#include "cli/drill/restore_drill.h"
#include "cli/drill/script_drill.h"
#include "cli/start/start.h"
#include "cli/verbs/standing.h"
#include "cli/verbs/verb.h"
#include "cli/view/progress.h"
#include "launch/follow/watch.h"
#include "launch/hosts/host_names.h"
#include "launch/programs/library_use.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"

static const double look_s = 0.05;
/* A hang shows only after --hang, and wrong numbers at the next audit. */
static const double unnoticed_s = 900;

struct drill_run {
    const struct drill_input *input;
    struct strike strike;
    struct rundir *rundir;
    struct standing standing;
    struct watch watch;
    struct drill drill;
    struct draw draw;
    struct draw_fault next;
    double begin_s, next_s, last_s;
    int64_t draws, faults, skipped, by_kind[DRILL_KINDS];
    struct drill_costs costs;
    struct drill_cost cost; /* the last cost that was printed */
    struct drill_story story;
    char note[PATH_MAX]; /* the newest file for the launcher */
    bool waits;          /* the wait for the last costs has been announced */
};

static volatile sig_atomic_t interrupted;

static void on_signal(int number)
{
    interrupted = number;
}

/* Prints a progress line. With --json the line goes to standard error. */
__attribute__((format(printf, 2, 3))) static void tell(const struct drill_run *run,
                                                       const char *format, ...)
{
    va_list arguments;
    FILE *stream = run->input->task.json ? stderr : stdout;
    va_start(arguments, format);
    vfprintf(stream, format, arguments);
    va_end(arguments);
    fputc('\n', stream);
    fflush(stream);
}

/* Lets the launcher write the fault to the event log, ahead of the losses that it explains. A
 * launcher that is late, or its successor, finds the note after the fault. The drill does not wait
 * for it again until then. */
static void log_fault(struct drill_run *run, const char *text)
{
    static const double launcher_s = 1;
    char folder[PATH_MAX], name[64];
    bool is_heard = access(run->note, F_OK) != 0;
    snprintf(name, sizeof name, "%.6f-%d" RUNDIR_NOTE_SUFFIX, clock_since_1970_s(), getpid());
    bool is_left =
        run->standing.owned &&
        file_join(folder, sizeof folder, rundir_path(run->rundir), "evidence", NULL) == ONWARD_OK &&
        file_join(run->note, sizeof run->note, folder, name, NULL) == ONWARD_OK &&
        file_make_directories(folder, NULL) == ONWARD_OK &&
        run_file_save(folder, name, json_pack("{s:s+}", "text", "drill: ", text), NULL) ==
            ONWARD_OK;
    for (double until_s = clock_now_s() + launcher_s;
         is_left && is_heard && access(run->note, F_OK) == 0 && clock_now_s() < until_s;)
        sleep_s(look_s);
}

static void take_event(void *context, const json_t *event)
{
    struct drill_run *run = context;
    char text[DRILL_STORY_BYTES];
    if (!drill_costs_event(&run->costs, event, &run->cost))
        return;
    drill_story_cost(&run->story, &run->cost);
    drill_story_cost_text(&run->cost, text, sizeof text);
    tell(run, "    %s", text);
}

static void draw(struct drill_run *run, double now_s)
{
    run->next = draw_next(&run->draw);
    run->next_s = now_s + run->next.gap * run->input->mtbf_s;
}

/* Reads new events, the status and the members. An unreadable file is tried again next time. */
static void look(struct drill_run *run)
{
    struct run_members members;
    struct standing standing;
    watch_look(&run->watch, take_event, run);
    if (standing_read(run->rundir, &standing, NULL) == ONWARD_OK)
        run->standing = standing;
    if (rundir_read_members(run->rundir, &members, NULL) == ONWARD_OK &&
        members.incarnation == run->standing.status.incarnation)
        drill_take_members(&run->drill, &members);
    run_members_clear(&members);
    run->strike.names = run->drill.members.host_names;
}

static void hit_host(struct drill_run *run, const char *host)
{
    for (uint32_t i = 0; i < run->drill.members.count; i++)
        if (!strcmp(run->drill.members.list[i].host, host))
            drill_note_hit(&run->drill, run->drill.members.list[i].member);
}

/* A failed command may still have taken the host down, so that host is brought back at once. */
static int strike_by_host_command(struct drill_run *run, const char *host, bool cut, double now_s,
                                  struct error *error)
{
    if (run->drill.down_count == DRILL_MAX_DOWN)
        return error_set(error, ONWARD_ERR_LIMIT, "%d hosts are down", DRILL_MAX_DOWN);
    double until_back_s = run->next.until_back * run->input->mtbf_s;
    const char *name = host_names_listed(run->strike.names, host);
    struct drill_down *down =
        drill_expect_back(&run->drill, host, name, cut ? "heal" : "boot", now_s + until_back_s);
    int code = strike_by_command(&run->strike, cut ? "cut" : "kill", name, error);
    if (code != ONWARD_OK)
        down->due_s = now_s;
    return code;
}

static int strike_whole_host(struct drill_run *run, const char *host, bool cut, double now_s,
                             struct error *error)
{
    const struct strike *strike = &run->strike;
    int code = strike->host_command ? strike_by_host_command(run, host, cut, now_s, error)
                                    : strike_host(strike, &run->drill.members, host, error);
    if (!cut) /* members may survive a short cut of the network */
        hit_host(run, host);
    return code;
}

static int strike(struct drill_run *run, enum drill_kind kind, const struct run_member *member,
                  double now_s, struct error *error)
{
    if (kind == DRILL_HOST || kind == DRILL_CUT)
        return strike_whole_host(run, member->host, kind == DRILL_CUT, now_s, error);
    int number = kind >= DRILL_ERROR  ? INJECT_SIGNAL(INJECT_ERROR + (kind - DRILL_ERROR))
                 : kind == DRILL_STOP ? SIGSTOP
                                      : SIGKILL;
    int code = strike_member(&run->strike, member, number, error);
    drill_note_hit(&run->drill, member->member);
    return code;
}

static void skip(struct drill_run *run, const char *why)
{
    run->skipped++;
    tell(run, "no fault: %s", why);
}

static const struct run_member *choose_host(struct drill_run *run, struct error *error)
{
    struct drill *drill = &run->drill;
    int64_t pid;
    if (rundir_read_owner(run->rundir, drill->owner_host, &pid, error) != ONWARD_OK)
        return NULL;
    const struct run_member *member = drill_choose_host(drill, run->next.victim);
    if (!member)
        error_set(error, ONWARD_ERR_NOT_FOUND,
                  "all hosts that are left are needed (by --min, the launcher or the drill)");
    return member;
}

static const struct run_member *choose_member(struct drill_run *run, enum drill_kind kind,
                                              struct error *error)
{
    const struct run_member *member =
        (kind >= DRILL_ERROR ? drill_choose_program : drill_choose_member)(&run->drill,
                                                                           run->next.victim);
    if (!member)
        error_set(error, ONWARD_ERR_NOT_FOUND, "all who are left are needed (--min)%s",
                  kind >= DRILL_ERROR ? ", or have no Python program" : "");
    return member;
}

static void cause(struct drill_run *run, enum drill_kind kind, const struct run_member *victim,
                  double now_s)
{
    bool whole = kind == DRILL_HOST || kind == DRILL_CUT;
    char text[256];
    struct error error;
    struct run_member member = *victim;
    drill_describe(kind, &member, text, sizeof text);
    log_fault(run, text);
    if (strike(run, kind, &member, now_s, &error) != ONWARD_OK) {
        skip(run, error.text);
        return;
    }
    run->faults++;
    run->by_kind[kind]++;
    run->last_s = clock_now_s();
    drill_costs_add(&run->costs, run->faults, run->drill.members.incarnation,
                    whole ? 0 : member.member, member.host);
    drill_story_fault(&run->story, now_s - run->begin_s, kind, text);
    tell(run, "%3lld  %.1f s: %s", (long long)run->faults, now_s - run->begin_s, text);
}

static void fault(struct drill_run *run, double now_s)
{
    uint32_t drawn = draw_index(run->next.kind, run->input->kind_count);
    enum drill_kind kind = run->input->kinds[drawn];
    bool lasts = run->input->lasts[drawn], whole = kind == DRILL_HOST || kind == DRILL_CUT;
    struct error error;
    const struct run_member *victim =
        whole || lasts ? choose_host(run, &error) : choose_member(run, kind, &error);
    run->draws++;
    if (!victim)
        skip(run, error.text);
    else if (!lasts)
        cause(run, kind, victim, now_s);
    else if (!drill_make_sick(&run->drill, kind, victim->host))
        skip(run, "another host is still sick, or this one has no worker with a Python program");
}

/* Brings back each host whose downtime is over. */
static void bring_back(struct drill_run *run)
{
    struct drill_down *down;
    double now_s = clock_now_s();
    while ((down = drill_due(&run->drill, now_s)) != NULL) {
        struct error error;
        char text[RUNDIR_HOST_BYTES + 32];
        snprintf(text, sizeof text, "%s host %s", down->remedy, down->host);
        log_fault(run, text);
        tell(run, "     %.1f s: %s", clock_now_s() - run->begin_s, text);
        if (strike_by_command(&run->strike, down->remedy, down->name, &error) == ONWARD_OK) {
            drill_is_back(&run->drill, down);
            continue;
        }
        drill_is_not_back(down, clock_now_s());
        tell(run, "     %s", error.text);
    }
}

/* No host stays down because the drill ended. */
static void bring_all_back(struct drill_run *run)
{
    drill_hurry(&run->drill, clock_now_s());
    for (bring_back(run); drill_has_tries(&run->drill); bring_back(run))
        sleep_s(look_s);
}

static bool has_enough(const struct drill_run *run, double now_s)
{
    const struct drill_input *input = run->input;
    return (input->count > 0 && run->draws >= input->count) ||
           (input->for_s > 0 && now_s > run->begin_s + input->for_s);
}

/* Returns true once the cost of every fault is known, or the wait for the costs has timed out. */
static bool is_answered(struct drill_run *run, double now_s)
{
    double limit_s = drill_answer_limit_s(run->standing.status.detect_s);
    if (run->by_kind[DRILL_HANG] + run->by_kind[DRILL_WRONG] > 0)
        limit_s += unnoticed_s;
    if (run->costs.open_count == 0 && !drill_has_sick_host(&run->drill))
        return true;
    if (!run->waits)
        tell(run, "    waiting %g s at most for what %s cost", limit_s,
             run->costs.open_count == 1 ? "the last one" : "the last ones");
    run->waits = true;
    return now_s > run->last_s + limit_s;
}

static bool is_over(struct drill_run *run, double now_s)
{
    if (!run->standing.owned || interrupted)
        return true;
    return has_enough(run, now_s) && is_answered(run, now_s);
}

static void drill_task(struct drill_run *run)
{
    run->begin_s = clock_now_s();
    tell(run, "seed %" PRIu64 ", a fault about every %g s", run->input->seed, run->input->mtbf_s);
    draw(run, run->begin_s);
    for (;;) {
        look(run);
        double now_s = clock_now_s();
        if (is_over(run, now_s))
            break;
        if (!has_enough(run, now_s) && now_s >= run->next_s &&
            !strcmp(run->standing.state, "running")) {
            fault(run, now_s);
            draw(run, now_s);
        }
        for (const struct run_member *sick; (sick = drill_next_sick(&run->drill));)
            cause(run, run->drill.sick.kind, sick, now_s);
        bring_back(run);
        sleep_s(look_s);
    }
    bring_all_back(run);
    look(run);
}

/* Names the hosts that are still down, and returns whether there are any. */
static bool tell_hosts_down(const struct drill_run *run)
{
    const char *command = run->input->strike.host_command;
    for (uint32_t i = 0; i < run->drill.down_count; i++) {
        const struct drill_down *down = &run->drill.down[i];
        say("drill: host %s could not be brought back: `%s %s %s' failed %d times", down->host,
            command, down->remedy, down->name, DRILL_TRIES);
    }
    return run->drill.down_count > 0;
}

static json_t *name_hosts_down(const struct drill_run *run)
{
    json_t *names = json_array();
    for (uint32_t i = 0; i < run->drill.down_count; i++)
        json_array_append_new(names, json_string(run->drill.down[i].host));
    return names;
}

static json_t *summary_json(const struct drill_run *run)
{
    const struct drill_costs *costs = &run->costs;
    json_t *kinds = json_object();
    for (int kind = 0; kind < DRILL_KINDS; kind++)
        json_object_set_new(kinds, drill_kind_name((enum drill_kind)kind),
                            json_integer(run->by_kind[kind]));
    return json_pack(
        "{s:s, s:s, s:I, s:f, s:I, s:o, s:I, s:I, s:I, s:f, s:f, s:I, s:I, s:o, s:o}", "task",
        run->input->task.task, "state", run->standing.state, "seed", (json_int_t)run->input->seed,
        "seconds", clock_now_s() - run->begin_s, "faults", (json_int_t)run->faults, "kinds", kinds,
        "skipped", (json_int_t)run->skipped, "unanswered",
        (json_int_t)drill_costs_unanswered(costs), "epochs", (json_int_t)costs->epochs, "stall_s",
        costs->stall_s, "longest_stall_s", costs->longest_stall_s, "steps_lost",
        (json_int_t)costs->steps_lost, "relaunches", (json_int_t)costs->relaunches, "hosts_down",
        name_hosts_down(run), "story", drill_story_json(&run->story));
}

static int print_summary(const struct drill_run *run)
{
    const struct drill_costs *costs = &run->costs;
    char total[32], longest[32], duration[32], unanswered[DRILL_STORY_BYTES];
    if (run->input->task.json)
        return print_json(summary_json(run));
    drill_story_unanswered_text(costs, unanswered, sizeof unanswered);
    if (*unanswered)
        printf("    %s\n", unanswered);
    progress_duration(clock_now_s() - run->begin_s, duration, sizeof duration);
    progress_duration(costs->stall_s, total, sizeof total);
    progress_duration(costs->longest_stall_s, longest, sizeof longest);
    char lost[48] = "";
    if (costs->steps_lost >= 0)
        snprintf(lost, sizeof lost, "%s%lld steps lost, ", costs->is_least ? "at least " : "",
                 (long long)costs->steps_lost);
    printf("task %s %s after %s and %lld fault%s (seed %" PRIu64 "): %s%s of stall, "
           "at most %s at once, %lld relaunch%s\n",
           run->input->task.task, run->standing.state, duration, (long long)run->faults,
           run->faults == 1 ? "" : "s", run->input->seed, lost, total, longest,
           (long long)costs->relaunches, costs->relaunches == 1 ? "" : "es");
    return finish_output(0);
}

static int summarize(const struct drill_run *run)
{
    bool is_well = run->standing.owned || run->standing.complete;
    int exit_code = print_summary(run);
    return tell_hosts_down(run) || !is_well ? 1 : exit_code;
}

/* Asks for confirmation, but only at a terminal. */
static bool is_meant(const struct drill_input *input)
{
    char answer[16] = "";
    if (input->yes || !isatty(STDIN_FILENO))
        return true;
    fprintf(stderr,
            "onward: drill: faults will happen to task %s, one about every %g s; go on? [y/N] ",
            input->task.task, input->mtbf_s);
    return fgets(answer, sizeof answer, stdin) && (answer[0] == 'y' || answer[0] == 'Y');
}

static int prepare(struct drill_run *run, struct error *error)
{
    struct task_record record;
    const struct drill_input *input = run->input;
    int code = standing_look(&input->task, &run->rundir, &run->standing, error);
    if (code == ONWARD_OK && !run->standing.owned)
        code = error_set(error, ONWARD_ERR_ORDER, "task %s is %s", input->task.task,
                         run->standing.complete ? "complete" : "not running");
    if (code == ONWARD_OK)
        code = rundir_check_trust(run->rundir, error);
    if (code == ONWARD_OK)
        code = rundir_read_task(run->rundir, &record, error);
    if (code != ONWARD_OK)
        return code;
    /* A restart gives a task with fixed ranks all of them back. */
    run->drill.min_workers =
        record.min_workers > 0 && !task_record_has_fixed_ranks(&record) ? record.min_workers : 1;
    task_record_clear(&record);
    struct run_members members;
    code = rundir_read_members(run->rundir, &members, error);
    run_members_clear(&members);
    /* a starting task has no members.json */
    return code == ONWARD_ERR_NOT_FOUND ? ONWARD_OK : code;
}

/* Catches the signals that would kill the drill while hosts are down, including SIGPIPE. An ignored
 * signal, as under nohup, stays ignored. */
static void catch_signals(void)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP, SIGPIPE};
    struct sigaction action = {.sa_handler = on_signal}, before;
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        if (sigaction(numbers[i], NULL, &before) == 0 && before.sa_handler != SIG_IGN)
            sigaction(numbers[i], &action, NULL);
}

static int run_drill(struct drill_run *run)
{
    struct error error;
    if (prepare(run, &error) != ONWARD_OK)
        return say_error(&error);
    if (!is_meant(run->input))
        return 1;
    catch_signals();
    gethostname(run->drill.own_host, sizeof run->drill.own_host - 1);
    draw_start(&run->draw, run->input->seed);
    watch_start(&run->watch, run->rundir, run->standing.status.incarnation);
    drill_task(run);
    watch_end(&run->watch);
    return summarize(run);
}

static int drill_main(int argc, char **argv)
{
    struct drill_input input;
    drill_options_parse(argc, argv, &input);
    if (input.restored) /* onward mpirun leaves a program of MPICH to a job step. */
        return restore_drill_run(library_find_mpich_block(input.restored) ? "mpirun" : NULL,
                                 input.restored, input.task.directory, input.steps);
    if (input.script && !strcmp(input.script[0], "run"))
        return loop_drill_run(input.script + 1, input.task.directory, input.steps);
    if (input.script && library_find_block(input.script + 1))
        return restore_drill_run(input.script[0], input.script + 1, input.task.directory,
                                 input.steps);
    int status;
    if (input.script && recipe_drill_run(input.script, input.task.directory, &status))
        return status;
    if (input.script)
        return script_drill_run(input.script, input.task.directory, input.steps);
    if (input.rehearsed)
        return rehearsal_run("drill", (const char *[REHEARSAL_MAX_ARGUMENTS]){input.rehearsed});
    struct drill_run *run = calloc(1, sizeof *run);
    if (!run) {
        say("drill: out of memory");
        return 1;
    }
    run->input = &input;
    run->strike = input.strike;
    int exit_code = run_drill(run);
    drill_clear(&run->drill);
    drill_story_clear(&run->story);
    rundir_close(run->rundir);
    free(run);
    return exit_code;
}

const struct verb verb_drill = {"drill", "rehearse failures, with a command or on a running task",
                                drill_main};
