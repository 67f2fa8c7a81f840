/* news.c - see news.h. */
#include "fixed_ranks/member/news.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/keeper_call.h"
#include "base/say.h"
#include "runtime/member/handle.h"
#include "store/rundir/run_file.h"

static const double answer_limit_s = 1;

/* Releases the request. Returns the answer, which the caller releases, or NULL. */
static json_t *call_launcher(struct onward *ow, json_t *request, const char *text, double limit_s)
{
    char line[SCRIPT_TEXT_BYTES + 1];
    snprintf(line, sizeof line, "%s", text);
    for (char *each = run_file_mend_text(line); *each; each++) /* The text goes to a terminal. */
        if ((unsigned char)*each < ' ')
            *each = ' ';
    json_object_update_missing_new(request,
                                   json_pack("{s:s, s:I, s:s}", "kind", "script", "incarnation",
                                             (json_int_t)ow->run.incarnation, "text", line));
    char *dumped = keeper_call_is_possible() ? json_dumps(request, JSON_COMPACT) : NULL;
    int call = dumped ? keeper_call(dumped) : -1;
    if (call < 0 && *line)
        say("%s", line);
    char *answered = keeper_call_await(&call, limit_s);
    json_t *answer = answered ? json_loads(answered, 0, NULL) : NULL;
    keeper_call_end(&call);
    free(answered);
    free(dumped);
    json_decref(request);
    return answer;
}

void news_tell(struct onward *ow, const char *what, const char *text)
{
    json_decref(call_launcher(ow, json_pack("{s:s}", "what", what), text, answer_limit_s));
}

void news_tell_message(struct onward *ow, const struct user_message *message)
{
    json_t *request =
        json_pack("{s:s, s:o}", "what", "message", "event", rundir_encode_message(message));
    json_decref(call_launcher(ow, request, message->text, answer_limit_s));
}

void news_tell_once(struct onward *ow, const char *what, const char *text)
{
    enum { MOST_TEXTS = 256 };
    static json_t *told;
    if (json_object_get(told, text))
        return;
    told = told ? told : json_object();
    if (json_object_size(told) < MOST_TEXTS)
        json_object_set_new_nocheck(told, text, json_true());
    news_tell(ow, what, text);
}

void news_tell_processes(struct onward *ow, const struct rank_processes *all)
{
    json_t *list = json_array();
    for (const struct rank_process *each = all->list; each < all->list + all->count; each++)
        if (each->pid > 0)
            json_array_append_new(
                list, json_pack("{s:i, s:i}", "rank", each->rank, "pid", (int)each->pid));
    json_decref(call_launcher(ow,
                              json_pack("{s:s, s:i, s:o}", "kind", "processes", "member",
                                        (int)ow->member, "processes", list),
                              "", 0));
}

void news_tell_timeout(struct onward *ow, double waited_s)
{
    json_decref(call_launcher(
        ow, json_pack("{s:s, s:I}", "kind", "timeout", "waited_s", (json_int_t)waited_s), "", 0));
}

/* The answer only shows that the news has arrived before this member's own end. */
void news_tell_end(struct onward *ow, const struct news_end *end)
{
    static const double arrival_limit_s = 0.1;
    char host[RUNDIR_HOST_BYTES] = "";
    gethostname(host, sizeof host - 1);
    if (keeper_call_is_possible())
        json_decref(
            call_launcher(ow,
                          json_pack("{s:s, s:i, s:s, s:s, s:i, s:b, s:b, s:o*}", "kind", "rank_end",
                                    "rank", end->rank, "host", host, "ended", end->ended, "errno",
                                    end->cause > 0 ? end->cause : 0, "device", end->cause < 0,
                                    "early", end->is_early, "raised", json_string(end->raised)),
                          end->error, arrival_limit_s));
}

enum news_verdict news_tell_error(struct onward *ow, int32_t rank, const char *text,
                                  enum script_stage stage, int64_t restored_step, int errno_value)
{
    const char *value = "", *where = stage == SCRIPT_IN_RESTORE          ? "restore"
                                     : stage == SCRIPT_IN_REPEATED_SETUP ? "setup"
                                                                         : "step";
    json_t *answer =
        call_launcher(ow,
                      json_pack("{s:s, s:s, s:i, s:I, s:i}", "what", "error", "in", where, "rank",
                                rank, "step", (json_int_t)restored_step, "errno", errno_value),
                      text, answer_limit_s);
    json_unpack(answer, "{s:s}", "value", &value);
    enum news_verdict verdict = !strcmp(value, "end")       ? NEWS_END
                                : !strcmp(value, "restart") ? NEWS_RESTART
                                                            : NEWS_BLAME;
    json_decref(answer);
    return verdict;
}
