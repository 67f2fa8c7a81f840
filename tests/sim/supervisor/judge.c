/* judge.c - holds the supervisor's actions against what really happened in the cluster. */
#include <stdarg.h>
#include <stdio.h>

#include "cluster.h"

enum { MOST_REACHES_A_MINUTE = 12, EXIT_RESUMABLE = 75 };

void judge_fail(struct cluster *c, const char *format, ...)
{
    va_list arguments;
    if (c->failure[0])
        return; /* The first failure is the cause. */
    va_start(arguments, format);
    vsnprintf(c->failure, sizeof c->failure, format, arguments);
    va_end(arguments);
}

static void require(struct cluster *c, bool holds, const char *otherwise)
{
    if (!holds)
        judge_fail(c, "%s", otherwise);
}

/* Whether the host has had no fault since the launcher linked it. */
static bool is_sound(const struct machine *machine)
{
    return machine->has_link && machine->health == HEALTH_GOOD && machine->closes_s == 0 &&
           machine->good_since_s < machine->linked_s;
}

/* Totals the slots of the eligible hosts that have had no fault since since_s. */
static uint32_t count_good_slots(const struct cluster *c, double since_s)
{
    uint32_t slots = 0;
    for (const struct machine *m = c->machines; m < c->machines + c->machine_count; m++)
        if (m->health == HEALTH_GOOD && m->good_since_s < since_s && machine_is_eligible(m))
            slots += m->slots;
    return slots;
}

/* Even a task that is not refilled by itself gets the members that an operator has just asked for.
 */
static uint32_t count_owed_members(const struct cluster *c)
{
    double asked_s = c->history.asked_s;
    uint32_t slots = 0;
    for (const struct machine *m = c->machines; m < c->machines + c->machine_count; m++) {
        bool was_ready = (m->named_s == asked_s && m->good_since_s == asked_s) ||
                         (is_sound(m) && m->linked_s < asked_s - 5);
        bool is_owed = c->policy.refills || (asked_s > 0 && was_ready);
        if (is_owed && m->health == HEALTH_GOOD && m->standing == STANDING_LISTED)
            slots += m->slots;
    }
    return slots < c->wanted ? slots : c->wanted;
}

bool judge_is_whole(const struct cluster *c)
{
    uint32_t owed = count_owed_members(c);
    for (uint32_t i = 0; i < c->machine_count; i++) {
        const struct machine *machine = &c->machines[i];
        if ((machine->standing == STANDING_LEAVING && machine->has_link) ||
            machine->programs > c->run.shares[i])
            return false;
    }
    /* The wait shows whether the supervisor leaves a whole task alone. */
    return mpirun_count_members(&c->run, false) >= owed && c->now_s - c->run.begun_s > 5;
}

static void judge_reach(struct cluster *c, struct machine *machine)
{
    require(c, !machine->has_link, "a host gets a second keeper");
    require(c, machine_is_eligible(machine), "an unwanted host is reached");
    if (c->now_s - machine->counted_s > 60) {
        machine->counted_s = c->now_s;
        machine->reaches = 0;
    }
    require(c, ++machine->reaches <= MOST_REACHES_A_MINUTE + c->history.faults + c->history.starts,
            "a host is reached again and again");
}

static void judge_programs(struct cluster *c, uint32_t host, uint32_t count)
{
    const struct machine *machine = &c->machines[host];
    bool is_working = mpirun_is_alive(&c->run) && c->run.is_resident && machine->has_keeper;
    require(c, machine->has_link && count <= machine->slots, "programs have no place to run");
    require(c, !is_working || count >= c->run.shares[host], "a program in use is ended");
    require(c, count == 0 || c->supervisor->policy.is_resident, "programs run without relays");
}

static void judge_claim(struct cluster *c)
{
    require(c, c->run.phase == PHASE_NONE, "a claim comes while the old mpirun lives");
    for (const struct machine *m = c->machines; m < c->machines + c->machine_count; m++)
        require(c, !m->is_dirty || !m->has_keeper || m->order == ORDER_PART,
                "a claim comes while a host that answers is unswept");
}

