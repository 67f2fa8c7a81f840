/* launcher.c - passes events to the supervisor, and carries out its actions. */
#include "cluster.h"

enum { MOST_TICKS = 24 };

bool disk_is_full(const struct cluster *c)
{
    return c->now_s < c->disk.full_until_s;
}

void launcher_pass(struct cluster *c, struct supervisor_event event)
{
    event.now_s = c->now_s;
    c->events++;
    if (c->verbose)
        tell_event(c, &event);
    supervisor_step(c->supervisor, &event, NULL);
}

void launcher_tell(struct cluster *c, enum supervisor_event_type type)
{
    launcher_pass(c, (struct supervisor_event){.type = type});
}

static void claim(struct cluster *c)
{
    c->disk.is_claimed = !c->disk.is_usurped && !disk_is_full(c);
    enum supervisor_event_type refusal =
        c->disk.is_usurped ? SUPERVISOR_ERROR : SUPERVISOR_DISK_FULL;
    if (c->disk.is_claimed)
        c->history.disk_fails_s = 0;
    else if (c->history.disk_fails_s == 0)
        c->history.disk_fails_s = c->now_s;
    launcher_tell(c, c->disk.is_claimed ? SUPERVISOR_CLAIMED : refusal);
}

static void start(struct cluster *c, bool from_standby)
{
    if (from_standby) {
        c->run = c->standby;
        c->standby = (struct mpirun){.phase = PHASE_NONE};
        c->run.begun_s = c->now_s;
    } else {
        mpirun_start(c, &c->run);
    }
    c->history.starts++;
    c->disk.is_claimed = false;
    for (uint32_t i = 0; i < c->machine_count; i++)
        if (c->run.shares[i] == 0 && c->machines[i].standing == STANDING_UNLISTED)
            c->machines[i].standing = STANDING_RETIRED;
    if (from_standby || c->failing_starts == 0)
        return;
    c->failing_starts--;
    mpirun_fail(c, &c->run, OUTCOME_UNSTARTED, 0);
    launcher_pass(
        c, (struct supervisor_event){.type = SUPERVISOR_OUTCOME, .outcome = OUTCOME_UNSTARTED});
}

/* A standby that fails either exits or never gets ready. */
static void start_standby(struct cluster *c)
{
    mpirun_start(c, &c->standby);
    if (c->failing_standbys == 0)
        return;
    c->failing_standbys--;
    if (draw_chance(c, 70))
        mpirun_fail(c, &c->standby, OUTCOME_GONE, 1);
    else
        c->standby.ready_s = draw_time(c, c->policy.start_s, 2 * c->policy.start_s);
}

static void kill_mpirun(struct cluster *c)
{
    struct mpirun *run = &c->run;
    struct aftermath after = run->aftermath;
    after.is_complete = c->disk.is_complete;
    after.were_stuck = c->now_s < run->stuck_until_s;
    after.step = run->has_lineup ? run->step : -1;
    after.checkpoint_step = c->disk.checkpoint_step;
    after.is_flushable = c->has_copies && c->disk.epoch > 0;
    after.ran_s = c->now_s - run->begun_s;
    run->phase = PHASE_NONE; /* The rest stays for the judge. */
    launcher_pass(c, (struct supervisor_event){.type = SUPERVISOR_AFTERMATH, .aftermath = after});
    /* The kill is news too, and must not change the outcome. */
    launcher_pass(c,
                  (struct supervisor_event){.type = SUPERVISOR_OUTCOME, .outcome = OUTCOME_GONE});
}

static void ask(struct cluster *c, bool to_stop, bool is_handover)
{
    if (disk_is_full(c)) {
        c->history.has_stop_failed |= to_stop;
        launcher_tell(c, to_stop ? SUPERVISOR_STOP_FAILED : SUPERVISOR_YIELD_DROPPED);
    } else if (to_stop) {
        c->disk.has_stop = true;
    } else {
        c->disk.has_yield = true;
        c->disk.is_handover = is_handover;
    }
}

static void begin_flush(struct cluster *c)
{
    c->history.flush_s = c->now_s;
    if (c->has_copies)
        c->flushed_s = draw_time(c, 0.01, draw_chance(c, 90) ? 1 : 20);
    else
        launcher_tell(c, SUPERVISOR_FLUSHED);
}

