/* farm_control.c - the controller's side of the farm: gives out subtasks, and writes the journal.
 *
 * A report changes the queue at once, but farm_serve answers it only after flushing the journal. A
 * new controller learns the settled subtasks from the journal. It gives out no subtask until every
 * worker has listed the ones it holds. */
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "apps/farm/commands/commands.h"
#include "apps/farm/farm_control.h"
#include "apps/frame/member.h"
#include "base/clock.h"
#include "store/io/file.h"
#include "store/rundir/rundir.h"

enum { SYNC_MS = 300, ROOM_S = 300 };

static int64_t now_ms(void)
{
    return clock_ns() / 1000000;
}

struct farm_control *farm_control_create(const struct farm_settings *settings,
                                         uint32_t subtask_count)
{
    const char *start = getenv("ONWARD_FARM_START");
    const char *incarnation = getenv("ONWARD_INCARNATION"), *room = getenv("ONWARD_ROOM_S");
    struct farm_control *control = calloc(1, sizeof *control);
    if (!control)
        return NULL;
    control->settings = *settings;
    control->subtask_count = subtask_count;
    control->room_limit_ms = 1000 * (room && atoll(room) > 0 ? atoll(room) : ROOM_S);
    control->start.id = start ? strtoll(start, NULL, 10) : 0;
    control->incarnation = incarnation ? strtoll(incarnation, NULL, 10) : 0;
    return control;
}

void farm_control_destroy(struct farm_control *control)
{
    if (!control)
        return;
    queue_destroy(control->queue);
    journal_close(control->journal);
    commands_close(control->commands);
    journal_hosts_clear(&control->hosts);
    free(control);
}

/* Returns true while the farm should wait for a full or unreachable disk. Warns when the wait
 * begins. */
static bool waits_for_room(struct farm_control *control)
{
    char text[FARM_TEXT_BYTES];
    if (!rundir_may_recover(&control->error))
        return false;
    if (control->no_room_ms == 0) {
        control->no_room_ms = now_ms();
        snprintf(text, sizeof text, "%.180s: no command is started for at most %lld s",
                 control->error.text, (long long)control->room_limit_ms / 1000);
        onward_warn(control->ow, text);
    }
    return now_ms() - control->no_room_ms < control->room_limit_ms;
}

static void restore(void *context, const struct journal_record *record)
{
    struct farm_control *control = context;
    enum queue_state settled = record->kind == JOURNAL_DONE     ? QUEUE_DONE
                               : record->kind == JOURNAL_FAILED ? QUEUE_FAILED
                               : record->kind == JOURNAL_POISON ? QUEUE_POISON
                                                                : QUEUE_OPEN;
    if (record->kind == JOURNAL_INCARNATION) {
        control->start.is_current = control->start.id ? record->run_us == control->start.id
                                                      : record->start_us == control->incarnation;
    } else if (record->kind == JOURNAL_HOST) {
        journal_hosts_add(&control->hosts, record->host, record->name);
    } else if (queue_restore(control->queue, record->subtask, settled,
                             record->kind == JOURNAL_TRIED, record->kind == JOURNAL_LOST)) {
        if (settled > QUEUE_DONE)
            farm_count_failure(control);
        else if (settled == QUEUE_DONE)
            control->start.done += control->start.is_current;
    }
}

static uint32_t settled_count(const struct farm_control *control)
{
    return queue_count(control->queue, QUEUE_DONE) + queue_count(control->queue, QUEUE_FAILED) +
           queue_count(control->queue, QUEUE_POISON);
}

static int read_files(struct farm_control *control)
{
    struct queue_limits limits = {control->subtask_count, FARM_MAX_MEMBERS, FARM_GIVE_LIMIT,
                                  control->settings.retries + 1, control->settings.max_losses};
    const char *run = onward_run_directory(control->ow);
    char path[4096];
    control->queue = queue_create(&limits);
    if (!control->queue)
        return error_set(&control->error, ONWARD_ERR_MEMORY, "no memory for %u subtasks",
                         control->subtask_count);
    int code = commands_open(run, "commands", true, &control->commands, &control->error);
    if (code == ONWARD_OK)
        code = file_join(path, sizeof path, run, FARM_APPENDS, &control->error);
    if (code == ONWARD_OK)
        code = file_make_directories(path, &control->error);
    if (code == ONWARD_OK)
        code = file_join(path, sizeof path, run, "journal", &control->error);
    if (code == ONWARD_OK)
        code = journal_read(path, control->subtask_count, restore, control, NULL, &control->error);
    if (code == ONWARD_OK)
        code = journal_open(path, control->subtask_count, &control->journal, &control->error);
    return code;
}

