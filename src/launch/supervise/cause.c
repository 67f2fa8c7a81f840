/* cause.c - see cause.h. */
#include "launch/supervise/cause.h"

#include <stdio.h>
#include <sys/wait.h>

#include "base/say.h"
#include "launch/supervise/supervision.h"

void cause_note_lost_host(struct supervision *s, const struct place *place, bool was_silent)
{
    char *text = s->cause.lost_host;
    if (*text)
        return;
    if (was_silent)
        snprintf(text, sizeof s->cause.lost_host, "host %.80s was silent for %g s",
                 place->host.name, s->settings->detect_s);
    else
        snprintf(text, sizeof s->cause.lost_host, "the connection to host %.80s broke",
                 place->host.name);
}

int64_t cause_newest_step(const struct supervision *s)
{
    int64_t step = s->watch.status.step;
    int64_t beaten = s->plain.settings ? -1 : beats_newest_step(s->detector.beats);
    int64_t lost = s->losses.count > 0 ? s->losses.step : -1;
    step = beaten > step ? beaten : step;
    return lost > step ? lost : step;
}

static bool has_lost_host(const struct supervision *s)
{
    return mpirun_lost_host(&s->mpirun) || s->cause.lost_host[0];
}

/* Returns the process whose exit ended the incarnation, or NULL if none is known. After the loss of
 * a host no process is blamed, because its processes died with it. */
static const struct process_exit *find_culprit(const struct supervision *s, enum outcome outcome)
{
    if (outcome == OUTCOME_CUT_OFF && s->detector.culprit.ended_s > 0)
        return &s->detector.culprit;
    if (outcome == OUTCOME_GONE && !has_lost_host(s) && !timing_has_opened(s) && !s->plain.settings)
        return exits_first(&s->detector.exits);
    return NULL;
}

static void describe_gone(const struct supervision *s, char *text, size_t text_bytes)
{
    char how[160], rank[160] = "";
    const struct process_exit *culprit = find_culprit(s, OUTCOME_GONE);
    child_describe(&s->mpirun.child, how, sizeof how);
    if (mpirun_lost_host(&s->mpirun))
        snprintf(how, sizeof how, "it lost its daemon on host %.100s",
                 mpirun_lost_host(&s->mpirun));
    if (!has_lost_host(s))
        ranks_describe(&s->plain.ranks, rank, sizeof rank);
    if (*rank)
        snprintf(text, text_bytes, "%s", rank);
    else if (culprit)
        exits_describe(culprit, -1, -1, text, text_bytes);
    else if (s->watch.seen)
        snprintf(text, text_bytes, "mpirun went down (%s)", how);
    else
        snprintf(text, text_bytes, "mpirun ended (%s) before the program opened its task", how);
}

static void describe_silence(const struct supervision *s, char *text, size_t text_bytes)
{
    char late[256];
    opening_describe_late(s, late, sizeof late);
    if (s->watch.seen)
        snprintf(text, text_bytes, "the controller was silent for %g s", timing_silent_limit_s(s));
    else
        snprintf(
            text, text_bytes,
            "the program did not open its task, and made no progress for %.3g s (--start-limit)%s",
            timing_start_limit_s(s), late);
}

static void describe(const struct supervision *s, enum outcome outcome, char *text,
                     size_t text_bytes)
{
    if (s->requests.yield.is_told || outcome == OUTCOME_OVERDUE)
        snprintf(text, text_bytes, "%s", s->requests.yield.cause);
    else if (outcome == OUTCOME_NEEDS_MPI)
        snprintf(text, text_bytes, "the program uses MPI itself, so it must run below mpirun");
    else if (outcome == OUTCOME_ENDED)
        snprintf(text, text_bytes, "%s", s->watch.status.text);
    else if (outcome == OUTCOME_HOST_LOST)
        snprintf(text, text_bytes, "%s", s->cause.lost_host);
    else if (outcome == OUTCOME_CUT_OFF || outcome == OUTCOME_UNSTARTED)
        snprintf(text, text_bytes, "%s", s->cause.cut_off);
    else if (outcome == OUTCOME_SILENT)
        describe_silence(s, text, text_bytes);
    else
        describe_gone(s, text, text_bytes);
}

