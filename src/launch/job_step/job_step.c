/* job_step.c - see job_step.h. */
#include "launch/job_step/job_step.h"

#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/descriptors.h"
#include "base/job_step.h"
#include "base/message.h"
#include "launch/follow/event.h"
#include "launch/job_step/line_options.h"
#include "launch/job_step/step_environment.h"
#include "launch/job_step/step_repeat.h"
#include "launch/job_step/step_start.h"
#include "launch/programs/first_programs.h"
#include "launch/slurm/end_time.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"
#include "store/rundir/script_record.h"

#define SERVED_FILE JOB_STEP_FOLDER "/served.%lld.json"

/* The ranks of a first start end their first step together, if all of them train. */
static const double first_roll_s = 60;
/* A failed step may have lost a node, or a member may know more. That news is to come first. */
static const double others_first_s = 1;
static const double longest_search_pause_s = 30, nothing_found_s = 600;
static const double early_s = 30, early_pause_s = 1;
/* mpirun can hang as it starts, and a finished step must not wait for --start-limit. */
static const double members_after_end_s = 20;

static const char *run_of(const struct job_step *step)
{
    return rundir_path(step->task->settings->rundir);
}

static void warn_of_unsaved(struct job_step *step, const char *text)
{
    struct error error;
    task_warn(step->task, text);
    if (script_record_add_unsaved(run_of(step), text, &error) != ONWARD_OK)
        task_warn(step->task, error.text);
}

static bool lacks_state(const struct job_step *step)
{
    return step->record.layout.rank_count == 0 && !step_recipe_is_used(step);
}

/* A full disk must not end the step. The next start saves the record again. */
static void save_record(struct job_step *step)
{
    struct error error;
    if (step_record_save(&step->record, run_of(step), step->task->places, &error) != ONWARD_OK)
        task_warn(step->task, error.text);
}

static int describe_to_agent(const struct job_step *step, struct error *error)
{
    char text[64];
    const struct job_step_settings *settings = step->settings;
    const struct command_settings *command = &step->task->settings->allotment->command;
    struct texts environment = step_environment_get();
    const struct texts line = {.at = (char **)settings->line, .count = settings->line_count};
    bool is_counted =
        line_options_find(settings->launcher, &line, &environment, OPTION_TASK_COUNT) ||
        line_options_find(settings->launcher, &line, &environment, OPTION_NODE_TASKS);
    texts_clear(&environment);
    snprintf(text, sizeof text, "%s,%s", is_counted ? LINK_COUNTS_TASKS : "",
             command->dialect && command->dialect->is_of_wheel ? LINK_ONLY_TCP : "");
    return setenv(LINK_BESIDE_STEP, text, 1) == 0
               ? ONWARD_OK
               : error_set(error, ONWARD_ERR_MEMORY, "no memory for the keepers' variables");
}

/* The record tells a later start that the task has no state. */
static int hold_line(struct job_step *step, struct error *error)
{
    char folder[PATH_MAX];
    step->is_held = true;
    int code = file_join(folder, sizeof folder, run_of(step), JOB_STEP_FOLDER, error);
    if (code == ONWARD_OK)
        code = file_make_directories(folder, error);
    return code == ONWARD_OK
               ? step_record_save(&step->record, run_of(step), step->task->places, error)
               : code;
}

int job_step_open(struct job_step *step, struct error *error)
{
    const struct job_step_settings *settings = step->settings = step->task->settings->job_step;
    struct step_record *record = &step->record;
    unsetenv(LINK_BESIDE_STEP); /* An enclosing task may have set it. */
    int code = step_repeat_open(step, error);
    if (code != ONWARD_OK || !settings)
        return code;
    code = describe_to_agent(step, error);
    if (code == ONWARD_OK)
        code = step_record_load(record, run_of(step), step->task->places, error);
    if (code != ONWARD_OK || (settings->is_resumed && record->line.count > 0))
        return code == ONWARD_OK ? step_recipe_open(step, error) : code;
    step_record_clear(record);
    for (uint32_t i = 0; i < settings->line_count; i++)
        texts_add(&record->line, "%s", settings->line[i]);
    if (record->line.count == 0 || record->line.lacks_memory)
        return error_set(error, ONWARD_ERR_INPUT, "the task's record: expected a command");
    code = step_recipe_open(step, error);
    return code == ONWARD_OK && settings->may_run_plainly ? hold_line(step, error) : code;
}