/* Removes the unfinished outputs of commands that died with an earlier incarnation. */
static void remove_scratch(const struct farm_control *control)
{
    static const char prefix[] = FARM_SCRATCH;
    const char *name = strrchr(prefix, '/') + 1;
    char directory[4096], path[4096];
    const struct dirent *entry;
    if (file_join(directory, sizeof directory, onward_run_directory(control->ow), "logs", NULL) !=
        ONWARD_OK)
        return;
    DIR *list = opendir(directory);
    while (list && (entry = readdir(list)) != NULL)
        if (!strncmp(entry->d_name, name, strlen(name)) &&
            strtoll(entry->d_name + strlen(name), NULL, 10) < control->incarnation &&
            file_join(path, sizeof path, directory, entry->d_name, NULL) == ONWARD_OK)
            unlink(path);
    if (list)
        closedir(list);
}

int64_t farm_lead(void *context)
{
    struct farm_control *control = ((struct member *)context)->control;
    control->ow = ((struct member *)context)->ow;
    remove_scratch(control);
    int code = read_files(control);
    if (code == ONWARD_OK) {
        struct journal_record begins = {.kind = JOURNAL_INCARNATION,
                                        .start_us = control->incarnation,
                                        .run_us = control->start.id};
        control->start.is_current = true;
        farm_add(control, &begins);
        code = journal_flush(control->journal, &control->error);
    }
    /* All members wait during a sync, so a new farm with nothing settled skips it. */
    if (code == ONWARD_OK && settled_count(control) > 0)
        code = journal_sync(control->journal, &control->error);
    if (code != ONWARD_OK) {
        onward_give_up(control->ow, code, control->error.text);
        return code;
    }
    control->gathers = true;
    control->progress.settled = control->progress.synced = settled_count(control);
    return control->progress.synced;
}

static bool is_halting(const struct farm_control *control)
{
    const struct farm_settings *settings = &control->settings;
    return (settings->max_fails > 0 && control->start.failed >= settings->max_fails) ||
           halt_is_due(&settings->halt, control->start.done, control->start.failed,
                       control->subtask_count);
}

/* With --delay, commands go out one at a time, and only to an idle worker. */
static bool is_delayed(struct farm_control *control, uint32_t slot)
{
    if (control->settings.delay_s <= 0)
        return false;
    return now_ms() < control->give_ms || queue_slot_count(control->queue, slot) > 0;
}

/* Returns how many more subtasks the member may get. The share shrinks near the end, so that no
 * worker hoards subtasks while others idle. Held subtasks count, or repeated answers would exceed
 * the share. */
static uint32_t fair_share(const struct farm_control *control, uint32_t slot)
{
    const struct queue *queue = control->queue;
    uint32_t left = queue_count(queue, QUEUE_OPEN) + queue_count(queue, QUEUE_GIVEN);
    uint32_t share = left / (2 * control->worker_count + 1) + 1;
    uint32_t held = queue_slot_count(queue, slot);
    return share > held ? share - held : 0;
}

static uint32_t give(struct farm_control *control, uint32_t slot, struct farm_item *items)
{
    struct farm_member *member = &control->members[slot];
    uint32_t count = 0, subtask;
    bool may = member->works && member->said_hello && !control->gathers && !is_halting(control) &&
               !is_delayed(control, slot);
    uint32_t most = may ? fair_share(control, slot) : 0;
    most = most < member->want ? most : member->want;
    most = control->settings.delay_s > 0 && most > 1 ? 1 : most;
    while (count < most && count < FARM_GIVE_LIMIT && queue_give(control->queue, slot, &subtask)) {
        struct farm_item *item = &items[count++];
        *item = (struct farm_item){.name = {subtask, queue_attempts(control->queue, subtask) + 1},
                                   .slot = farm_slot(control, member)};
        if (commands_find(control->commands, subtask, &item->offset, &item->length,
                          &control->error) != ONWARD_OK) {
            onward_give_up(control->ow, control->error.code, control->error.text);
            return 0;
        }
    }
    if (count > 0)
        control->give_ms = now_ms() + (int64_t)(1e3 * control->settings.delay_s);
    return count;
}

