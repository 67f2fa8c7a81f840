/* news.c - see news.h. */
#include "apps/torchrun/news.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/keeper_call.h"
#include "base/say.h"
#include "runtime/member/handle.h"
#include "store/rundir/run_file.h"

static const double answer_limit_s = 1;

/* Releases the request. Returns the answer, which the caller releases, or NULL. */
static json_t *call_launcher(struct onward *ow, json_t *request, const char *text)
{
    char line[SCRIPT_TEXT_BYTES + 1];
    snprintf(line, sizeof line, "%s", text);
    for (char *each = run_file_mend_text(line); *each; each++) /* The text goes to a terminal. */
        if ((unsigned char)*each < ' ')
            *each = ' ';
    json_object_update_new(request, json_pack("{s:s, s:I, s:s}", "kind", "script", "incarnation",
                                              (json_int_t)ow->run.incarnation, "text", line));
    char *dumped = keeper_call_is_possible() ? json_dumps(request, JSON_COMPACT) : NULL;
    int call = dumped ? keeper_call(dumped) : -1;
    if (call < 0)
        say("%s", line);
    char *answered = keeper_call_await(&call, answer_limit_s);
    json_t *answer = answered ? json_loads(answered, 0, NULL) : NULL;
    keeper_call_end(&call);
    free(answered);
    free(dumped);
    json_decref(request);
    return answer;
}

void news_tell(struct onward *ow, const char *what, const char *text)
{
    json_decref(call_launcher(ow, json_pack("{s:s}", "what", what), text));
}

enum news_verdict news_tell_error(struct onward *ow, const char *text, enum script_stage stage,
                                  int64_t restored_step)
{
    const char *value = "", *where = stage == SCRIPT_IN_RESTORE          ? "restore"
                                     : stage == SCRIPT_IN_REPEATED_SETUP ? "setup"
                                                                         : "step";
    json_t *answer =
        call_launcher(ow,
                      json_pack("{s:s, s:s, s:i, s:I}", "what", "error", "in", where, "rank",
                                ow->role.rank, "step", (json_int_t)restored_step),
                      text);
    json_unpack(answer, "{s:s}", "value", &value);
    enum news_verdict verdict = !strcmp(value, "end")       ? NEWS_END
                                : !strcmp(value, "restart") ? NEWS_RESTART
                                                            : NEWS_BLAME;
    json_decref(answer);
    return verdict;
}
