/* script_news.c - see script_news.h. */
#include "launch/supervise/script_news.h"

#include <stdio.h>
#include <string.h>

#include "base/message.h"
#include "launch/follow/event.h"
#include "store/rundir/run_file.h"
#include "store/rundir/script_record.h"

/* Further restarts count as failures, so a script cannot ask for them without end. */
enum { MOST_RESTARTS = 32, MOST_TOLD = 4096 };
/* The same error ends the task at the second restore, and changing ones at the third. */
enum { MOST_FAILURES = 3 };

static void warn_once(struct script_news *news, struct task *task, const char *text)
{
    news->told = news->told ? news->told : json_object();
    if (json_object_get(news->told, text))
        return;
    if (json_object_size(news->told) < MOST_TOLD)
        json_object_set_new(news->told, text, json_true());
    task_warn(task, text);
}

static void note_wish(struct script_news *news, enum script_wish wish, const char *reason)
{
    if (wish <= news->wish || (wish == WISH_RESTART && news->restarts >= MOST_RESTARTS))
        return;
    news->wish = wish;
    snprintf(news->reason, sizeof news->reason, "%s", reason);
    run_file_mend_text(news->reason);
}

/* A host that has become sick also raises in steps that it has passed. The error is then one that a
 * new step has raised too, or it comes before the host has computed anything. Another host may
 * help. */
static bool may_be_of_host(struct script_news *news, const struct task *task, const json_t *call)
{
    const char *text = event_text(call, "text"), *where = event_text(call, "in");
    news->errors = news->errors ? news->errors : json_object();
    if (!strcmp(where, "step") && json_object_size(news->errors) < MOST_TOLD)
        json_object_set_new(news->errors, text, json_true());
    return !strcmp(where, "step") || json_object_get(news->errors, text) ||
           (!strcmp(where, "setup") && task->places->count > 1);
}

/* The first error of an incarnation decides. The other ranks then raise for lack of their peer. */
static json_t *take_error(struct script_news *news, const struct task *task, const json_t *call,
                          bool is_outage)
{
    char reason[sizeof news->reason];
    const char *text = event_text(call, "text");
    bool is_first = news->error_incarnation != task->incarnation;
    bool follows = event_number(news->failed, "incarnation") == task->incarnation - 1;
    news->error_incarnation = task->incarnation;
    if (is_first && !may_be_of_host(news, task, call)) {
        news->failures = follows ? news->failures + 1 : 1;
        bool ends = news->failures >= MOST_FAILURES ||
                    (follows && !strcmp(text, event_text(news->failed, "text")));
        snprintf(reason, sizeof reason,
                 "onward has failed to restore step %lld on rank %lld: %.300s. %s",
                 event_number(call, "step"), event_number(call, "rank"), text,
                 ends ? "All saved state is kept, and no host is blamed" : "It tries once more");
        /* Unless the system has an error, a start without the preloader may help. */
        if (!is_outage || (!ends && event_number(call, "errno") == 0))
            note_wish(news, ends ? WISH_END : WISH_RESTART, reason);
        json_decref(news->failed);
        news->failed = json_deep_copy(call);
    }
    return news->wish == WISH_NONE ? NULL : json_string(news->wish == WISH_END ? "end" : "restart");
}

json_t *script_news_take(struct script_news *news, struct task *task, const json_t *call,
                         bool is_outage)
{
    struct error error;
    const char *what = event_text(call, "what"), *text = event_text(call, "text");
    bool is_unsaved = !strcmp(what, "unsaved");
    if (!strcmp(what, "error"))
        return take_error(news, task, call, is_outage);
    if (is_unsaved || !strcmp(what, "warning"))
        warn_once(news, task, text);
    else if (!strcmp(what, "unchecked"))
        task_show(task, MESSAGE_RESTORE_UNCHECKED, message_text(MESSAGE_RESTORE_UNCHECKED));
    else if (!strcmp(what, "message"))
        task_log_warning(task, json_incref(json_object_get(call, "event")));
    else if (!strcmp(what, "restart"))
        note_wish(news, WISH_RESTART, text);
    else if (!strcmp(what, "end"))
        note_wish(news, WISH_END, text);
    if (is_unsaved &&
        script_record_add_unsaved(rundir_path(task->settings->rundir), text, &error) != ONWARD_OK)
        warn_once(news, task, error.text);
    return NULL;
}

bool script_news_note_restart(struct script_news *news, struct task *task)
{
    struct error error;
    if (news->wish != WISH_RESTART)
        return false;
    news->wish = WISH_NONE;
    news->restarts++;
    if (script_record_add_own_restart(rundir_path(task->settings->rundir), &error) != ONWARD_OK)
        warn_once(news, task, error.text);
    return true;
}

void script_news_close(struct script_news *news)
{
    json_decref(news->told);
    json_decref(news->errors);
    json_decref(news->failed);
    *news = (struct script_news){0};
}