static void answer(struct farm_control *control, uint32_t slot)
{
    static struct {
        struct farm_answer head;
        struct farm_item items[FARM_GIVE_LIMIT];
    } message;
    struct farm_member *member = &control->members[slot];
    uint32_t count = give(control, slot, message.items);
    bool ends = control->settings.halt.now && is_halting(control);
    if (count == 0 && !member->due && (!ends || member->has_ends))
        return;
    message.head = (struct farm_answer){
        .sequence = member->sequence, .count = count, .failed = control->failed, .ends = ends};
    if (onward_send(control->ow, member->member, &message,
                    sizeof message.head + count * sizeof *message.items) == ONWARD_OK) {
        member->due = false;
        member->has_ends = ends;
        member->want -= count;
        return;
    }
    for (uint32_t i = 0; i < count; i++) /* the send failed: give these out later */
        queue_return(control->queue, slot, message.items[i].name.id);
}

/* Syncs the journal at intervals, and at once when the task is about to end. */
static int sync_settled(struct farm_control *control)
{
    control->progress.settled = settled_count(control);
    bool may_end = queue_is_settled(control->queue) || is_halting(control);
    if (control->progress.synced == control->progress.settled ||
        (!may_end && now_ms() < control->progress.sync_ms))
        return ONWARD_OK;
    int code = journal_sync(control->journal, &control->error);
    control->progress.sync_ms = now_ms() + SYNC_MS;
    if (code == ONWARD_OK)
        control->progress.synced = control->progress.settled;
    return code;
}

static int check_outputs(struct farm_control *control)
{
    int problem = farm_output_problem(control);
    if (problem == 0)
        return ONWARD_OK;
    return error_set_errno(&control->error, ONWARD_ERR_IO, problem,
                           "the output of a command cannot be stored in logs/");
}

/* Writes the journal, and checks that workers can store output. Returns false while either
 * fails. */
static bool keep(struct farm_control *control)
{
    int code = journal_flush(control->journal, &control->error);
    if (code == ONWARD_OK)
        code = sync_settled(control);
    if (code == ONWARD_OK)
        code = check_outputs(control);
    if (code == ONWARD_OK)
        control->no_room_ms = 0;
    else if (!waits_for_room(control))
        farm_stop_for(control, &control->error);
    return code == ONWARD_OK;
}

/* A halt caused by failures makes the farm fail. Any other halt only stops the farm. */
static void halt(struct farm_control *control)
{
    char text[FARM_TEXT_BYTES];
    const struct halt *reason = &control->settings.halt;
    bool halts =
        halt_is_due(reason, control->start.done, control->start.failed, control->subtask_count);
    bool failed = !halts || reason->cause == HALT_FAIL;
    uint32_t count = failed                          ? control->start.failed
                     : reason->cause == HALT_SUCCESS ? control->start.done
                                                     : control->start.done + control->start.failed;
    snprintf(text, sizeof text, "%u subtask%s %s (%s)", count, count == 1 ? "" : "s",
             failed                          ? "failed"
             : reason->cause == HALT_SUCCESS ? "succeeded"
                                             : "ended",
             halts ? "--halt" : "--max-fails");
    onward_give_up(control->ow, failed ? ONWARD_ERR_GAVE_UP : ONWARD_ERR_STOPPED, text);
}

int64_t farm_serve(void *context)
{
    struct farm_control *control = ((struct member *)context)->control;
    if (!keep(control))
        return control->progress.synced;
    for (uint32_t slot = 0; slot < control->member_count; slot++)
        if (control->members[slot].member)
            answer(control, slot);
    bool halts = is_halting(control) && !control->gathers && !queue_is_settled(control->queue) &&
                 queue_count(control->queue, QUEUE_GIVEN) == 0;
    /* The library must know the final count of settled subtasks before the task ends. */
    if (halts && control->progress.told == control->progress.settled)
        halt(control);
    control->progress.told = control->progress.synced;
    return control->progress.synced;
}
