/* control_saved.c - finds the newest usable checkpoint in the run directory and marks unusable
 * ones. Ends the task if stored state exists but none of it can be read. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/message.h"
#include "runtime/controller/control.h"
#include "runtime/member/options.h"
#include "store/rundir/rundir_completion.h"

/* The smallest state whose restore is slow enough to be announced by a "restore" event. */
#define TELL_STATE_BYTES ((uint64_t)32 << 20)

static void warn_of(void *context, const char *text)
{
    control_warn(context, "%s", text);
}

void control_begin_saved(struct onward *ow)
{
    const struct controller_action *opened = epoch_action(ow);
    bool is_restored = opened->source == SOURCE_CHECKPOINT;
    ow->control->saved = (struct control_saved){
        .tried_step = INT64_MAX, .bad_step = -1, .restored_step = is_restored ? opened->step : -1};
}

void control_note_saved(struct onward *ow)
{
    ow->control->saved.incarnation = ow->run.incarnation;
}

int64_t control_saved_incarnation(const struct onward *ow)
{
    return ow->control->saved.incarnation;
}

void control_find_checkpoint(struct onward *ow)
{
    struct error error = {0};
    struct checkpoint_id newest = {.step = -1};
    struct control *control = ow->control;
    if (control->saved.is_known)
        return;
    control->saved.is_known = true;
    struct checkpoint_wanted wanted = {ow->options.task, control->saved.tried_step, warn_of, ow,
                                       handle_await_disk};
    int code =
        checkpoint_find(ow->run.path, &wanted, &newest, &control->saved.unusable_count, &error);
    if (code == ONWARD_OK && newest.step >= 0)
        control_feed(
            ow, (struct controller_event){.type = EVENT_CHECKPOINT_COMMITTED, .step = newest.step});
    else if (code != ONWARD_OK && code != ONWARD_ERR_NOT_FOUND) {
        control_warn(ow, "%s", error.text);
        control->saved.unusable_count = 1; /* true count unknown; 1 forbids a fresh start */
    }
    int64_t rewound = rundir_read_rewind(control->rundir);
    control->saved.incarnation = newest.incarnation > rewound ? newest.incarnation : rewound;
}

/* A newer commit may have removed this checkpoint; the next pass then uses the newer one. Otherwise
 * the next pass searches for an older one. */
void control_checkpoint_bad(struct onward *ow, int64_t step)
{
    struct control *control = ow->control;
    control_settle_commit(ow);
    control_feed(ow, (struct controller_event){.type = EVENT_CHECKPOINT_BAD, .step = step});
    control->saved.bad_step = step;
    if (control->saved.restored_step == step)
        control->saved.restored_step = -1;
    if (controller_checkpoint_step(control->core) > step)
        return;
    control->saved.tried_step = step;
    control->saved.is_known = false;
}

static const struct change_report *find_failure(const struct change_report *reports, int count,
                                                int code)
{
    for (int i = 0; i < count; i++)
        if (reports[i].restore_code != ONWARD_OK &&
            (reports[i].restore_code == code || code == ONWARD_OK))
            return &reports[i];
    return NULL;
}

/* Logs why the bad checkpoint is skipped. Only corruption marks it as failed for good: an I/O error
 * or a lack of memory says nothing about the checkpoint. */
static void pass_over(struct onward *ow, const struct change_report *reports, int count)
{
    struct control *control = ow->control;
    const struct change_report *damaged = find_failure(reports, count, ONWARD_ERR_CORRUPT);
    const struct change_report *any = damaged ? damaged : find_failure(reports, count, ONWARD_OK);
    char lost[64];
    snprintf(lost, sizeof lost, "%s was lost as it read it", message_text(MESSAGE_A_WORKER));
    const char *why = any ? any->warning : lost;
    control_warn(ow, "the checkpoint of step %lld is skipped: %.255s",
                 (long long)control->saved.bad_step, why);
    if (damaged && !control_is_fenced(ow))
        checkpoint_mark_failed(ow->run.path, control->saved.bad_step, why, NULL);
    else if (any && !control_is_fenced(ow))
        checkpoint_clear_mark(ow->run.path, control->saved.bad_step, NULL); /* reader survived */
    control->saved.bad_step = -1;
}