/* A program starts twice if a host that is still wanted loses one, while another host gains one. */
static void judge_moves(struct cluster *c, const uint32_t *shares)
{
    bool gains = false, loses = false;
    for (uint32_t i = 0; i < c->machine_count; i++) {
        const struct machine *machine = &c->machines[i];
        gains |= shares[i] > c->run.shares[i];
        loses |= shares[i] < c->run.shares[i] && machine->standing == STANDING_LISTED &&
                 is_sound(machine) && machine->linked_s < c->run.begun_s;
    }
    require(c, !gains || !loses, "a resident program moves from a healthy host to another");
}

/* Only steps that no checkpoint has may keep a host whose job ends. */
static bool is_needed_to_save(const struct cluster *c, const struct machine *machine)
{
    return machine->is_withdrawn && c->history.step > c->disk.checkpoint_step;
}

static void judge_plan(struct cluster *c, const struct mpirun *standby)
{
    uint32_t shares[MOST_HOSTS], total = 0;
    for (uint32_t i = 0; i < c->machine_count; i++) {
        const struct machine *machine = &c->machines[i];
        shares[i] = c->supervisor->hosts[i].next_share;
        total += shares[i];
        require(c, !standby || standby->shares[i] == shares[i], "the standby has other hosts");
        if (shares[i] == 0)
            continue;
        require(c, machine->has_link && (machine->has_keeper || machine->closes_s > 0),
                "mpirun starts on a host without a keeper");
        require(c, machine_is_eligible(machine) || is_needed_to_save(c, machine),
                "mpirun starts on a drained host, or needlessly on one that leaves");
        require(c, shares[i] <= machine->slots, "a host gets more members than it has slots");
    }
    require(c, total >= c->policy.min_workers || c->history.saves,
            "mpirun starts with fewer workers than --min");
    if (c->supervisor->policy.is_resident)
        judge_moves(c, shares);
}

/* Progress earns restarts back, and a failure that spreads over the hosts costs only one. */
static void judge_budget(struct cluster *c)
{
    struct history *history = &c->history;
    history->free_failures += !history->was_planned && !history->was_outage && history->was_brief &&
                              c->run.was_hit && history->starts > 1;
    int64_t earned =
        history->outages + history->best_step / 100 + (int64_t)((c->now_s - 1000) / 60);
    require(c,
            history->failures - history->free_failures <=
                c->policy.max_restarts + earned + history->saves,
            "the restarts exceed the budget");
    require(c, history->planned_starts <= 3 + 4 * history->faults, "the changeovers do not end");
}

static void judge_start(struct cluster *c, bool from_standby)
{
    require(c, c->run.phase == PHASE_NONE, "two mpiruns run the task");
    require(c, c->disk.is_claimed || c->history.starts == 0, "mpirun starts without a claim");
    require(c, from_standby == (c->standby.phase != PHASE_NONE), "the standby is mistaken");
    require(c, c->standby.phase != PHASE_GONE, "a standby that has exited takes over");
    require(c, !from_standby || c->flaw != FLAW_NEEDS_MPI || c->run.outcome != OUTCOME_NEEDS_MPI,
            "relays run a program that needs MPI");
    require(c, !c->history.is_interrupted, "mpirun starts after a second Ctrl-C");
    require(c, !c->disk.is_complete, "a complete task starts again");
    require(c, !c->history.saves || !c->has_copies || c->policy.is_resident,
            "a program starts only to save what a flush can save");
    require(c,
            c->history.outage_s == 0 || !c->history.was_outage ||
                c->now_s >= c->history.over_s + 5 ||
                c->now_s >= c->history.outage_s + c->policy.outage_s,
            "a start follows an outage without a pause");
    judge_plan(c, from_standby ? &c->standby : NULL);
    judge_budget(c);
}