void job_step_close(struct job_step *step)
{
    step_recipe_close(step);
    step_record_clear(&step->record);
}

/* ---- a start of mpirun ---- */

/* A step whose tasks were not all found may be on any host that was usable at its start. */
static bool has_lost_node(const struct job_step *step, const bool *is_usable)
{
    const struct layout *layout = &step->record.layout;
    bool is_known = step->start.search.is_complete;
    for (uint32_t i = 0; i < (is_known ? layout->node_count : step->task->places->count); i++) {
        uint32_t host = is_known ? layout->nodes[i] : i;
        if (step->is_usable[host] && !is_usable[host])
            return true;
    }
    return false;
}

static bool export_number(const char *name, int64_t number)
{
    char text[32];
    snprintf(text, sizeof text, "%lld", (long long)number);
    return setenv(name, text, 1) == 0;
}

/* The address is new in each start of mpirun, and nobody can guess it. */
static int export_members(struct job_step *step, bool has_step, struct error *error)
{
    unsigned long long token;
    if (getrandom(&token, sizeof token, 0) != (ssize_t)sizeof token)
        token = (unsigned long long)clock_ns();
    snprintf(step->address, sizeof step->address, "onward-rank/%016llx", token);
    int64_t number = step->is_held ? step->task->incarnation : step->record.number;
    bool is_set = setenv(JOB_STEP_ADDRESS_VARIABLE, step->address, 1) == 0 &&
                  export_number(JOB_STEP_NUMBER_VARIABLE, has_step ? number : 0) &&
                  export_number("ONWARD_FIXED_RANKS", step->seat_count) &&
                  export_number("ONWARD_MIN_WORKERS", step->seat_count) &&
                  export_number("ONWARD_MAX_WORKERS", step->seat_count);
    return is_set ? ONWARD_OK : error_set(error, ONWARD_ERR_MEMORY, "no memory for the members");
}

/* mpirun places its ranks by the lines of this file. The first line is the controller's. */
static int write_seats(struct job_step *step, struct error *error)
{
    struct file_stream stream;
    const struct place *places = step->task->places->list;
    int code = file_join(step->seats_path, sizeof step->seats_path, run_of(step),
                         JOB_STEP_FOLDER "/seats", error);
    if (code == ONWARD_OK)
        code = file_stream_open(&stream, step->seats_path, error);
    if (code != ONWARD_OK)
        return code;
    fprintf(stream.file, "%s\n", places[step->seats[0]].host.name);
    for (uint32_t member = 0; member < step->seat_count; member++)
        fprintf(stream.file, "%s\n", places[step->seats[member]].host.name);
    return file_stream_finish(code, &stream, error);
}

static int export_served(const char *text, struct error *error)
{
    return setenv(JOB_STEP_SERVED_VARIABLE, text, 1) == 0
               ? ONWARD_OK
               : error_set(error, ONWARD_ERR_MEMORY, "no memory for the members");
}

/* The name is new in each start, so that no host's cache shows an earlier list. */
static int write_served(const struct job_step *step, const uint32_t *members, struct error *error)
{
    char name[64], path[PATH_MAX];
    snprintf(name, sizeof name, SERVED_FILE, (long long)step->task->incarnation - 1);
    if (file_join(path, sizeof path, run_of(step), name, NULL) == ONWARD_OK)
        unlink(path);
    if (step->seat_count == step->rank_count)
        return export_served(JOB_STEP_ONE_EACH, error);
    json_t *list = json_array();
    for (uint32_t rank = 0; rank < step->rank_count; rank++)
        json_array_append_new(list, json_integer(members[rank]));
    snprintf(name, sizeof name, SERVED_FILE, (long long)step->task->incarnation);
    int code = run_file_save(run_of(step), name, list, error);
    if (code == ONWARD_OK)
        code = file_join(path, sizeof path, run_of(step), name, error);
    return code == ONWARD_OK ? export_served(path, error) : code;
}

