/* script_news.h - what the members of `onward torchrun` pass on from their scripts, in calls of the
 * kind "script". All ranks may say the same, and the user hears it once. */
#ifndef LAUNCH_SCRIPT_NEWS_H
#define LAUNCH_SCRIPT_NEWS_H

#include "launch/task/task.h"

/* Why onward itself ends an incarnation. No host is blamed for that. */
enum script_wish {
    WISH_NONE,
    WISH_RESTART, /* The next start uses up none of --max-restarts. */
    WISH_END      /* A restore has failed, and would fail again. */
};

struct script_news {
    json_t *told; /* an object; its keys are the warnings that this launcher has shown */
    json_t
        *errors; /* an object; its keys are the errors that steps have raised at their first try */
    json_t *failed; /* the call about an error in the newest restore that had one, or NULL */
    int64_t error_incarnation; /* the newest one in which a script has raised */
    int failures;              /* of restores in a row */
    int restarts;
    enum script_wish wish; /* of the present incarnation */
    char reason[VIEWER_LINE_BYTES];
};

/* Returns the value of the answer, or NULL. */
json_t *script_news_take(struct script_news *news, struct task *task, const json_t *call,
                         bool is_outage);
/* Returns whether the start that is being claimed follows a WISH_RESTART, and records that. */
bool script_news_note_restart(struct script_news *news, struct task *task);
void script_news_close(struct script_news *news);

#endif