static void judge_kill(struct cluster *c)
{
    struct history *history = &c->history;
    const struct mpirun *run = &c->run;
    bool is_stuck = run->stuck_until_s > c->now_s - 2;
    bool has_reason = run->was_hit || is_stuck || run->owes_stop || c->disk.is_usurped;
    require(c, !mpirun_is_alive(run) || has_reason, "a healthy incarnation is killed");
    bool knows_stop = c->disk.has_stop || history->has_stop_failed || c->disk.is_usurped ||
                      !run->has_lineup || controller_is_stopping(run->core);
    require(c, !run->owes_stop || knows_stop || !mpirun_is_alive(run),
            "an incarnation is killed that was never asked to stop");
    bool has_stopped = run->outcome == OUTCOME_ENDED && run->end.exit_code == EXIT_RESUMABLE;
    bool is_overdue = is_stuck && c->now_s - run->begun_s > 3600;
    bool has_gained =
        run->step > history->best_step || c->disk.checkpoint_step > history->best_checkpoint;
    history->was_planned = has_stopped || is_overdue || run->outcome == OUTCOME_NEEDS_MPI;
    /* The controller gives a checkpoint up that fails, or takes too long. */
    bool is_unsaved = !run->has_handed_over && c->disk.checkpoint_step < run->step;
    history->may_lose_steps |= !has_stopped || is_unsaved || history->is_narrowed;
    history->is_narrowed = false;
    history->over_s = c->now_s;
    history->planned_starts += history->was_planned;
    history->was_outage =
        run->met_outage && history->stop_s == 0 && (history->best_step > 0 || run->step > 0);
    if (run->step > history->best_step)
        history->outage_s = 0;
    if (history->was_outage && history->outage_s == 0) {
        history->outage_s = c->now_s;
        history->outages++;
    }
    history->failures += !history->was_planned && !history->was_outage;
    history->was_brief = !run->has_opened || c->now_s - run->begun_s < 1;
    history->idle_failures += !history->was_planned && !has_gained && !history->was_outage;
    if (run->step > history->best_step)
        history->best_step = run->step;
    history->best_checkpoint = c->disk.checkpoint_step;
}

void judge_first_lineup(struct cluster *c, int64_t step)
{
    require(c, step >= c->history.step || c->history.may_lose_steps,
            "a step is lost although nothing has failed");
    for (const struct machine *m = c->machines; m < c->machines + c->machine_count; m++) {
        bool stayed = is_sound(m) && m->linked_s < c->history.over_s - 2 && !c->run.was_hit;
        /* The supervisor does not know where the workers were, so a narrow task may miss them. */
        stayed &= c->run.member_count < c->wanted ||
                  mpirun_count_on_host(&c->run, (uint32_t)(m - c->machines)) > 0;
        require(c,
                !stayed || m->standing != STANDING_LISTED || m->copy_step != c->history.step ||
                    step >= m->copy_step,
                "a step is lost although a host with the state survives");
    }
}

static bool is_spent(const struct cluster *c)
{
    return (int)c->history.failures > c->policy.max_restarts ||
           c->history.idle_failures >= BUDGET_STUCK_LIMIT || c->flaw != FLAW_NONE;
}

/* A stop saves the newest step, unless something fails. */
static bool is_reported_rightly(const struct cluster *c)
{
    const struct history *history = &c->history;
    if (c->run.outcome != OUTCOME_ENDED)
        return false;
    if (c->run.end.exit_code != EXIT_RESUMABLE)
        return history->has_signal || is_spent(c);
    bool is_saved = !c->run.has_handed_over || c->disk.checkpoint_step >= history->step;
    return history->stop_s > 0 && (is_saved || history->is_interrupted);
}