/* The hosts of a job have the same hard limit of descriptors as its launcher. */
static uint32_t most_ranks_of_member(void)
{
    rlim_t ranks = descriptors_most() / JOB_STEP_RANK_DESCRIPTORS;
    return ranks < 1                           ? 1
           : ranks < JOB_STEP_MAX_MEMBER_RANKS ? (uint32_t)ranks
                                               : JOB_STEP_MAX_MEMBER_RANKS;
}

static bool is_spare(const struct job_step *step, uint32_t host)
{
    const struct layout *layout = &step->record.layout;
    for (uint32_t i = 0; i < layout->node_count; i++)
        if (layout->nodes[i] == host)
            return false;
    return step->task->places->list[host].share == 0;
}

/* The layout may be that of an earlier allocation. Where the launcher chooses the nodes, no host is
 * a spare until the step has been found. */
static void mark_spares(const struct job_step *step)
{
    const struct step_start *start = &step->start;
    bool are_nodes_known = start->launcher.pid <= 0 || step->nodes.is_directed ||
                           start->search.is_complete || start->roll.is_complete;
    for (uint32_t host = 0; host < step->task->places->count; host++)
        task_tell(step->task,
                  (struct supervisor_event){.type = SUPERVISOR_HOST_SPARE,
                                            .host = host,
                                            .flag = are_nodes_known && is_spare(step, host)});
}

static int seat_members(struct job_step *step, bool has_step, struct allotment *allotment,
                        struct error *error)
{
    struct places *places = step->task->places;
    uint32_t members[JOB_STEP_MAX_RANKS];
    step->rank_count = layout_place_ranks(&step->record.layout, step->is_usable, places->count,
                                          !has_step, step->hosts);
    step->seat_count = layout_seat_members(step->hosts, step->rank_count, most_ranks_of_member(),
                                           members, step->seats);
    for (uint32_t host = 0; host < places->count; host++)
        places->list[host].share = 0;
    for (uint32_t member = 0; member < step->seat_count; member++)
        places->list[step->seats[member]].share++;
    mark_spares(step);
    allotment->member_count = step->seat_count;
    allotment->command.seats_file = places->is_alone ? NULL : step->seats_path;
    int code = rundir_update_task(step->task->settings->rundir, step->rank_count, -1, error);
    if (code == ONWARD_OK)
        code = write_served(step, members, error);
    if (code == ONWARD_OK)
        code = export_members(step, has_step, error);
    return code == ONWARD_OK && !places->is_alone ? write_seats(step, error) : code;
}

static void answer_ranks(struct job_step *step)
{
    struct step_start *start = &step->start;
    for (uint32_t rank = 0; rank < start->roll.rank_count; rank++) {
        if (start->calls[rank].number)
            keepers_reply(&step->task->keepers, start->calls[rank],
                          start->is_declined ? NULL : json_string(step->address));
        start->calls[rank].number = 0;
    }
    start->is_answered = !start->is_declined;
}

static int begin_line(struct job_step *step, struct error *error)
{
    int code = step_start_begin(step, error);
    return code == ONWARD_OK ? step_repeat_note_begun(step, true, error) : code;
}

/* A script of onward torchrun notes by itself when it begins. */
static int allow_ranks(const struct job_step *step, struct error *error)
{
    int code = step_repeat_allow(step, error);
    return code == ONWARD_OK && !step->task->settings->residents.preloader
               ? step_repeat_note_begun(step, true, error)
               : code;
}

