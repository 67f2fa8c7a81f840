/* events.c - records the facts that events bring. task_states.c acts on them at the next tick. */
#include <stddef.h>

#include "core/supervisor/internal.h"

void supervisor_init(struct supervisor *s, const struct supervisor_policy *policy, double now_s)
{
    *s = (struct supervisor){.policy = *policy,
                             .state = TASK_REACHING,
                             .now_s = now_s,
                             .ticked_s = now_s,
                             .since_s = now_s,
                             .run.outcome = OUTCOME_NONE,
                             .budget.max = policy->max_restarts};
}

void supervisor_emit(struct supervisor *s, enum supervisor_action_type type, uint32_t host,
                     uint32_t count, bool flag)
{
    s->actions->list[s->actions->count++] = (struct supervisor_action){type, host, count, flag};
}

void supervisor_note_outcome(struct supervisor *s, enum outcome outcome)
{
    if (outcome < s->run.outcome)
        s->run.outcome = outcome;
}

static void record_of_host(struct supervisor *s, const struct supervisor_event *event)
{
    struct supervised_host *host = &s->hosts[event->host];
    switch (event->type) {
    case SUPERVISOR_HOST_LISTED:
        s->host_count += event->host == s->host_count;
        host->slots = event->count;
        host->is_local = event->flag;
        break;
    case SUPERVISOR_HOST_STANDING:
        host->standing = event->standing;
        host->is_drained = event->flag;
        break;
    case SUPERVISOR_HOST_SPARE:
        host->is_spare = event->flag;
        break;
    case SUPERVISOR_HOST_WANTED:
        host->standing = STANDING_LISTED;
        host->is_wanted = !supervisor_host_answers(host);
        host->has_older_attempt = host->state == HOST_REACHING;
        host->retry_at_s = host->retry_s = 0;
        break;
    case SUPERVISOR_HOST_INHERITED:
        host->share = event->count;
        host->has_copies = host->may_be_orphan = event->count > 0;
        host->is_awaited = !event->flag;
        break;
    case SUPERVISOR_HOST_ANSWERED:
        if (host->state == HOST_REACHING)
            host->programs = event->count;
        host->has_answer = true;
        host->heard_s = s->now_s;
        break;
    case SUPERVISOR_HOST_DELAYED:
        if (host->state == HOST_SWEEPING || host->state == HOST_PARTING ||
            host->state == HOST_REACHING)
            host->since_s = s->now_s;
        break;
    case SUPERVISOR_HOST_FAILED:
        host->has_failed = true;
        host->is_unknown = event->flag;
        break;
    case SUPERVISOR_DAEMON_LOST:
        host->daemon_lost_s = s->now_s;
        host->has_lost_daemon = true;
        break;
    case SUPERVISOR_HOST_PROGRAMS:
        host->ready = event->count;
        host->relays = event->relays;
        break;
    default:
        host->heard_s = s->now_s;
    }
}

/* A signal needs a request written. So does an operator's stop that the launcher took before the
 * first lineup, because the task may still get one. */
static void record_stop(struct supervisor *s, bool by_signal)
{
    struct stop_request *stop = &s->stop;
    stop->came_while_waiting |= s->state == TASK_WAITING_FOR_HOSTS;
    if (by_signal ? stop->by_signal : stop->is_asked)
        return;
    stop->is_asked = true;
    stop->by_signal = by_signal;
    stop->is_unsent = by_signal || supervisor_has_nothing_to_save(s);
    stop->asked_s = s->now_s;
}

/* The user has not asked for this minimum, and so had no reason to ask for a wait either. */
static void raise_minimum(struct supervisor_policy *policy, uint32_t least_workers)
{
    static const double default_wait_s = 600;
    if (least_workers <= policy->min_workers || least_workers == 1)
        return;
    policy->min_workers = least_workers;
    policy->wait_s = policy->wait_s > 0 ? policy->wait_s : default_wait_s;
}

