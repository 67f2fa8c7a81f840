/* rank_story.c - see rank_story.h. */
#include "cli/view/rank_story.h"

#include <string.h>

#include "base/match.h"
#include "base/words.h"
#include "cli/view/progress.h"
#include "launch/follow/event.h"

enum { DURATION_BYTES = 32 };

/* A final evaluation or a slow exit may well take so long, and needs no warning. */
static const double late_s = 60;

__attribute__((format(printf, 3, 4))) static void tell(const struct rank_story *story,
                                                       bool is_urgent, const char *format, ...)
{
    char line[RANK_STORY_LINE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    story->tell(story->context, line, is_urgent);
}

static bool is_true(const json_t *event, const char *key)
{
    return json_is_true(json_object_get(event, key));
}

/* `pause` is NULL unless a new step has ended it. */
static void add_start(struct words *words, const struct rank_story_start *start, const char *pause,
                      bool names_loss)
{
    words_add(words, " step %lld%s", (long long)start->step,
              start->is_from_checkpoint ? " (checkpoint)" : "");
    if (pause)
        words_add(words, " after %s", pause);
    if (names_loss && start->may_have_lost_more && start->steps_lost == 0)
        words_add(words, ", no step known to be lost");
    else if (names_loss)
        words_add(words, ", %s%lld step%s lost", start->may_have_lost_more ? "at least " : "",
                  (long long)start->steps_lost, start->steps_lost == 1 ? "" : "s");
}

static void tell_failure(struct rank_story *story, const char *pause)
{
    char start[PROGRESS_LINE_BYTES];
    struct words words = words_start(start, sizeof start);
    if (story->phase != RANK_STORY_UNTOLD)
        return;
    if (story->start.is_known)
        add_start(&words, &story->start, pause, true);
    tell(story, *story->remarks != '\0', "onward: %s; %s%s%s", story->failure,
         pause                   ? "going on from"
         : story->start.is_known ? "going back to"
                                 : "starting again",
         start, story->remarks);
    story->remarks[0] = '\0';
    story->phase = RANK_STORY_TOLD;
}

static void note_step(struct rank_story *story, int64_t step, double now_s)
{
    char pause[DURATION_BYTES], start[PROGRESS_LINE_BYTES];
    struct words words = words_start(start, sizeof start);
    if (!story->start.is_known || step <= story->step)
        return;
    progress_duration(now_s - story->stepped_s, pause, sizeof pause);
    add_start(&words, &story->start, pause, true);
    if (story->phase == RANK_STORY_TOLD)
        tell(story, false, "onward: going on from%s", start);
    tell_failure(story, pause);
    story->phase = RANK_STORY_STEPS;
    story->step = step;
    story->stepped_s = now_s;
    story->is_late = false;
    story->lone_remark[0] = '\0';
}

static void note_relaunch(struct rank_story *story, const json_t *event, double now_s)
{
    const char *told = event_text(event, "told"), *cause = event_text(event, "cause");
    note_step(story, event_number(event, "step"), now_s);
    story->lone_remark[0] = '\0';
    if (is_true(event, "own")) {
        tell(story, false, "%s%s", begins_with(cause, "onward ") ? "" : "onward: ", cause);
        return;
    }
    tell_failure(story, NULL);
    snprintf(story->failure, sizeof story->failure, "%s", *told ? told : cause);
    story->phase = RANK_STORY_UNTOLD;
    story->failed_s = now_s;
    story->stepped_s = story->stepped_s > 0 ? story->stepped_s : now_s;
    story->start.is_known = story->is_late = false;
}

/* Several starts may follow one failure, as when a restore is repeated from an older state. The
 * steps that they lose add up. */
static void note_start(struct rank_story *story, const json_t *event, double now_s)
{
    char text[PROGRESS_LINE_BYTES];
    struct words words = words_start(text, sizeof text);
    struct rank_story_start before = story->start;
    int64_t step = event_number(event, "resume_step"), ranks = event_number(event, "workers");
    int64_t reached = step + event_number(event, "steps_lost");
    bool is_pause = story->phase != RANK_STORY_STEPS;
    /* A code with a recipe has no steps, so no step would ever end the wait. */
    if (story->phase == RANK_STORY_UNTOLD && reached == 0 && story->step == 0) {
        tell_failure(story, NULL);
        story->phase = RANK_STORY_STEPS;
    }
    if (is_pause && before.is_known && before.step + before.steps_lost > reached)
        reached = before.step + before.steps_lost;
    story->start = (struct rank_story_start){
        .is_known = true,
        .incarnation = event_number(event, "incarnation"),
        .step = step,
        .steps_lost = reached > step ? reached - step : 0,
        .may_have_lost_more = is_true(event, "at_least"),
        .is_from_checkpoint = !strcmp(event_text(event, "source"), "checkpoint")};
    story->step = step;
    story->stepped_s = is_pause ? story->stepped_s : now_s;
    if (is_pause || (story->has_told_start && before.step == step) ||
        (story->is_job_step && step == 0))
        return;
    if (!story->is_job_step)
        words_add(&words, "%lld rank%s ", (long long)ranks, ranks == 1 ? "" : "s");
    words_add(&words, "%s from", step > 0 ? "going on" : "starting");
    add_start(&words, &story->start, NULL, story->start.steps_lost > 0);
    tell(story, false, "onward: %s", text);
    story->has_told_start = true;
}

/* Each start during an outage makes the same remark, and has no line of its own. */
static void tell_lone_remark(struct rank_story *story, const char *prefix, const char *text)
{
    if (strcmp(story->lone_remark, text) != 0)
        tell(story, true, "%s%s", prefix, text);
    snprintf(story->lone_remark, sizeof story->lone_remark, "%.127s", text);
}

static void add_remark(struct rank_story *story, const char *text)
{
    struct words words = {story->remarks, strlen(story->remarks), sizeof story->remarks};
    if (!strstr(story->remarks, text))
        words_add(&words, "; %s", text);
}

static void tell_text(struct rank_story *story, const char *prefix, const char *text,
                      enum message_use use)
{
    if (use == USE_WAIT)
        tell_failure(story, NULL);
    if (use == USE_REMARK && story->phase == RANK_STORY_UNTOLD)
        add_remark(story, text);
    else if (use == USE_REMARK)
        tell_lone_remark(story, "onward: ", text);
    else if (use != USE_LOG_ONLY)
        tell(story, true, "%s%s", use == USE_NEWS ? "onward: " : prefix, text);
}

/* A kill by the launcher, and a hang of all ranks, are causes of a restart. They have an end, and
 * the failure's line tells them. */
static void note_warning(struct rank_story *story, const json_t *event)
{
    story->is_late |= is_true(event, "late");
    if (!is_true(event, "late") && !json_object_get(event, "end"))
        tell_text(story, "warning: ", event_text(event, "text"), message_use(event_message(event)));
}

/* The requests that onward makes by itself show in the line of their restart. */
static void tell_request(const struct rank_story *story, const json_t *event)
{
    char text[PROGRESS_LINE_BYTES];
    if (begins_with(event_text(event, "by"), "onward, ") ||
        !progress_event(&(struct progress_events){.restart_s = 0}, event, text, sizeof text))
        return;
    tell(story, false, "onward: %s", text);
}

void rank_story_event(struct rank_story *story, const json_t *event, double now_s)
{
    const char *what = event_text(event, "event");
    if (!strcmp(what, "relaunch"))
        note_relaunch(story, event, now_s);
    else if (!strcmp(what, "epoch"))
        note_start(story, event, now_s);
    else if (!strcmp(what, "warning") || !strcmp(what, "slow"))
        note_warning(story, event);
    else if (!strcmp(what, "request"))
        tell_request(story, event);
}

void rank_story_past_event(struct rank_story *story, const json_t *event)
{
    rank_story_event(story, event, 0);
    if (story->start.is_known || !strcmp(event_text(event, "event"), "failed")) {
        tell_failure(story, NULL);
        story->phase = RANK_STORY_STEPS;
    }
}

void rank_story_status(struct rank_story *story, const struct run_status *status, double now_s)
{
    if (status->incarnation == story->start.incarnation && status->epoch > 0)
        note_step(story, status->step, now_s);
}

void rank_story_line(struct rank_story *story, const char *text, enum message_use use)
{
    tell_text(story, "", text, use);
}

void rank_story_look(struct rank_story *story, double now_s)
{
    char pause[DURATION_BYTES];
    if (now_s > story->failed_s + story->patience_s)
        tell_failure(story, NULL);
    if (!story->is_late || now_s < story->stepped_s + late_s)
        return;
    story->is_late = false;
    tell_failure(story, NULL);
    progress_duration(now_s - story->stepped_s, pause, sizeof pause);
    tell(story, true,
         "warning: no step has ended for %s, since step %lld. If the ranks hang, `onward stacks' "
         "shows where. onward restarts ranks that stay idle (--hang)",
         pause, (long long)story->step);
}

void rank_story_end(struct rank_story *story)
{
    tell_failure(story, NULL);
}
