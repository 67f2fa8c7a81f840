/* conclusion.c - decides whether the task ends after an incarnation, or restarts. */
#include "core/supervisor/internal.h"

/* A program that is just opening its task gets early_s to take a request to stop. */
static const double early_s = 1;
/* Slurm allows 30 s after the job's time limit (KillWait). The second half is reserved for killing
 * leftovers and requeueing the job. A job that still runs after more_time_s must have had its limit
 * extended. */
static const double job_grace_s = 15, more_time_s = 60;
/* A flush may use some of that second half. */
static const double flush_grace_s = 22;
/* Losses this soon after a restart count as part of the outage that caused the restart. */
static const double same_outage_s = 1;

/* A resident program may hold a state of which its host has no copy. */
bool conclusion_relies_on_flush(const struct supervisor *s)
{
    return s->policy.is_flushable && !s->policy.is_resident;
}

/* After a restart, completed steps may exist only in the hosts' memory. */
bool supervisor_has_nothing_to_save(const struct supervisor *s)
{
    return (s->starts == 1 || conclusion_relies_on_flush(s)) && !s->policy.is_plain &&
           !s->run.progress.has_lineup;
}

static bool is_stopped_early(const struct supervisor *s)
{
    return s->stop.is_asked && s->now_s - s->stop.asked_s > early_s &&
           supervisor_has_nothing_to_save(s);
}

static bool has_no_time(const struct supervisor *s, double grace_s)
{
    double past_end_s = s->now_s - s->policy.job_end_s;
    bool job_ends = s->policy.job_end_s != 0 && past_end_s > grace_s && past_end_s < more_time_s;
    return s->stop.is_interrupted || (s->stop.is_asked && job_ends);
}

bool conclusion_must_kill(const struct supervisor *s)
{
    const struct stop_request *stop = &s->stop;
    bool is_overdue = s->now_s - stop->asked_s > (stop->is_taken ? TAKEN_STOP_S : s->policy.stop_s);
    return has_no_time(s, job_grace_s) || is_stopped_early(s) ||
           (stop->is_asked && (stop->has_failed || is_overdue));
}

/* Members that stop in order have written their newest step. */
bool conclusion_wants_flush(const struct supervisor *s)
{
    bool has_saved = s->ending == ENDING_AS_REPORTED && s->run.progress.is_resumable &&
                     s->run.aftermath.checkpoint_step >= s->run.aftermath.step;
    return s->ending != ENDING_COMPLETE && !has_saved && !s->policy.is_plain &&
           !s->next.census.is_outnumbered && !has_no_time(s, flush_grace_s);
}

/* An ending drops the state of resident programs, and the copies on leaving hosts. Members that end
 * in order have saved or tried to, and their programs exit. Stuck workers cannot answer. Hosts that
 * outnumber this launcher's may be going on with the task. */
bool conclusion_allows_saving(const struct supervisor *s, enum task_ending ending)
{
    bool has_left = ending == ENDING_COMPLETE || ending == ENDING_UNRECORDED ||
                    (ending == ENDING_AS_REPORTED && !s->run.progress.is_too_few);
    bool drops_state = s->policy.is_resident;
    for (const struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++)
        drops_state |= host->is_held_back;
    bool are_stuck = ending == ENDING_STOPPED_ABRUPTLY && s->run.aftermath.were_stuck;
    return drops_state && !s->stop.only_saves && !has_left && !are_stuck && !s->has_error &&
           !has_no_time(s, job_grace_s) &&
           !(ending == ENDING_KILLED && s->next.census.is_outnumbered);
}

enum task_ending conclusion_of_kill(const struct supervisor *s)
{
    if (!is_stopped_early(s))
        return ENDING_KILLED;
    return s->starts == 1 ? ENDING_STOPPED_EARLY : ENDING_STOPPED_ABRUPTLY;
}

/* A hand-over writes no checkpoint. If a stop came too late for the old controller, the next one
 * must save the state. */
bool conclusion_has_yielded(const struct supervisor *s)
{
    bool is_stopped = s->stop.is_asked && (s->stop.is_taken || !s->changeover.is_handover);
    return s->run.outcome == OUTCOME_ENDED && s->changeover.is_asked && !is_stopped &&
           s->run.progress.is_resumable;
}

static bool is_planned(const struct supervisor *s)
{
    return conclusion_has_yielded(s) || s->run.outcome == OUTCOME_OVERDUE ||
           s->run.outcome == OUTCOME_NEEDS_MPI;
}

bool conclusion_is_outage(const struct supervisor *s)
{
    const struct aftermath *after = &s->run.aftermath;
    return !after->is_wanted && !is_planned(s) &&
           supervisor_sees_outage(s, &after->failure, after->step);
}

/* A program that gives up over a missing file gets one more start at each step. If that start fails
 * earlier, the file system is away. */
static bool is_in_doubt(const struct supervisor *s)
{
    const struct aftermath *after = &s->run.aftermath;
    return after->failure.lacks_file && after->step > 0 && s->doubted_step != after->step + 1 &&
           s->policy.outage_s > 0 && budget_allows(&s->budget);
}