/* A host counts only if it has answered throughout. */
static void end_flush(struct cluster *c)
{
    c->history.has_flush_failed = disk_is_full(c) || c->disk.is_usurped;
    for (const struct machine *m = c->machines; m < c->machines + c->machine_count; m++)
        if (!c->history.has_flush_failed && m->has_keeper && m->health == HEALTH_GOOD &&
            m->linked_s < c->history.flush_s && m->copy_step > c->disk.checkpoint_step &&
            m->copy_step > 0)
            c->disk.checkpoint_step = m->copy_step;
    c->flushed_s = 0;
    launcher_pass(c, (struct supervisor_event){.type = SUPERVISOR_FLUSHED,
                                               .flag = c->disk.checkpoint_step >= c->history.step});
}

static void carry_out(struct cluster *c, const struct supervisor_action *action)
{
    switch (action->type) {
    case DO_REACH:
        machine_order(c, action->host, ORDER_REACH);
        break;
    case DO_SWEEP:
        machine_order(c, action->host, ORDER_SWEEP);
        break;
    case DO_PART:
        machine_order(c, action->host, ORDER_PART);
        break;
    case DO_DROP:
    case DO_RELEASE:
        machine_unlink(c, action->host);
        break;
    case DO_GO_ON_WITHOUT:
        c->run.is_unannounced[action->host] = false;
        break;
    case DO_PROGRAMS:
        machine_run_programs(c, action->host, action->count);
        break;
    case DO_LOOK_FOR_WORK:
        if (c->run.idle_since_s == 0 && !action->flag)
            launcher_tell(c, SUPERVISOR_WORK_SEEN);
        break;
    case DO_TELL_HANG:
        c->run.is_told_idle = true;
        c->run.is_killed_as_hung = action->flag && mpirun_is_alive(&c->run);
        if (action->flag)
            mpirun_fail(c, &c->run, OUTCOME_CUT_OFF, 0);
        break;
    case DO_FLUSH:
        begin_flush(c);
        break;
    case DO_CLAIM:
        claim(c);
        break;
    case DO_START:
        if (action->flag)
            mpirun_forget(&c->run);
        start(c, action->flag);
        break;
    case DO_START_STANDBY:
        start_standby(c);
        break;
    case DO_KILL_STANDBY:
        machines_soil(c, &c->standby);
        mpirun_forget(&c->standby);
        break;
    case DO_ASK_STOP:
    case DO_ASK_YIELD:
        ask(c, action->type == DO_ASK_STOP, action->flag);
        break;
    case DO_WITHDRAW_YIELD:
        launcher_tell(c, c->disk.has_yield ? SUPERVISOR_YIELD_DROPPED : SUPERVISOR_YIELD_TAKEN);
        c->disk.has_yield = false;
        break;
    case DO_TAKE_STOCK:
        machines_soil(c, &c->run);
        break;
    case DO_KILL_MPIRUN:
        kill_mpirun(c);
        break;
    default: /* The other actions only tell the user. */
        break;
    }
}

/* Returns whether anything happened. */
static bool tick(struct cluster *c)
{
    static struct supervisor_actions actions;
    enum task_state before = c->supervisor->state;
    struct supervisor_event event = {.type = SUPERVISOR_TICK, .now_s = c->now_s};
    supervisor_step(c->supervisor, &event, &actions);
    c->events++;
    bool has_moved = c->supervisor->state != before;
    if (has_moved)
        tell(c, "= %s", supervisor_state_name(c->supervisor->state));
    if (has_moved && c->supervisor->state == TASK_SETTLING)
        c->run.owes_stop = c->history.stop_s > 0;
    for (uint32_t i = 0; i < actions.count && !c->failure[0]; i++) {
        if (c->verbose)
            tell_action(c, &actions.list[i]);
        judge_action(c, &actions.list[i]);
        carry_out(c, &actions.list[i]);
    }
    /* The actions take time, so that news can come between any two states. */
    if (has_moved && !c->is_waking) {
        schedule_surprise(c);
        c->now_s += 0.01 * draw_below(c, 10);
        machines_turn(c);
    }
    return has_moved || actions.count > 0;
}

/* Long turns save time while nothing happens. They stay too short to count as a pause. */
void launcher_turn(struct cluster *c)
{
    bool is_quiet = c->now_s - c->busy_s > 2;
    c->now_s = draw_time(c, is_quiet ? 0.6 : 0.02, is_quiet ? 1.1 : 0.4);
    c->is_waking = false;
    schedule_turn(c);
    machines_turn(c);
    mpiruns_turn(c);
    judge_idleness(c);
    if (c->flushed_s > 0 && c->now_s >= c->flushed_s)
        end_flush(c);
    for (uint32_t ticks = 0; !c->failure[0] && tick(c); ticks++) {
        c->busy_s = c->now_s;
        if (ticks == MOST_TICKS)
            judge_fail(c, "the supervisor does not come to rest");
    }
}
