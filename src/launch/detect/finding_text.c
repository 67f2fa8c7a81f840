/* finding_text.c - see finding_text.h. */
#include "launch/detect/finding_text.h"

#include "base/message.h"
#include "base/words.h"

enum { MEMBER_BYTES = 160 };

static void name_worker(const struct beats_finding *finding, char *text, size_t text_bytes)
{
    const struct user_message *name =
        finding->rank >= 0 ? MESSAGE(WORKER, "%d %u %d %s", finding->rank, finding->member,
                                     finding->pid, finding->host)
        : finding->member == 0
            ? MESSAGE(NEWCOMER, "%d %s %s", finding->pid, finding->host, " that had not joined")
            : MESSAGE(MEMBER, "%u %d %s", finding->member, finding->pid, finding->host);
    snprintf(text, text_bytes, "%.*s", MEMBER_BYTES - 1, name->text);
}

void finding_describe(const struct beats_finding *finding, double hang_s, char *text,
                      size_t text_bytes)
{
    char member[MEMBER_BYTES];
    name_worker(finding, member, sizeof member);
    if (finding->kind == BEATS_SILENT_HOST)
        snprintf(text, text_bytes, "host %s was silent for %g s", finding->host, finding->limit_s);
    else if (finding->kind == BEATS_SILENT)
        snprintf(text, text_bytes, "%s was silent for %g s", member, finding->limit_s);
    else if (finding->kind == BEATS_STANDSTILL)
        snprintf(text, text_bytes, "all %ss waited for a transfer for %g s",
                 message_text(MESSAGE_WORKER_NOUN), finding->limit_s);
    else if (finding->kind == BEATS_STUCK)
        snprintf(text, text_bytes, "%s",
                 MESSAGE(ALL_STUCK, "%g %s", finding->limit_s,
                         finding->limit_s == hang_s ? " (--hang)" : "")
                     ->text);
    else
        snprintf(text, text_bytes, "%s did not end its step in %g s, while others waited for it",
                 member, finding->limit_s);
}

json_t *finding_encode_end(const struct beats_finding *finding)
{
    char how[MEMBER_BYTES];
    bool is_silent = finding->kind == BEATS_SILENT;
    snprintf(how, sizeof how, "%s for %g s (%s)", is_silent ? "stood still" : "hung",
             finding->limit_s,
             is_silent                ? "--detect"
             : finding->has_timed_out ? "until the others timed out"
                                      : "--hang");
    if (finding->kind == BEATS_STUCK || finding->kind == BEATS_STANDSTILL)
        return json_pack("{s:s}", "how", how);
    return json_pack("{s:i, s:s, s:s}", "rank", finding->rank, "host", finding->host, "how", how);
}

void finding_describe_late(const struct beats_finding *late, double hang_s, char *text,
                           size_t text_bytes)
{
    char who[MEMBER_BYTES];
    struct words words = words_start(text, text_bytes);
    long long step = late->step;
    name_worker(late, who, sizeof who);
    if (late->kind == BEATS_STANDSTILL)
        words_add(&words, "all workers have waited for a transfer in step %lld for %.0f s", step,
                  late->limit_s);
    else if (late->kind == BEATS_STUCK && !late->is_last_copy && late->worker_count > 1)
        words_add(&words,
                  "no worker has come back from step %lld for %.0f s: is it a slow step, or do "
                  "they wait for one another in calls of the program?%s",
                  step, late->limit_s,
                  hang_s < 0 ? " onward starts the task again if they stay idle" : "");
    else if (late->is_common)
        words_add(&words,
                  "%u of %u workers have been in step %lld for %.0f s, perhaps for a file server "
                  "(onward stacks)",
                  late->late_count, late->worker_count, step, late->limit_s);
    else
        words_add(&words, "%s has been in step %lld for %.0f s%s", who, step, late->limit_s,
                  late->worker_count > 1 ? ", and others wait for it" : "");
    if (late->kill_s == 0)
        return;
    if (late->is_last_copy)
        words_add(&words, ": a kill would lose the newest state, so onward waits up to %.0f s",
                  late->kill_s);
    else if (late->kind == BEATS_STANDSTILL)
        words_add(&words, ": mpirun starts again after %.0f s", late->kill_s);
    else if (late->kind == BEATS_HANG)
        words_add(&words, ": %s killed after %.0f s", late->is_common ? "they are" : "it is",
                  late->kill_s);
}
