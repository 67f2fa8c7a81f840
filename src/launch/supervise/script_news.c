/* script_news.c - see script_news.h. */
#include "launch/supervise/script_news.h"

#include <stdio.h>
#include <string.h>

#include "launch/follow/event.h"
#include "store/rundir/run_file.h"
#include "store/rundir/script_record.h"

/* Further restarts count as failures, so a script cannot ask for them without end. */
enum { MOST_RESTARTS = 32, MOST_TOLD = 4096 };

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
    if (wish <= news->wish)
        return;
    news->wish = wish;
    snprintf(news->reason, sizeof news->reason, "%s", reason);
    run_file_mend_text(news->reason);
}

void script_news_take(struct script_news *news, struct task *task, const json_t *call)
{
    struct error error;
    const char *what = event_text(call, "what"), *text = event_text(call, "text");
    bool is_unsaved = !strcmp(what, "unsaved");
    if (is_unsaved || !strcmp(what, "warning"))
        warn_once(news, task, text);
    else if (!strcmp(what, "restart") && news->restarts < MOST_RESTARTS)
        note_wish(news, WISH_RESTART, text);
    else if (!strcmp(what, "end"))
        note_wish(news, WISH_END, text);
    if (is_unsaved &&
        script_record_add_unsaved(rundir_path(task->settings->rundir), text, &error) != ONWARD_OK)
        warn_once(news, task, error.text);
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
    news->told = NULL;
}