int job_step_launch(struct job_step *step, struct allotment *allotment, struct error *error)
{
    const struct places *places = step->task->places;
    bool is_usable[HOSTS_MAX] = {false}, has_step = true;
    if (!step->settings)
        return allow_ranks(step, error);
    for (uint32_t host = 0; host < places->count; host++)
        is_usable[host] = places->list[host].share > 0;
    bool has_loss = memcmp(is_usable, step->is_usable, sizeof is_usable) != 0;
    bool goes_on = step->start.launcher.pid > 0 && !has_lost_node(step, is_usable) &&
                   (step->wish == JOB_STEP_RESEAT || has_loss || step_recipe_is_used(step) ||
                    step->recipe.run.is_declined || lacks_state(step));
    memcpy(step->is_usable, is_usable, sizeof is_usable);
    step->wish = JOB_STEP_NO_WISH;
    int code = !goes_on && step->recipe.run.is_declined ? step_recipe_begin_declined(step, error)
                                                        : ONWARD_OK;
    if (code == ONWARD_OK && !goes_on)
        code = step_repeat_allow(step, error);
    if (code != ONWARD_OK)
        return code;
    if (!goes_on && step->start_count > 0 && lacks_state(step))
        task_warn_message(step->task,
                          MESSAGE(STEP_BEGINS_ANEW, "%lld", (long long)step->start_count));
    if (!goes_on && (has_step = step_nodes_choose(step)) && !step->is_held)
        code = begin_line(step, error);
    step->start.is_due = has_step && step->is_held;
    if (!has_step && step->task->settings->job.requeues)
        step->task->shedding = SHED_NOTHING;
    if (!has_step)
        step_start_end(step, false);
    if (code == ONWARD_OK)
        code = seat_members(step, has_step, allotment, error);
    if (code == ONWARD_OK && goes_on && step->start.roll.is_complete)
        answer_ranks(step);
    return code;
}

/* ---- news of the step ---- */

static void end_incarnation(struct job_step *step, enum job_step_wish wish, const char *reason)
{
    if (step->task->supervisor.run.outcome != OUTCOME_NONE)
        return;
    step->wish = wish;
    task_cut_off(step->task, OUTCOME_CUT_OFF, reason);
}

static void decline(struct job_step *step, const char *reason)
{
    char text[VIEWER_LINE_BYTES];
    snprintf(text, sizeof text, "onward saves nothing of this job step: %.400s", reason);
    if (!step->start.is_declined)
        warn_of_unsaved(step, text);
    step->start.is_declined = true;
    answer_ranks(step);
}

static void note_nodes(struct job_step *step)
{
    if (step->record.line_nodes.count == 0 && step->start.search.is_complete)
        step_record_note_line_nodes(&step->record, step->task->places);
    mark_spares(step);
    save_record(step);
}

void job_step_take_tasks(struct job_step *step, uint32_t host, const json_t *message)
{
    struct step_start *start = &step->start;
    struct layout *layout = &step->record.layout;
    bool has_tasks[HOSTS_MAX];
    uint32_t found = 0, count = (uint32_t)event_number(message, "of");
    if (!step->settings || event_number(message, "job_step") != step->record.number ||
        start->search.is_complete || count == 0)
        return;
    start->search.counts[host] = (uint32_t)event_number(message, "tasks");
    for (uint32_t i = 0; i < step->task->places->count; i++) {
        found += start->search.counts[i];
        has_tasks[i] = start->search.counts[i] > 0;
    }
    if (found < count)
        return;
    start->search.is_complete = true;
    layout->task_count = count;
    uint32_t hosts[JOB_STEP_MAX_RANKS];
    for (uint32_t rank = 0; rank < layout->rank_count; rank++)
        hosts[rank] = layout->nodes[layout->ranks[rank].position];
    layout_take_nodes(layout, has_tasks, step->task->places->count);
    if (start->roll.is_complete)
        layout_take_hosts(layout, hosts);
    for (uint32_t rank = 0; rank < layout->rank_count; rank++) /* The user may have changed -N. */
        layout->ranks[rank].position %= layout->node_count;
    const struct batch_system *batch = batch_now();
    if (step->start_count == 1 && layout->node_count < step->task->places->count && batch &&
        batch->check_spare && step->task->settings->succession.won.term == 0)
        batch->check_spare();
    note_nodes(step);
}

static void tell_found(struct job_step *step, const char *program)
{
    const struct layout *layout = &step->record.layout;
    char text[VIEWER_LINE_BYTES];
    snprintf(text, sizeof text, "onward: found the %s %.200s, with %u rank%s on %u node%s",
             *step->record.python ? "training" : "program", program, layout->rank_count,
             layout->rank_count == 1 ? "" : "s", layout->node_count,
             layout->node_count == 1 ? "" : "s");
    task_say(step->task, "%.400s; its state and files are saved", text);
}