static bool is_killed_rightly(const struct cluster *c)
{
    const struct history *history = &c->history;
    bool job_ends = c->policy.job_end_s > 0 && c->now_s > c->policy.job_end_s + 15;
    bool is_early = history->starts == 1 && !c->run.has_lineup;
    bool cannot_restart =
        history->has_signal && (is_early || is_spent(c) || history->disk_fails_s > 0);
    return history->stop_s > 0 &&
           (history->is_interrupted || history->has_stop_failed || job_ends || cannot_restart ||
            (history->starts > 0 && c->now_s - history->stop_s > c->policy.stop_s));
}

static bool is_justified(const struct cluster *c, enum task_ending ending)
{
    const struct history *history = &c->history;
    bool is_asked = history->stop_s > 0;
    /* A host may come back just after the last attempt to reach it has begun. */
    double asked_s = c->policy.wait_s > 0 ? history->waits_s + c->policy.wait_s : history->over_s;
    bool lacks_hosts = count_good_slots(c, asked_s - 6) < c->policy.min_workers;
    switch (ending) {
    case ENDING_COMPLETE:
        return c->disk.is_complete;
    case ENDING_AS_REPORTED:
        return is_reported_rightly(c);
    case ENDING_UNRECORDED:
        return c->run.aftermath.is_unrecorded;
    case ENDING_STOPPED_EARLY:
        return is_asked && history->step == 0;
    case ENDING_STOPPED_WAITING:
        return is_asked && (history->starts == 0 ||
                            supervisor_fitting_members(c->supervisor) < c->policy.min_workers ||
                            count_good_slots(c, c->now_s - 6) == 0);
    case ENDING_STOPPED_ABRUPTLY:
        return is_asked && (!history->was_planned || c->has_copies);
    case ENDING_KILLED:
        return is_killed_rightly(c);
    case ENDING_TOO_FEW:
        return lacks_hosts || (c->policy.wait_s > 0 && history->woke_s > history->waits_s);
    case ENDING_REFUSED:
        return history->starts == 0 && count_good_slots(c, 1) < c->policy.min_workers;
    case ENDING_NO_ROOM:
        return history->disk_fails_s > 0 && c->now_s - history->disk_fails_s > c->policy.disk_s;
    case ENDING_POISON:
        return c->flaw == FLAW_POISON;
    case ENDING_HOPELESS:
        return c->flaw == FLAW_BAD_INPUT;
    case ENDING_REPEATED:
        return c->flaw == FLAW_EXITS || (c->flaw == FLAW_CRASHES && c->has_copies);
    case ENDING_STUCK:
        return history->idle_failures >= BUDGET_STUCK_LIMIT;
    case ENDING_NO_BUDGET:
        return (int)history->failures > c->policy.max_restarts;
    case ENDING_OUTAGE:
        return history->was_outage &&
               (c->now_s >= history->outage_s + c->policy.outage_s ||
                (c->policy.job_end_s > 0 && c->now_s > c->policy.job_end_s - 60));
    case ENDING_ERROR:
        return c->disk.is_usurped;
    default:
        return false;
    }
}

/* Whether a program that the task may use has a step that no checkpoint has. */
static bool holds_unsaved_step(const struct cluster *c)
{
    for (const struct machine *m = c->machines; m < c->machines + c->machine_count; m++)
        if (m->holds_state && m->programs > 0 && is_sound(m) &&
            (machine_is_eligible(m) || m->is_withdrawn) && m->linked_s < c->run.begun_s &&
            m->copy_step == c->history.step && m->copy_step > 0 &&
            m->copy_step > c->disk.checkpoint_step && c->supervisor->policy.is_resident)
            return true;
    return false;
}