/* Returns whether this run can have local copies. None exist before the first epoch of the first
 * incarnation. */
static bool may_be_held(const struct onward *ow)
{
    return ow->run.incarnation > 1 || controller_epoch(ow->control->core) > 0;
}

/* Rejects the checkpoint being restored if its readers have died too often in a row. */
static void judge_restore(struct onward *ow)
{
    char why[ERROR_TEXT_BYTES];
    struct control *control = ow->control;
    if (control->saved.restored_step < 0 || control->saved.bad_step >= 0 ||
        !checkpoint_is_marked(ow->run.path, control->saved.restored_step, why, sizeof why))
        return;
    control_checkpoint_bad(ow, control->saved.restored_step);
}

void control_take_warnings(struct onward *ow, const struct change_report *reports, int count)
{
    judge_restore(ow);
    bool tells = ow->control->saved.bad_step < 0;
    char *unread = ow->control->saved.unread;
    size_t unread_bytes = sizeof ow->control->saved.unread;
    unread[0] = '\0';
    for (int i = 0; i < count; i++) {
        if (tells || reports[i].restore_code == ONWARD_OK)
            control_take_warning(ow, reports[i].warning);
        if (unread[0] != '\0' || !reports[i].unread[0] || !may_be_held(ow))
            continue;
        ow->control->saved.unread_code = reports[i].unread_code;
        snprintf(unread, unread_bytes, "%s: %.250s", reports[i].host, reports[i].unread);
    }
    const struct change_report *short_of = find_failure(reports, count, ONWARD_ERR_MEMORY);
    if (short_of && !control_ends(ow))
        control_end(ow, ONWARD_ERR_MEMORY, short_of->warning);
    else if (!tells)
        pass_over(ow, reports, count);
}

bool control_must_not_start_over(const struct onward *ow)
{
    return ow->control->saved.unusable_count > 0 || ow->control->saved.unread[0];
}

/* Ends the task because a local copy is unreadable. The task fails rather than stops: a stopped
 * task is requeued, and could hit the same error for ever. If the text is too long, the advice is
 * shortened to keep the cause. */
static void fail_for_unread(struct onward *ow)
{
    static const char in_short[] = "; resume without that host, or with another --local-dir";
    static const char in_full[] = "; nothing was removed: resume once it can be read, or without "
                                  "that host, or with another --local-dir to start over";
    static const char for_input[] = "; nothing was removed: resume with the program of before, or "
                                    "with another --local-dir to start over";
    static const char for_damage[] = "; nothing was removed: delete the wrong one and resume";
    char text[REPORT_TEXT_BYTES];
    bool is_input = ow->control->saved.unread_code != ONWARD_ERR_IO;
    bool is_damage = ow->control->saved.unread_code == ONWARD_ERR_CORRUPT;
    const char *advice = is_damage ? for_damage : is_input ? for_input : in_full;
    size_t length = strlen(ow->control->saved.unread);
    bool fits = length + strlen(advice) < sizeof text;
    const char *short_advice = is_input ? "" : in_short;
    snprintf(text, sizeof text, "%.*s%s", (int)length, ow->control->saved.unread,
             fits ? advice : short_advice);
    control_end(ow, ow->control->saved.unread_code, text);
}

/* Only the user may decide on a fresh start, because it would overwrite state that may be
 * repairable. */