static void seat_ranks(struct job_step *step)
{
    struct error error;
    uint32_t hosts[JOB_STEP_MAX_RANKS];
    uint32_t count = layout_place_ranks(&step->record.layout, step->is_usable,
                                        step->task->places->count, false, hosts);
    step->start.search.due_s = 0;
    note_nodes(step);
    if (step_start_shield(step, &error) != ONWARD_OK)
        task_warn(step->task, error.text);
    if (!supervisor_is_running(&step->task->supervisor))
        return; /* The next start of mpirun answers. */
    if (count == step->rank_count && !memcmp(hosts, step->hosts, count * sizeof *hosts))
        answer_ranks(step);
    else
        end_incarnation(step, JOB_STEP_RESEAT, "the members move to the ranks");
}

static void refuse_report(struct job_step *step, enum report_verdict verdict, const char *program)
{
    char text[VIEWER_LINE_BYTES];
    if (verdict == REPORT_UNKNOWN) {
        snprintf(text, sizeof text,
                 "%.60s trains, but is none of the %u processes whose state is saved: expected the "
                 "same program, options and ranks",
                 program, step->record.layout.rank_count);
        end_incarnation(step, JOB_STEP_END, text);
    } else if (step->start.roll.is_complete) {
        snprintf(
            text, sizeof text,
            "%.100s is a second training in this job step, and is not saved: give it a command "
            "of its own",
            program);
        if (!step->start.has_told_nothing)
            warn_of_unsaved(step, text);
        step->start.has_told_nothing = true;
    } else if (verdict == REPORT_TOO_MANY) {
        snprintf(text, sizeof text, "%.100s has too many ranks: expected at most %d", program,
                 JOB_STEP_MAX_RANKS);
        decline(step, text);
    } else {
        decline(step,
                "several of its processes train as the same rank. Give each training a command "
                "of its own");
    }
}

void job_step_take_report(struct job_step *step, struct keepers_call call, const json_t *message)
{
    struct step_start *start = &step->start;
    struct rank_report report = {.rank = (uint32_t)event_number(message, "rank"),
                                 .rank_count = (uint32_t)event_number(message, "ranks"),
                                 .host = call.host};
    const char *program = event_text(message, "program");
    bool was_known = step->record.layout.rank_count > 0;
    if (!step->settings || start->launcher.pid <= 0 ||
        event_number(message, "job_step") != step->record.number)
        return; /* The keeper is about to kill the caller. */
    snprintf(report.name, sizeof report.name, "%s", event_text(message, "name"));
    snprintf(report.parent, sizeof report.parent, "%s", event_text(message, "parent"));
    enum report_verdict verdict = start->is_declined
                                      ? REPORT_CONFLICT
                                      : roll_call_take(&start->roll, &step->record.layout, &report);
    if (verdict >= REPORT_CONFLICT) {
        refuse_report(step, verdict, program);
        if (verdict != REPORT_UNKNOWN)
            keepers_reply(&step->task->keepers, call, NULL);
        return;
    }
    start->calls[report.rank] = call;
    start->first_report_s = start->first_report_s > 0 ? start->first_report_s : clock_now_s();
    first_programs_add(rundir_path(step->task->settings->rundir), event_text(message, "file"));
    if (report.rank == 0)
        snprintf(step->record.python, sizeof step->record.python, "%s",
                 event_text(message, "python"));
    if (verdict == REPORT_IS_LAST && !was_known)
        tell_found(step, program);
    if (verdict == REPORT_IS_LAST)
        seat_ranks(step);
    else if (start->is_answered)
        answer_ranks(step);
}

static void look_at_roll(struct job_step *step, double now_s)
{
    struct step_start *start = &step->start;
    char text[VIEWER_LINE_BYTES];
    bool is_known = step->record.layout.rank_count > 0;
    double limit_s = is_known ? step->task->settings->start_s : first_roll_s;
    if (lacks_state(step) && !start->has_told_nothing && !start->is_declined &&
        now_s > start->begun_s + nothing_found_s) {
        task_warn(step->task, "nothing is saved so far: no training of PyTorch in the job step has "
                              "ended its first step");
        start->has_told_nothing = true;
    }
    if (start->roll.is_complete || start->is_declined || start->first_report_s == 0 ||
        now_s < start->first_report_s + limit_s)
        return;
    snprintf(text, sizeof text, "only %u of its %u ranks have %s within %g s", start->roll.reports,
             start->roll.rank_count, is_known ? "started" : "ended a training step", limit_s);
    if (is_known)
        end_incarnation(step, JOB_STEP_NO_WISH, text);
    else
        decline(step, text);
}