enum task_ending conclusion_of_outcome(const struct supervisor *s)
{
    const struct aftermath *after = &s->run.aftermath;
    enum outcome outcome = s->run.outcome;
    if (outcome == OUTCOME_COMPLETE || after->is_complete)
        return ENDING_COMPLETE;
    if (s->has_error)
        return ENDING_ERROR;
    bool must_stop = s->stop.is_asked && conclusion_relies_on_flush(s);
    if (is_planned(s))
        return must_stop ? ENDING_STOPPED_ABRUPTLY : ENDING_NONE;
    if (conclusion_is_outage(s))
        return ENDING_NONE;
    if (after->is_poisoned && !is_in_doubt(s))
        return ENDING_POISON;
    /* A task with too few workers may find room for replacements in a restart, unless the program
     * needs more than the user has asked for. */
    bool may_be_filled = s->run.progress.is_too_few && s->run.progress.least_workers <= s->wanted;
    if (outcome == OUTCOME_ENDED && (s->stop.by_signal || !may_be_filled))
        return ENDING_AS_REPORTED;
    if (outcome == OUTCOME_KILLED || conclusion_must_kill(s))
        return conclusion_of_kill(s);
    if (outcome == OUTCOME_GONE && after->is_unrecorded)
        return ENDING_UNRECORDED;
    /* A batch system's signal may reach a host so late that it ends the next mpirun too. */
    int more_restarts = s->policy.by_batch && s->policy.has_lease;
    /* Workers that were stuck would get stuck again before they saved anything. */
    if (must_stop || (s->stop.is_asked && (after->were_stuck || s->stop.restarts > more_restarts)))
        return ENDING_STOPPED_ABRUPTLY;
    return ENDING_NONE;
}

/* A rack that fails host by host can cut several restarts short. The number of hosts must fall each
 * time, so hosts that come and go get no free restarts. */
static bool is_same_outage(struct supervisor *s)
{
    const struct task_progress *progress = &s->run.progress;
    uint32_t used = 0, answering = 0;
    for (const struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++) {
        used += host->share > 0;
        answering += host->share > 0 && supervisor_host_answers(host);
    }
    bool was_brief =
        progress->has_status ? s->run.aftermath.ran_s < same_outage_s : !progress->has_opened;
    bool has_shrunk = used < s->hosts_before;
    s->hosts_before = used;
    return s->run.was_recovery && was_brief && has_shrunk && answering > 0 && answering < used;
}

bool supervisor_sees_bug(const struct supervisor *s, const struct program_failure *failure,
                         int64_t step)
{
    return failure->is_known && !failure->may_be_host && failure->signature != 0 &&
           failure->signature == s->blamed_signature && step == s->blamed_step;
}

/* Of a culprit, deaths by signal do not count, because a signal may come from outside. */
static bool is_repeated(struct supervisor *s)
{
    const struct aftermath *after = &s->run.aftermath;
    struct culprit before = s->blamed, now = after->culprit;
    bool is_again = supervisor_sees_bug(s, &after->failure, after->step) ||
                    (before.is_known && now.is_known && before.signal == 0 && now.signal == 0 &&
                     before.rank == now.rank && before.exit_status == now.exit_status &&
                     s->blamed_step == after->step);
    s->blamed = now;
    s->blamed_step = after->step;
    s->blamed_signature = after->failure.is_known ? after->failure.signature : 0;
    return is_again;
}

static enum task_ending find_refusal(struct supervisor *s)
{
    const struct aftermath *after = &s->run.aftermath;
    bool is_again = is_repeated(s);
    bool has_begun =
        s->run.outcome == OUTCOME_UNSTARTED || s->run.progress.has_opened || s->starts > 1;
    bool may_be_accident = after->may_be_accident || s->run.outcome == OUTCOME_HOST_LOST;
    bool is_doubted = is_in_doubt(s);
    s->doubted_step = is_doubted ? after->step + 1 : s->doubted_step;
    if (after->is_bad_input || (after->is_aborted && !is_doubted) ||
        (!has_begun && !may_be_accident))
        return ENDING_HOPELESS;
    if (is_again)
        return ENDING_REPEATED;
    if (s->budget.stuck >= BUDGET_STUCK_LIMIT)
        return ENDING_STUCK;
    return budget_allows(&s->budget) ? ENDING_NONE : ENDING_NO_BUDGET;
}

enum task_ending conclusion_of_restart(struct supervisor *s)
{
    const struct aftermath *after = &s->run.aftermath;
    if (conclusion_is_outage(s))
        return outage_account(s);
    s->next.is_planned = is_planned(s) || after->is_wanted;
    s->next.is_free = s->next.is_planned || is_same_outage(s);
    s->policy.is_resident &= s->run.outcome != OUTCOME_NEEDS_MPI;
    if (s->next.is_free)
        return ENDING_NONE;
    /* A failure to start mpirun does not show that the task is stuck. */
    if (s->run.outcome != OUTCOME_UNSTARTED)
        budget_account(&s->budget, after->step, after->checkpoint_step, after->ran_s);
    /* The pause spares the machines costly starts in a row, so the time of a useful incarnation
     * counts towards it. Resident programs do not start. */
    double pause_s = budget_pause_s(&s->budget) - (s->budget.stuck > 0 ? 0 : after->ran_s);
    if (pause_s > 0 && (!s->policy.is_resident || s->budget.stuck > 0))
        s->next.not_before_s += pause_s;
    enum task_ending refusal = find_refusal(s);
    if (refusal == ENDING_NONE)
        return ENDING_NONE;
    /* The status "too few workers" stays unless the program is at fault: other hosts may help.
     * The start that first reached a step has failed there too, although it was not stuck. */
    int starts_at_step = s->budget.stuck + 1;
    bool is_program = (starts_at_step >= BUDGET_STUCK_LIMIT && after->has_crashes) ||
                      (refusal == ENDING_REPEATED && after->failure.is_known);
    if (s->run.outcome == OUTCOME_ENDED && !is_program)
        return ENDING_AS_REPORTED;
    return s->stop.by_signal ? conclusion_of_kill(s) : refusal;
}