void control_refuse_to_start_over(struct onward *ow)
{
    struct control *control = ow->control;
    if (control_ends(ow) || control->opened.type != ACTION_OPEN_EPOCH ||
        control->opened.source != SOURCE_FRESH || !control_must_not_start_over(ow))
        return;
    if (control->saved.unusable_count == 0) {
        fail_for_unread(ow);
        return;
    }
    char text[REPORT_TEXT_BYTES];
    snprintf(text, sizeof text,
             "none of the %u checkpoints of task %.63s can be read whole (`onward ckpt verify' "
             "says why) and nothing was removed; `onward ckpt rm --force' would, to start over",
             control->saved.unusable_count, ow->options.task);
    control_end(ow, ONWARD_ERR_INPUT, text);
}

uint64_t control_state_bytes(const struct change_report *reports, int count,
                             const struct opening *opening)
{
    uint64_t replicated = 0, sharded = 0, read_only = 0;
    for (int i = 0; i < count && opening->size > 0; i++)
        if (reports[i].read_only_bytes > 0)
            read_only = reports[i].read_only_bytes / opening->size;
    if (opening->source == SOURCE_MEMBER && !opening->move_state)
        return read_only;
    for (int i = 0; i < count; i++) {
        replicated =
            reports[i].replicated_bytes > replicated ? reports[i].replicated_bytes : replicated;
        sharded = reports[i].sharded_bytes > sharded ? reports[i].sharded_bytes : sharded;
    }
    if (opening->source == SOURCE_HELD && opening->copy.shard_count == 0)
        replicated *= 4; /* two hosts each read two copies to compare them */
    return replicated + read_only + sharded / (opening->size > 0 ? opening->size : 1);
}

uint64_t control_verified_bytes(const struct onward *ow, const struct opening *opening)
{
    struct checkpoint_array *arrays = NULL;
    uint32_t count = 0;
    uint64_t bytes = 0;
    if (opening->source == SOURCE_CHECKPOINT)
        checkpoint_describe(ow->run.path, opening->step, &arrays, &count, NULL);
    for (uint32_t i = 0; i < count; i++)
        if (strcmp(arrays[i].name, CHECKPOINT_KEPT_SHARDS) == 0)
            bytes = (arrays[i].dims[0] / opening->size + 1) * arrays[i].dims[1];
    free(arrays);
    return bytes;
}

static bool is_fenced(const struct onward *ow)
{
    return rundir_check_fence(ow->control->rundir, NULL) == ONWARD_ERR_FENCED;
}

void control_count_restore(struct onward *ow, const struct opening *opening)
{
    if (!ow->control || opening->source != SOURCE_CHECKPOINT || is_fenced(ow))
        return;
    ow->control->saved.restored_step = opening->step;
    /* If the mark cannot be written, the launcher's restart limit still ends a crash loop. */
    checkpoint_mark_tried(ow->run.path, opening->step, NULL);
}

/* The agreement succeeds even if a reader has died, so it does not prove the restore safe. The
 * workers' first reports do, and they are sent at once. */
void control_end_restore(struct onward *ow, uint32_t member)
{
    struct control *control = ow->control;
    struct seats *seats = &ow->seats;
    const struct seat *seat = control->saved.restored_step < 0 ? NULL : seats_find(seats, member);
    if (!seat)
        return;
    seats->list[seat - seats->list].reported = true;
    for (; seats->awaited < seats->count; seats->awaited++)
        if (seats->list[seats->awaited].rank >= 0 && !seats->list[seats->awaited].reported)
            return;
    if (!is_fenced(ow))
        checkpoint_clear_mark(ow->run.path, control->saved.restored_step, NULL);
    control->saved.restored_step = -1;
}

/* The event tells the launcher how long the controller may be silent. */
void control_tell_restore(struct onward *ow, const struct opening *opening)
{
    if (opening->state_bytes < TELL_STATE_BYTES)
        return;
    control_event(ow, "restore",
                  json_pack("{s:s, s:I, s:I, s:f}", "source", control_source_name(opening->source),
                            "resume_step", (json_int_t)opening->step, "bytes",
                            (json_int_t)opening->state_bytes, "limit_s",
                            options_change_limit_s(&ow->options, opening->state_bytes)));
}