/* An ending may drop a step only if saving it was tried, is impossible, or is forbidden. */
static bool may_drop_steps(const struct cluster *c, enum task_ending ending)
{
    const struct history *history = &c->history;
    bool job_ends = c->policy.job_end_s > 0 && c->now_s > c->policy.job_end_s + 15;
    if (history->is_interrupted || (history->stop_s > 0 && job_ends) || c->disk.is_usurped)
        return true;
    if (history->saves) /* Only a fault can make that start fail. */
        return history->faults > history->faults_before_saving || history->saved_s < c->calm_s ||
               c->run.failure == OUTCOME_UNSTARTED;
    switch (ending) {
    case ENDING_AS_REPORTED: /* Members that end in order have tried, and their programs exit. */
        return c->run.end.exit_code == EXIT_RESUMABLE;
    case ENDING_UNRECORDED:
        return c->run.end.type != 0;
    case ENDING_STOPPED_ABRUPTLY:
        return c->run.stuck_until_s > history->over_s;
    case ENDING_KILLED:
        return history->disk_fails_s > 0;
    case ENDING_NO_ROOM:
        return true;
    default:
        return false;
    }
}

/* Every end saves the newest copy of a host that has answered since the last incarnation. */
static bool drops_copy(const struct cluster *c)
{
    const struct history *history = &c->history;
    bool job_ends = c->policy.job_end_s > 0 && c->now_s > c->policy.job_end_s + 22;
    if (!c->has_copies || c->disk.is_complete || history->is_interrupted || job_ends ||
        (history->has_flush_failed && history->flush_s >= history->over_s))
        return false;
    for (const struct machine *m = c->machines; m < c->machines + c->machine_count; m++)
        if (is_sound(m) && m->has_keeper && m->linked_s < history->over_s - 2 && m->copy_step > 0 &&
            m->copy_step == history->step && m->copy_step > c->disk.checkpoint_step)
            return true;
    return false;
}

/* The reason counts now. From here on the task is one that was asked to stop. */
static void judge_saving(struct cluster *c)
{
    struct history *history = &c->history;
    enum task_ending ending = c->supervisor->stop.ending;
    require(c, !history->saves, "the task starts twice only to save");
    if (ending == ENDING_NONE ? history->stop_s == 0 : !is_justified(c, ending))
        judge_fail(c, "the schedule does not justify saving for \"%s\"", tell_ending(ending));
    history->saves = true;
    history->saved_s = c->now_s;
    history->saves_for = ending;
    history->faults_before_saving = history->faults;
    history->stop_s = history->stop_s > 0 ? history->stop_s : c->now_s;
    c->task.min_workers = c->task.only_saves = 1;
}

static void judge_end(struct cluster *c)
{
    enum task_ending ending = c->supervisor->ending;
    bool is_as_announced = ending == c->history.saves_for;
    if (holds_unsaved_step(c) && ending != ENDING_COMPLETE && !may_drop_steps(c, ending))
        judge_fail(c, "the ending \"%s\" drops a step that a program holds", tell_ending(ending));
    require(c,
            c->history.saves_for == ENDING_NONE || is_as_announced || c->history.has_signal ||
                c->disk.is_complete || c->disk.is_usurped,
            "saving changes why the task ends");
    require(c, !drops_copy(c), "the task ends, and its newest copy is no checkpoint");
    require(c, !c->run.is_killed_as_hung || (ending != ENDING_STUCK && ending != ENDING_NO_BUDGET),
            "the restart for a hang ends the task");
    c->history.ends++;
    require(c, c->run.phase == PHASE_NONE && c->standby.phase == PHASE_NONE,
            "an mpirun outlives the task");
    if ((!is_as_announced && !c->history.was_justified && !is_justified(c, ending)) ||
        (c->disk.is_complete && ending != ENDING_COMPLETE))
        judge_fail(c, "the schedule does not justify the ending \"%s\"", tell_ending(ending));
}

static void judge_hang(struct cluster *c, bool restarts)
{
    require(c, c->run.idle_since_s > 0 && c->now_s > c->run.idle_since_s + 290,
            "workers that work are taken for hung");
    require(c, !restarts || c->run.step > c->history.hung_step,
            "a program that waits is restarted twice at one step");
    c->history.hung_step = restarts ? c->run.step : c->history.hung_step;
}