static void record_of_run(struct supervisor *s, const struct supervisor_event *event)
{
    switch (event->type) {
    case SUPERVISOR_PROGRESS:
        s->run.progress = event->progress;
        if (s->run.setup_s == 0 && event->progress.has_lineup)
            s->run.setup_s = s->now_s - s->run.begun_s;
        if (!s->stop.only_saves)
            raise_minimum(&s->policy, event->progress.least_workers);
        break;
    case SUPERVISOR_OUTCOME: /* The first news of an end starts the kills, whose news is moot. */
        if (s->state >= TASK_SETTLING && event->outcome > OUTCOME_ENDED)
            break;
        supervisor_note_outcome(s, event->outcome);
        s->run.linger_s = event->linger_s > s->run.linger_s ? event->linger_s : s->run.linger_s;
        break;
    case SUPERVISOR_MPIRUN_EXITED:
        s->run.has_exited = true;
        break;
    case SUPERVISOR_AFTERMATH:
        s->run.aftermath = event->aftermath;
        s->run.has_aftermath = true;
        s->policy.is_flushable = event->aftermath.is_flushable;
        s->has_had_lineup |= s->run.progress.has_lineup;
        if (event->aftermath.step > s->furthest_step)
            s->furthest_step = event->aftermath.step;
        if (s->run.progress.has_lineup && event->aftermath.step >= 0)
            s->has_unsaved_steps = !event->aftermath.is_stateless && event->aftermath.step > 0 &&
                                   event->aftermath.step > event->aftermath.checkpoint_step;
        break;
    case SUPERVISOR_STANDBY_FAILED:
        s->changeover.has_failed = true;
        break;
    case SUPERVISOR_YIELD_TAKEN:
        s->changeover.is_taken = true;
        break;
    case SUPERVISOR_WORK_SEEN:
        hang_note_work(s, s->now_s);
        break;
    case SUPERVISOR_FLUSHED:
        s->is_flushing = false;
        s->has_unsaved_steps &= !event->flag || supervisor_is_running(s);
        break;
    default:
        s->changeover.is_dropped = true;
    }
}

/* A launcher that takes over begins in the middle of a restart, with steps that are not saved. */
static void inherit(struct supervisor *s, uint32_t used_restarts)
{
    s->state = TASK_GATHERING;
    s->starts = 1;
    s->furthest_step = 1; /* at least */
    s->run.progress.has_lineup = s->has_had_lineup = s->has_unsaved_steps = true;
    s->budget.used = (int)used_restarts;
    s->next = (struct next_start){.is_free = true, .is_takeover = true};
}

static void record(struct supervisor *s, const struct supervisor_event *event)
{
    switch (event->type) {
    case SUPERVISOR_TICK:
        break;
    case SUPERVISOR_WANT:
        s->wanted = event->count;
        break;
    case SUPERVISOR_INHERIT:
        inherit(s, event->count);
        break;
    case SUPERVISOR_ORPHANS:
    case SUPERVISOR_SPLIT:
        majority_record(s, event);
        break;
    case SUPERVISOR_JOB_END:
        s->policy.job_end_s = event->now_s + event->linger_s;
        break;
    case SUPERVISOR_HURRY:
        s->refill.is_asked = true;
        break;
    case SUPERVISOR_HOST_LISTED:
    case SUPERVISOR_HOST_STANDING:
    case SUPERVISOR_HOST_INHERITED:
    case SUPERVISOR_HOST_WANTED:
    case SUPERVISOR_HOST_SPARE:
    case SUPERVISOR_HOST_HEARD:
    case SUPERVISOR_HOST_DELAYED:
    case SUPERVISOR_HOST_ANSWERED:
    case SUPERVISOR_HOST_FAILED:
    case SUPERVISOR_DAEMON_LOST:
    case SUPERVISOR_HOST_PROGRAMS:
        if (event->host < SUPERVISOR_MAX_HOSTS && event->host <= s->host_count)
            record_of_host(s, event);
        break;
    case SUPERVISOR_PROGRESS:
    case SUPERVISOR_OUTCOME:
    case SUPERVISOR_MPIRUN_EXITED:
    case SUPERVISOR_AFTERMATH:
    case SUPERVISOR_STANDBY_FAILED:
    case SUPERVISOR_YIELD_TAKEN:
    case SUPERVISOR_YIELD_DROPPED:
    case SUPERVISOR_WORK_SEEN:
    case SUPERVISOR_FLUSHED:
        record_of_run(s, event);
        break;
    case SUPERVISOR_CLAIMED:
    case SUPERVISOR_DISK_FULL:
        s->next.claim = event->type == SUPERVISOR_CLAIMED ? CLAIM_MADE : CLAIM_DISK_FULL;
        break;
    case SUPERVISOR_STOP:
        record_stop(s, event->flag);
        break;
    case SUPERVISOR_STOP_TAKEN:
        s->stop.is_taken = true;
        break;
    case SUPERVISOR_STOP_FAILED:
        s->stop.has_failed = true;
        break;
    case SUPERVISOR_INTERRUPT:
        s->stop.is_interrupted = true;
        break;
    case SUPERVISOR_ERROR:
        s->has_error = true;
        break;
    }
}

void supervisor_step(struct supervisor *s, const struct supervisor_event *event,
                     struct supervisor_actions *actions)
{
    s->now_s = event->now_s;
    record(s, event);
    if (event->type != SUPERVISOR_TICK)
        return;
    actions->count = 0;
    s->actions = actions;
    majority_note_pause(s);
    host_states_review(s);
    task_review(s);
    s->actions = NULL;
    s->ticked_s = s->now_s;
}
