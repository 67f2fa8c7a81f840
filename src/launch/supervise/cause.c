/* cause.c - see cause.h. */
#include "launch/supervise/cause.h"

#include <stdio.h>
#include <sys/wait.h>

#include "base/say.h"
#include "launch/supervise/supervise_internal.h"

int64_t cause_newest_step(const struct supervisor *s)
{
    int64_t step = s->watch.status.step;
    int64_t beaten = s->plain.settings ? -1 : beats_newest_step(s->detector.beats);
    int64_t lost = s->losses.count > 0 ? s->losses.step : -1;
    step = beaten > step ? beaten : step;
    return lost > step ? lost : step;
}

bool cause_is_too_few(const struct supervisor *s, enum outcome outcome)
{
    return outcome == OUTCOME_ENDED && s->watch.status.exit_code == EXIT_TOO_FEW;
}

/* Returns the process whose exit ended the incarnation, or NULL if none is known. After the loss of
 * a host no process is blamed, because its processes died with it. */
static const struct process_exit *find_culprit(const struct supervisor *s, enum outcome outcome)
{
    bool lost_host = mpirun_lost(&s->mpirun, NULL);
    if (outcome == OUTCOME_CUT_OFF && s->detector.culprit.ended_s > 0)
        return &s->detector.culprit;
    if (outcome == OUTCOME_GONE && !lost_host && !timing_has_opened(s) && !s->plain.settings)
        return exits_first(&s->detector.exits);
    return NULL;
}

static void describe_gone(const struct supervisor *s, char *text, size_t text_bytes)
{
    char how[96], rank[160] = "";
    const struct process_exit *culprit = find_culprit(s, OUTCOME_GONE);
    child_describe(&s->mpirun.child, how, sizeof how);
    if (!mpirun_lost(&s->mpirun, NULL))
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

static void describe_late_start(const struct supervisor *s, char *text, size_t text_bytes)
{
    char late[256];
    opening_describe_late(s, late, sizeof late);
    snprintf(text, text_bytes, "the program did not open its task in %.3g s%s",
             timing_start_limit_s(s), late);
}

void cause_describe(const struct supervisor *s, enum outcome outcome, char *text, size_t text_bytes)
{
    if (s->restart.is_planned)
        snprintf(text, text_bytes, "%s", s->move.cause);
    else if (cause_is_too_few(s, outcome))
        snprintf(text, text_bytes, "%s", s->watch.status.text);
    else if (outcome == OUTCOME_CUT_OFF || outcome == OUTCOME_UNSTARTED)
        snprintf(text, text_bytes, "%s", s->cut_off);
    else if (outcome == OUTCOME_SILENT && s->watch.seen)
        snprintf(text, text_bytes, "the controller was silent for %g s", timing_silent_limit_s(s));
    else if (outcome == OUTCOME_SILENT)
        describe_late_start(s, text, text_bytes);
    else
        describe_gone(s, text, text_bytes);
}

void cause_describe_losses(const struct supervisor *s, int64_t step, char *text, size_t text_bytes)
{
    losses_describe(&s->losses, s->settings->rundir, step, text, text_bytes);
}

bool cause_is_bad_input(const struct supervisor *s, enum outcome outcome)
{
    const struct process_exit *culprit = find_culprit(s, outcome);
    if (timing_has_opened(s))
        return false;
    return (mpirun_exited_with(&s->mpirun, EXIT_USAGE)) ||
           (culprit && culprit->notice.exit_status == EXIT_USAGE);
}

/* If the same rank exits twice with the same status at the same step, every restart would fail
 * alike. Deaths by signal do not count, because a signal may come from outside the program. */
static bool is_repeated(struct supervisor *s, const struct process_exit *culprit)
{
    struct blame before = s->blame;
    s->blame = (struct blame){.is_known = culprit != NULL};
    if (!culprit)
        return false;
    s->blame.rank = culprit->notice.rank;
    s->blame.exit_status = culprit->notice.exit_status;
    s->blame.signal = culprit->notice.signal;
    s->blame.step = cause_newest_step(s);
    return before.is_known && culprit->notice.signal == 0 && before.signal == 0 &&
           before.rank == s->blame.rank && before.exit_status == s->blame.exit_status &&
           before.step == s->blame.step;
}

/* A restart is useless if the processes failed by themselves in the first start, unless a host may
 * be the cause. */
static bool is_hopeless(const struct supervisor *s, enum outcome outcome,
                        const struct process_exit *culprit)
{
    bool has_begun =
        outcome == OUTCOME_UNSTARTED || timing_has_opened(s) || s->result->restarts > 0;
    bool may_be_host =
        s->settings->allotment->places.count > 0 && WIFEXITED(s->mpirun.child.status);
    bool is_accident = WIFSIGNALED(s->mpirun.child.status) ||
                       (culprit && (culprit->notice.signal || outcome == OUTCOME_CUT_OFF));
    return !has_begun && !may_be_host && !is_accident;
}

void cause_refuses(struct supervisor *s, enum outcome outcome, char *why, size_t why_bytes)
{
    char losses[256];
    const struct process_exit *culprit = find_culprit(s, outcome);
    bool is_again = is_repeated(s, culprit);
    why[0] = '\0';
    if (cause_is_bad_input(s, outcome) || is_hopeless(s, outcome, culprit)) {
        snprintf(why, why_bytes, "it is not started again");
    } else if (is_again) {
        snprintf(why, why_bytes, "it did so in the start before, too, and is not started again");
    } else if (s->plain.settings && s->budget.stuck >= BUDGET_STUCK_LIMIT) {
        snprintf(why, why_bytes, "no new restart file was written in %d incarnations",
                 s->budget.stuck);
    } else if (s->budget.stuck >= BUDGET_STUCK_LIMIT) {
        cause_describe_losses(s, s->budget.best_step, losses, sizeof losses);
        snprintf(why, why_bytes, "no step was completed after step %lld in %d incarnations%s%s",
                 (long long)s->budget.best_step, s->budget.stuck, *losses ? ", " : "", losses);
    } else if (!budget_allows(&s->budget)) {
        snprintf(why, why_bytes, "no restart is left (--max-restarts)");
    }
}