static void judge_flush(struct cluster *c)
{
    require(c, c->flushed_s == 0, "two flushes run at once");
    c->history.was_justified = is_justified(c, c->supervisor->ending);
}

static void judge_verdict(struct cluster *c, uint32_t host)
{
    require(c, c->policy.outlives_hosts, "mpirun cannot go on without a host");
    require(c, c->run.is_unannounced[host] || !mpirun_is_alive(&c->run),
            "living members are declared dead");
}

static bool counts_on_standby(const struct cluster *c)
{
    const struct changeover *changeover = &c->supervisor->changeover;
    return c->standby.phase != PHASE_NONE && changeover->has_standby && !changeover->has_failed;
}

void judge_action(struct cluster *c, const struct supervisor_action *action)
{
    struct machine *machine = &c->machines[action->host];
    bool has_standby = c->standby.phase != PHASE_NONE;
    switch (action->type) {
    case DO_REACH:
        judge_reach(c, machine);
        break;
    case DO_DROP:
        require(c, !is_sound(machine), "a healthy host is dropped");
        break;
    case DO_SWEEP: /* A sweep need not spare a standby that the supervisor has given up. */
        require(c, machine->has_link && (action->flag ? has_standby : !counts_on_standby(c)),
                "a sweep has no link, or mistakes the standby");
        break;
    case DO_PROGRAMS:
        judge_programs(c, action->host, action->count);
        break;
    case DO_PART:
        require(c,
                c->history.ends > 0 || (c->run.has_lineup && !machine_is_eligible(machine) &&
                                        (c->run.shares[action->host] == 0 || c->run.was_hit)),
                "the copies of a host are removed while they may be needed");
        break;
    case DO_GO_ON_WITHOUT:
        judge_verdict(c, action->host);
        break;
    case DO_TELL_WAITING:
        c->history.waits_s = c->now_s;
        break;
    case DO_TELL_SAVING:
        judge_saving(c);
        break;
    case DO_TELL_HANG:
        judge_hang(c, action->flag);
        break;
    case DO_FLUSH:
        judge_flush(c);
        break;
    case DO_TELL_OUTAGE:
        require(c, c->history.was_outage && action->count <= 120, "a pause is wrong or too long");
        break;
    case DO_CLAIM:
        judge_claim(c);
        break;
    case DO_START:
        judge_start(c, action->flag);
        break;
    case DO_START_STANDBY:
        require(c, !has_standby && c->run.is_resident, "a standby is one too many");
        judge_plan(c, NULL);
        break;
    case DO_KILL_STANDBY:
        require(c, has_standby, "there is no standby to kill");
        break;
    case DO_ASK_YIELD:
        require(c, !c->disk.has_yield && (has_standby || !action->flag),
                "a request to yield comes twice, or hands over to nobody");
        break;
    case DO_TAKE_STOCK:
        judge_kill(c);
        break;
    case DO_END:
        judge_end(c);
        break;
    default:
        break;
    }
}

/* Other faults may set the clock back, or teach a longer limit. */
void judge_idleness(struct cluster *c)
{
    const struct mpirun *run = &c->run;
    bool is_idle = mpirun_is_alive(run) && run->idle_since_s > 0 && c->now_s < run->stuck_until_s;
    require(c,
            !is_idle || run->is_told_idle || run->step <= 0 || c->history.faults > 1 ||
                c->history.stop_s > 0 || c->now_s < run->idle_since_s + 650,
            "a hang goes unnoticed");
}

void judge_remains(struct cluster *c)
{
    require(c, c->history.ends == 1, "the end is not reported exactly once");
    for (const struct machine *m = c->machines; m < c->machines + c->machine_count; m++) {
        require(c, !m->has_link && m->programs == 0, "a keeper or a program is left");
        require(c, !m->is_dirty || m->health != HEALTH_GOOD || m->good_since_s > 0,
                "processes are left on a healthy host");
    }
}