static void tell_members_of_end(struct job_step *step)
{
    char key[64];
    snprintf(key, sizeof key, JOB_STEP_ENDED_KEY, (long long)step->record.number);
    board_set(&step->task->board, key, json_string("yes"));
}

/* The launcher's own time limit is the user's wish, and no failure. The step may have waited for
 * its resources before its tasks were found. */
static bool has_used_its_time(const struct job_step *step)
{
    struct texts environment = step_environment_get();
    const char *text =
        line_options_find(step->settings->launcher, &step->record.line, &environment, OPTION_TIME);
    double limit_s = text ? end_time_parse_limit_s(text) : 0;
    texts_clear(&environment);
    return limit_s > 0 && step->start.search.is_complete &&
           clock_now_s() > step->start.search.missed_s + limit_s;
}

/* The job's variables still count the nodes that it has lost, and the launcher refuses that. */
static bool may_lack_nodes(const struct job_step *step)
{
    bool lacks = false;
    for (uint32_t host = 0; host < step->task->places->count; host++)
        lacks |= !step->is_usable[host];
    return lacks && step->record.layout.node_count == 0 && step->task->settings->job.requeues;
}

static void look_at_end(struct job_step *step, double now_s)
{
    struct step_start *start = &step->start;
    char text[VIEWER_LINE_BYTES], how[64];
    start->ended_s = start->ended_s > 0 ? start->ended_s : now_s;
    step->exit_status = child_exit_code(start->launcher.status);
    bool may_have_run =
        start->ended_s > start->begun_s + others_first_s && step->recipe.asked_s == 0;
    if (start->is_concluded && !start->has_renewed_members &&
        !step->task->supervisor.run.progress.has_lineup &&
        now_s > start->ended_s + members_after_end_s) {
        start->has_renewed_members = true;
        end_incarnation(step, JOB_STEP_RESEAT, "onward's own processes have not started");
    }
    if (start->is_concluded ||
        (step->exit_status != 0 && may_have_run && now_s < start->ended_s + others_first_s))
        return;
    start->is_concluded = true;
    bool has_recipe = step_recipe_is_used(step);
    if (has_recipe ? step_recipe_judge(step) == END_FINISHED : step->exit_status == 0) {
        tell_members_of_end(step);
        return;
    }
    if (step_recipe_is_over(step))
        return;
    child_describe(&start->launcher, how, sizeof how);
    snprintf(text, sizeof text, "%.60s has ended with %s%s", step->record.line.at[0], how,
             step->exit_status ? "" : ", but has neither finished nor written a new restart");
    if (may_lack_nodes(step))
        step_repeat_note_begun(step, false, NULL);
    bool may_go_on = step->record.layout.rank_count > 0 || step->task->supervisor.stop.is_asked ||
                     (has_recipe && step_recipe_may_go_on(step)) || may_lack_nodes(step);
    end_incarnation(step, may_go_on ? JOB_STEP_NO_WISH : JOB_STEP_END, text);
}

/* A step on one node has its copies on no other host. So its first checkpoints come at doubling
 * steps, and do not wait for the automatic interval. */
static void ask_for_early_checkpoint(struct job_step *step, double now_s)
{
    const struct run_status *status = &step->task->watch.status;
    const char *given = getenv("ONWARD_CHECKPOINT");
    if (step->record.layout.node_count != 1 || !step->start.is_answered || status->step < 1 ||
        !step->task->settings->job.requeues || step->task->supervisor.stop.is_asked ||
        (given && *given && strcmp(given, "auto") != 0))
        return;
    step->early.first_s = step->early.first_s > 0 ? step->early.first_s : now_s;
    bool is_unanswered =
        step->early.asked_s > 0 && status->checkpoint_step == step->early.saved_step;
    if (is_unanswered || status->step < 2 * status->checkpoint_step ||
        now_s < step->early.asked_s + early_pause_s || now_s > step->early.first_s + early_s)
        return;
    step->early.asked_s = now_s;
    step->early.saved_step = status->checkpoint_step;
    task_put_host_request(step->task, "checkpoint", "", "onward, since the step has one node");
}