void cause_describe_with_hosts(const struct supervision *s, char *text, size_t text_bytes,
                               json_t *lost)
{
    struct words words = words_start(text, text_bytes);
    words_add(&words, "%s", s->cause.text);
    for (uint32_t i = 0; i < s->places->count; i++) {
        const struct supervised_host *host = &s->supervisor.hosts[i];
        const struct place *place = &s->places->list[i];
        bool is_unwanted = host->standing != STANDING_LISTED && host->standing != STANDING_UNLISTED;
        if (host->share == 0 || supervisor_host_answers(host) || is_unwanted)
            continue;
        json_array_append_new(lost, json_string(place->host.name));
        words_add(&words, "; %s", place->reason);
    }
}

/* Processes that fail by themselves in the first start will fail again, unless a host may be the
 * cause. */
static bool may_be_accident(const struct supervision *s, enum outcome outcome,
                            const struct process_exit *culprit)
{
    return !s->places->is_alone || has_lost_host(s) || s->mpirun.was_killed ||
           (!culprit && mpirun_exited_with(&s->mpirun, 128 + SIGKILL)) ||
           WIFSIGNALED(s->mpirun.child.status) ||
           (culprit && (culprit->notice.signal || outcome == OUTCOME_CUT_OFF));
}

struct aftermath cause_weigh(struct supervision *s)
{
    char text[CAUSE_BYTES];
    enum outcome outcome = s->supervisor.run.outcome;
    const struct process_exit *culprit = find_culprit(s, outcome);
    const struct run_status *status = &s->watch.status;
    int64_t newest = cause_newest_step(s);
    int64_t step = newest > status->checkpoint_step ? newest : status->checkpoint_step;
    if (s->plain.settings)
        step = plain_account(s, has_lost_host(s));
    describe(s, outcome, s->cause.text, sizeof s->cause.text);
    s->cause.is_bad_input =
        !timing_has_opened(s) && (mpirun_exited_with(&s->mpirun, EXIT_USAGE) ||
                                  (culprit && culprit->notice.exit_status == EXIT_USAGE));
    if (s->timing.has_epoch || newest > s->starts.last_step)
        s->starts.last_step = newest;
    if (newest > s->starts.best_step)
        s->starts.best_step = newest;
    if (status->checkpoint_step > s->starts.best_checkpoint)
        s->starts.best_checkpoint = status->checkpoint_step;
    bool has_aborted = culprit && culprit->notice.request == NOTICE_ABORT &&
                       !s->cause.had_lost_daemon && !s->cause.lost_host[0];
    struct aftermath aftermath = {.is_complete = s->watch.complete,
                                  .is_poisoned = *s->losses.poison != '\0',
                                  .is_unrecorded = disk_full_find_end(s, text, sizeof text) >= 0,
                                  .is_bad_input =
                                      s->cause.is_bad_input || s->plain.is_final || has_aborted,
                                  .were_stuck = s->detector.is_stuck,
                                  .has_crashes = s->losses.crashes > 0,
                                  .may_be_accident = may_be_accident(s, outcome, culprit),
                                  .step = s->watch.seen ? step : -1,
                                  .checkpoint_step = status->checkpoint_step,
                                  .ran_s = timing_ran_s(&s->timing)};
    if (s->plain.settings && !s->plain.has_earned)
        aftermath.ran_s = 0;
    if (culprit && culprit->notice.request != NOTICE_REPEAT)
        aftermath.culprit = (struct culprit){true, culprit->notice.rank,
                                             culprit->notice.exit_status, culprit->notice.signal};
    if (s->losses.exits.is_poison)
        aftermath.culprit.exit_status = s->losses.exits.status;
    return aftermath;
}