static void release_line(struct job_step *step)
{
    struct error error = {.errno_value = 0};
    const struct supervisor *supervisor = &step->task->supervisor;
    if (!supervisor->run.progress.has_lineup || supervisor->run.outcome != OUTCOME_NONE ||
        supervisor->stop.is_asked)
        return;
    step->is_held = false;
    if (begin_line(step, &error) != ONWARD_OK)
        task_fail_start(step->task, &error);
}

void job_step_look(struct job_step *step)
{
    struct step_start *start = &step->start;
    if (start->is_due)
        release_line(step);
    double now_s = clock_now_s();
    if (start->launcher.pid <= 0 && !start->is_concluded &&
        recipe_run_is(&step->recipe.run, "is_finished")) {
        start->is_concluded = true;
        tell_members_of_end(step);
    }
    if (!step->settings || start->launcher.pid <= 0)
        return;
    if (step->settings->mpirun)
        step_mpirun_end_if_hung(step);
    if (step_start_has_ended(step)) {
        look_at_end(step, now_s);
        return;
    }
    look_at_roll(step, now_s);
    ask_for_early_checkpoint(step, now_s);
    if (step_recipe_is_used(step))
        step_recipe_look(step, false);
    if (now_s < start->search.due_s)
        return;
    if (!start->search.is_complete)
        start->search.missed_s = now_s - start->search.pause_s;
    step_start_search(step); /* The keepers also learn from this which step runs. */
    start->search.due_s = start->search.is_complete ? INFINITY : now_s + start->search.pause_s;
    if (start->search.pause_s < longest_search_pause_s)
        start->search.pause_s *= 1.5;
}

/* ---- the end ---- */

void job_step_interrupt(struct job_step *step)
{
    if (step->start.launcher.pid > 0 && has_used_its_time(step)) {
        step->wish = JOB_STEP_TIMED_OUT;
        snprintf(step->task->cut_off, sizeof step->task->cut_off,
                 "the job step has reached the time limit of its own command");
    }
    const struct child *launcher = &step->start.launcher;
    bool needs_no_repeat = lacks_state(step) && launcher->status == 0;
    if (step->settings && (step->start.is_answered || (launcher->ended && !needs_no_repeat)))
        step_start_end(step, false);
}

static bool do_nodes_answer(const struct job_step *step)
{
    bool answers[HOSTS_MAX] = {false};
    for (uint32_t host = 0; host < step->task->places->count; host++)
        answers[host] = supervisor_host_answers(&step->task->supervisor.hosts[host]);
    return !has_lost_node(step, answers);
}

bool job_step_await_stop(struct job_step *step)
{
    struct child *launcher = &step->start.launcher;
    if (!step_recipe_is_used(step) || launcher->pid <= 0 || step_start_has_ended(step) ||
        step->task->supervisor.stop.is_interrupted || !do_nodes_answer(step))
        return false;
    step_recipe_look(step, true);
    keepers_wait(&step->task->keepers, NULL, 0, STEP_TURN_MS);
    return step_recipe_is_stopping(step);
}

void job_step_conclude(struct job_step *step)
{
    struct supervise_result *result = step->task->result;
    if (!step->settings) {
        step_repeat_conclude(step);
        return;
    }
    step_start_end(step, lacks_state(step));
    if (step_recipe_is_used(step) || step->recipe.run.is_declined)
        step_recipe_conclude(step);
    if (step->start_count > 0 && lacks_state(step) && !step->start.is_declined &&
        step->exit_status == 0)
        warn_of_unsaved(step, "no training of PyTorch was found in the job step, and no "
                              "ONWARD_STATE, so onward has saved nothing");
    step_repeat_conclude(step);
    if (strcmp(result->state, "failed") != 0)
        return;
    result->program_status = step->exit_status ? step->exit_status : result->program_status;
    result->exit_code = result->program_status ? result->program_status : result->exit_code;
}
