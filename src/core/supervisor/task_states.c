/* task_states.c - the state of the task.
 *
 * Each state has a function that runs on entering it, and a review that runs at each tick. The
 * review names a trigger, and the table `task_transitions` leads from there to the next state. */
#include <assert.h>
#include <stddef.h>

#include "core/supervisor/internal.h"

enum trigger {
    STAY,
    TOO_FEW, /* The hosts that answer have too few slots. */
    ENOUGH,  /* The hosts that answer have enough slots for a restart. */
    START,   /* The incarnation is claimed, and its hosts are chosen. */
    DISK_FULL,
    WARM,    /* A changeover of resident programs is due. */
    READY,   /* The new programs, or the relays of the standby mpirun, are ready. */
    YIELD,   /* A planned restart of other programs is due. */
    ABANDON, /* The changeover is given up for now. */
    OVER,    /* The incarnation has ended, or must end. */
    SETTLED, /* No process needs more time to exit by itself. */
    SWEPT,
    OUTAGE,
    RETRY,
    END, /* supervisor.ending is set. */
    FLUSHED,
    PARTED
};

/* clang-format off */
const struct transition task_transitions[] = {
    {TASK_REACHING,          START,     TASK_RUNNING},
    {TASK_REACHING,          TOO_FEW,   TASK_WAITING_FOR_HOSTS},
    {TASK_REACHING,          END,       TASK_FLUSHING},
    {TASK_WAITING_FOR_HOSTS, START,     TASK_RUNNING},
    {TASK_WAITING_FOR_HOSTS, ENOUGH,    TASK_CLAIMING},
    {TASK_WAITING_FOR_HOSTS, END,       TASK_FLUSHING},
    {TASK_CLAIMING,          START,     TASK_RUNNING},
    {TASK_CLAIMING,          DISK_FULL, TASK_WAITING_FOR_DISK},
    {TASK_CLAIMING,          RETRY,     TASK_GATHERING},
    {TASK_CLAIMING,          END,       TASK_FLUSHING},
    {TASK_WAITING_FOR_DISK,  RETRY,     TASK_GATHERING},
    {TASK_WAITING_FOR_DISK,  END,       TASK_FLUSHING},
    {TASK_RUNNING,           WARM,      TASK_WARMING},
    {TASK_RUNNING,           YIELD,     TASK_YIELDING},
    {TASK_RUNNING,           OVER,      TASK_SETTLING},
    {TASK_WARMING,           READY,     TASK_STANDBY},
    {TASK_WARMING,           ABANDON,   TASK_RUNNING},
    {TASK_WARMING,           OVER,      TASK_SETTLING},
    {TASK_STANDBY,           READY,     TASK_YIELDING},
    {TASK_STANDBY,           ABANDON,   TASK_RUNNING},
    {TASK_STANDBY,           OVER,      TASK_SETTLING},
    {TASK_YIELDING,          ABANDON,   TASK_RUNNING},
    {TASK_YIELDING,          OVER,      TASK_SETTLING},
    {TASK_SETTLING,          SETTLED,   TASK_SWEEPING},
    {TASK_SWEEPING,          SWEPT,     TASK_GATHERING},
    {TASK_SWEEPING,          OUTAGE,    TASK_PAUSING},
    {TASK_SWEEPING,          END,       TASK_FLUSHING},
    {TASK_GATHERING,         ENOUGH,    TASK_CLAIMING},
    {TASK_GATHERING,         TOO_FEW,   TASK_WAITING_FOR_HOSTS},
    {TASK_GATHERING,         END,       TASK_FLUSHING},
    {TASK_PAUSING,           RETRY,     TASK_GATHERING},
    {TASK_PAUSING,           END,       TASK_FLUSHING},
    {TASK_FLUSHING,          FLUSHED,   TASK_ENDING},
    {TASK_ENDING,            PARTED,    TASK_ENDED},
};
/* clang-format on */
const uint32_t task_transition_count = sizeof task_transitions / sizeof *task_transitions;

/* Changes within gather_s share one changeover. A failed one is tried again after again_s. After
 * MOST_FAILURES, the next mpirun starts only when the running one has ended. */
static const double gather_s = 1, again_s = 10;
enum { MOST_FAILURES = 3 };
/* Members that yield in order leave mpirun nothing to do, but for their last output. */
static const double yield_settle_s = 0.5, last_output_s = 0.1;
static const double disk_retry_s = 0.5;
/* A signal often leaves only 30 s. Members that have not begun their checkpoint after this time may
 * be in a long step, so their copies are saved meanwhile. */
static const double early_flush_s = 8;

static void act(struct supervisor *s, enum supervisor_action_type type, bool flag)
{
    supervisor_emit(s, type, 0, 0, flag);
}

/* A start that only saved does not change why the task ends, however that start went. */
static enum trigger end(struct supervisor *s, enum task_ending ending)
{
    bool is_news = ending == ENDING_COMPLETE || ending == ENDING_ERROR || s->stop.by_signal;
    s->ending = s->stop.ending == ENDING_NONE || is_news ? ending : s->stop.ending;
    return END;
}

static void flush(struct supervisor *s)
{
    s->is_flushing = true;
    act(s, DO_FLUSH, false);
}

static double spent_s(const struct supervisor *s)
{
    return s->now_s - s->since_s;
}

bool supervisor_is_running(const struct supervisor *s)
{
    return s->state >= TASK_RUNNING && s->state <= TASK_SETTLING;
}

static void drop_standby(struct supervisor *s)
{
    if (s->changeover.has_standby)
        act(s, DO_KILL_STANDBY, false);
    s->changeover.has_standby = s->changeover.has_failed = false;
}

/* Whether a standby mpirun exists that can no longer take over. */
static bool has_useless_standby(struct supervisor *s)
{
    if (!s->changeover.has_standby)
        return false;
    s->changeover.has_failed |= plan_make(s) || !s->policy.is_resident;
    return s->changeover.has_failed;
}

/* ---- before a start ---- */

/* The first start needs no claim, because the launcher made it when it opened the task. */
static enum trigger go_on(struct supervisor *s)
{
    if (s->starts == 0 && s->stop.is_asked)
        return end(s, ENDING_STOPPED_WAITING);
    if (s->stop.is_asked && conclusion_relies_on_flush(s))
        return end(s, ENDING_STOPPED_ABRUPTLY);
    s->changeover.has_failed |= plan_make(s) && s->changeover.has_standby;
    return s->starts == 0 ? START : ENOUGH;
}

static bool has_steps_to_save(const struct supervisor *s)
{
    for (const struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++)
        if ((host->programs > 0 || host->is_held_back) && supervisor_host_answers(host) &&
            host_states_is_eligible(host))
            return s->has_unsaved_steps;
    return false;
}

/* Resident programs end with the task, and may hold steps that no checkpoint has. So they get one
 * more mpirun, which saves and stops before any step. So do other programs whose hosts leave, if no
 * flush can read their copies. A task that another launcher or job is to continue counts as stopped
 * afterwards. */
static bool begin_saving(struct supervisor *s, enum task_ending ending)
{
    bool lacks_hosts = ending == ENDING_TOO_FEW || ending == ENDING_STOPPED_WAITING;
    bool is_continued = lacks_hosts && (s->next.is_takeover || (s->policy.grows && s->starts > 0));
    if (!conclusion_allows_saving(s, ending) || supervisor_fitting_members(s) == 0 ||
        !(is_continued || has_steps_to_save(s)))
        return false;
    s->stop.is_asked |= is_continued;
    if (conclusion_relies_on_flush(s)) /* The task then counts as stopped, or ends as it would. */
        return is_continued;
    s->stop.ending = s->stop.is_asked ? ENDING_NONE : ending;
    s->stop.is_asked = s->stop.only_saves = s->next.is_free = true;
    s->stop.has_failed = s->stop.is_unsent = false;
    s->stop.asked_s = s->next.not_before_s = s->now_s;
    s->changeover.has_failed = true; /* A standby would take steps. */
    act(s, DO_TELL_SAVING, false);
    return true;
}

static enum trigger save_or_end(struct supervisor *s, enum task_ending ending)
{
    return begin_saving(s, ending) ? go_on(s) : end(s, ending);
}

static enum trigger lack_hosts(struct supervisor *s)
{
    if (s->stop.by_signal || s->stop.only_saves || (s->starts == 0 && s->stop.is_asked))
        return save_or_end(s, ENDING_STOPPED_WAITING);
    return s->policy.wait_s > 0 ? TOO_FEW : save_or_end(s, ENDING_TOO_FEW);
}

/* A new task waits for hosts only with --wait, and never for a name that cannot be resolved. */
static bool may_wait(const struct supervisor *s)
{
    uint32_t slots = 0;
    bool has_unknown = false;
    for (uint32_t i = 0; i < s->host_count; i++) {
        slots += s->hosts[i].slots;
        has_unknown |= s->hosts[i].is_unknown;
    }
    if (s->policy.is_new && (s->policy.wait_s <= 0 || has_unknown))
        return false;
    return s->policy.has_host_file || slots >= s->policy.min_workers;
}

static enum trigger review_reaching(struct supervisor *s)
{
    if (host_states_count(s, HOST_REACHING) > 0)
        return s->stop.is_asked ? end(s, ENDING_STOPPED_WAITING) : STAY;
    if (!plan_has_enough(s) && !may_wait(s))
        return end(s, ENDING_REFUSED);
    act(s, DO_ANNOUNCE, plan_has_enough(s) || s->policy.wait_s > 0);
    return plan_has_enough(s) ? go_on(s) : lack_hosts(s);
}

static void enter_waiting_for_hosts(struct supervisor *s)
{
    s->next.has_reached_all = false;
    supervisor_emit(s, DO_TELL_WAITING, 0, supervisor_fitting_members(s), false);
}

/* An operator's stop from before the wait does not end it, because the next incarnation must still
 * save the state. The lost hosts get a last try when the time is up. */
static enum trigger review_waiting_for_hosts(struct supervisor *s)
{
    if (plan_has_enough(s))
        return go_on(s);
    if (s->stop.came_while_waiting)
        return save_or_end(s, ENDING_STOPPED_WAITING);
    return spent_s(s) > s->policy.wait_s && !host_states_await(s) ? save_or_end(s, ENDING_TOO_FEW)
                                                                  : STAY;
}

static void enter_claiming(struct supervisor *s)
{
    s->next.claim = CLAIM_OPEN;
    act(s, DO_CLAIM, s->next.disk_until_s != 0);
}

/* A host or the standby mpirun may have failed while the claim was written. */
static enum trigger review_claiming(struct supervisor *s)
{
    if (s->next.claim != CLAIM_MADE)
        return s->next.claim == CLAIM_OPEN ? STAY : DISK_FULL;
    s->next.disk_until_s = 0;
    if (has_useless_standby(s) || !plan_has_enough(s))
        return RETRY;
    plan_make(s);
    return START;
}

static void enter_waiting_for_disk(struct supervisor *s)
{
    if (s->next.disk_until_s == 0)
        s->next.disk_until_s = s->now_s + s->policy.disk_s;
}

static enum trigger review_waiting_for_disk(struct supervisor *s)
{
    if (s->stop.by_signal)
        return end(s, conclusion_of_kill(s));
    if (s->now_s > s->next.disk_until_s)
        return end(s, ENDING_NO_ROOM);
    return spent_s(s) > disk_retry_s ? RETRY : STAY;
}

/* ---- while mpirun runs ---- */

static void start(struct supervisor *s)
{
    bool is_restart = s->starts++ > 0;
    bool fills = s->changeover.change == CHANGE_REFILL || s->changeover.change == CHANGE_HOSTS_COME;
    if (is_restart && !s->next.is_free)
        budget_take(&s->budget);
    refill_begin(&s->refill, s->next.is_planned && fills);
    s->run = (struct incarnation){.begun_s = s->now_s,
                                  .outcome = OUTCOME_NONE,
                                  .has_used_restart = is_restart && !s->next.is_free,
                                  .was_recovery = is_restart && !s->next.is_planned};
    act(s, DO_START, s->changeover.has_standby);
    host_states_use(s);
    s->changeover = (struct changeover){.change = CHANGE_NONE};
    s->stop.restarts += s->stop.is_asked;
    s->stop.is_unsent = s->stop.is_asked && !s->stop.only_saves;
    s->stop.is_taken = s->stop.only_saves;
    s->stop.asked_s = s->now_s;
}

static void abandon(struct supervisor *s)
{
    bool has_failed = s->changeover.has_failed;
    double pause_s = s->changeover.is_dropped ? s->policy.stop_s : has_failed ? again_s : 0;
    int failures = s->changeover.failures + has_failed;
    drop_standby(s);
    s->changeover = (struct changeover){.due_s = s->now_s + pause_s, .failures = failures};
}

static enum trigger review_running(struct supervisor *s)
{
    struct changeover *changeover = &s->changeover;
    if (s->stop.by_signal && !s->stop.has_flushed && !s->run.progress.is_writing &&
        !s->policy.is_plain && s->now_s - s->stop.asked_s > early_flush_s) {
        s->stop.has_flushed = true;
        flush(s);
    }
    if (s->stop.is_asked || !s->run.progress.has_status || !s->run.progress.has_lineup)
        return STAY;
    changeover->change = plan_find_change(s);
    if (changeover->change == CHANGE_NONE) {
        *changeover = (struct changeover){.change = CHANGE_NONE};
        host_states_end_unused_programs(s);
        return STAY;
    }
    if (changeover->due_s == 0)
        changeover->due_s = s->now_s + gather_s;
    bool warms =
        s->policy.is_resident && changeover->failures < MOST_FAILURES && plan_has_enough(s);
    /* The programs of a host that comes can start while further changes are awaited. */
    double early_s = warms && changeover->change == CHANGE_HOSTS_COME ? gather_s : 0;
    if (s->now_s + early_s <= changeover->due_s)
        return STAY;
    return warms ? WARM : YIELD;
}

static void enter_warming(struct supervisor *s)
{
    plan_make(s);
    host_states_run_programs(s, true);
}

/* A host that must leave does not wait for new programs: their relays start vacant. */
static enum trigger review_warming(struct supervisor *s)
{
    s->changeover.change = plan_find_change(s);
    s->changeover.has_failed = spent_s(s) > s->policy.start_s;
    if (s->stop.is_asked || s->changeover.change == CHANGE_NONE || s->changeover.has_failed ||
        !plan_has_enough(s))
        return ABANDON;
    if (plan_make(s))
        host_states_run_programs(s, true);
    for (const struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++)
        if (host->next_share > host->share && host->ready < host->next_share &&
            s->changeover.change != CHANGE_HOSTS_LEAVE)
            return STAY;
    return s->now_s <= s->changeover.due_s ? STAY : READY;
}

static void enter_standby(struct supervisor *s)
{
    for (uint32_t i = 0; i < s->host_count; i++)
        s->hosts[i].relays = 0;
    s->changeover.has_standby = true;
    act(s, DO_START_STANDBY, false);
}

static enum trigger review_standby(struct supervisor *s)
{
    uint32_t relays = 0;
    s->changeover.has_failed |= spent_s(s) > s->policy.start_s;
    if (s->stop.is_asked || s->changeover.has_failed || plan_make(s))
        return ABANDON;
    for (uint32_t i = 0; i < s->host_count; i++)
        relays += s->hosts[i].relays;
    return relays > supervisor_fitting_members(s) ? READY : STAY; /* with the controller */
}

/* Only a drained host is known to hold no worker. If another host may be left out, it may be the
 * only one with the newest state. Hosts that go back to the batch system may hold shards, or all
 * workers: the programs of a host that has just joined may still be starting. */
static void enter_yielding(struct supervisor *s)
{
    bool has_stayer = false, has_leaver = false;
    uint32_t leaving = 0;
    for (const struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++) {
        bool stays = host->next_share > 0 && host->standing == STANDING_LISTED;
        has_stayer |= host->share > 0 && stays;
        bool has_shards = s->run.progress.keeps_shards && host->standing == STANDING_LEAVING;
        has_leaver |= host->share > 0 && !stays && (host_states_is_eligible(host) || has_shards);
        leaving += host->standing == STANDING_LEAVING && !host->is_drained ? host->share : 0;
    }
    has_leaver |= leaving > 0 && leaving >= s->run.progress.workers;
    s->changeover.is_asked = true;
    s->changeover.is_handover = s->changeover.has_standby && has_stayer && !has_leaver;
    act(s, DO_ASK_YIELD, s->changeover.is_handover);
}

/* A controller that does not take the request is busy with a change of the lineup, which has its
 * own time limits. The request is then repeated later. */
static enum trigger review_yielding(struct supervisor *s)
{
    if (s->changeover.is_dropped)
        return ABANDON;
    if (!s->changeover.is_taken && spent_s(s) > s->policy.stop_s)
        act(s, DO_WITHDRAW_YIELD, false);
    if (spent_s(s) <= TAKEN_STOP_S)
        return STAY;
    supervisor_note_outcome(s, OUTCOME_OVERDUE);
    return OVER;
}

/* ---- after an incarnation ---- */

static bool has_reported_end(const struct supervisor *s)
{
    return s->run.outcome == OUTCOME_COMPLETE || s->run.outcome == OUTCOME_ENDED;
}

static void enter_settling(struct supervisor *s)
{
    double limit_s = s->policy.grace_s + s->policy.settle_s;
    if (conclusion_has_yielded(s)) {
        act(s, DO_TELL_YIELDED, false);
        limit_s = s->changeover.has_standby ? 0 : s->policy.grace_s + yield_settle_s;
    }
    s->run.settled_s = s->now_s + (has_reported_end(s) ? limit_s : s->run.linger_s);
}

/* After an unreported end, the wait is for the news that the batch system signalled the job. */
static enum trigger review_settling(struct supervisor *s)
{
    struct incarnation *run = &s->run;
    if (!has_reported_end(s))
        return s->stop.by_signal || s->now_s >= run->settled_s ? SETTLED : STAY;
    if (run->outcome == OUTCOME_COMPLETE && run->progress.program_runs && !run->has_exited) {
        run->settled_s = s->now_s + s->policy.settle_s;
        return conclusion_must_kill(s) || hang_is_at_end(s) ? SETTLED : STAY;
    }
    if (conclusion_has_yielded(s) && run->progress.have_all_left && s->policy.grace_s == 0 &&
        run->settled_s > s->now_s + last_output_s)
        run->settled_s = s->now_s + last_output_s;
    bool is_cut_short =
        s->stop.is_interrupted || (s->stop.by_signal && s->stop.asked_s > s->since_s);
    bool is_over = s->now_s >= run->settled_s && s->now_s >= run->progress.leaves_until_s;
    return run->has_exited || is_cut_short || is_over ? SETTLED : STAY;
}

static void enter_sweeping(struct supervisor *s)
{
    bool is_overdue = has_reported_end(s) && !conclusion_has_yielded(s) && !s->run.has_exited &&
                      s->now_s >= s->run.settled_s;
    act(s, DO_TAKE_STOCK, is_overdue);
    if (has_useless_standby(s))
        drop_standby(s);
    host_states_sweep(s);
    act(s, DO_KILL_MPIRUN, false);
    /* The next controller would take a request that is left over, and stop the task. */
    if (s->changeover.is_asked && !s->changeover.is_taken)
        act(s, DO_WITHDRAW_YIELD, false);
}

static enum trigger review_sweeping(struct supervisor *s)
{
    if (!s->run.has_aftermath)
        return STAY;
    enum task_ending ending = conclusion_of_outcome(s);
    if (ending != ENDING_NONE && !(s->has_unsaved_steps && conclusion_allows_saving(s, ending)))
        return end(s, ending);
    if (host_states_count(s, HOST_SWEEPING) > 0)
        return STAY;
    s->next = (struct next_start){.not_before_s = s->now_s};
    if (ending == ENDING_NONE)
        ending = conclusion_of_restart(s);
    if (s->next.follows_outage)
        return OUTAGE;
    return ending == ENDING_NONE || begin_saving(s, ending) ? SWEPT : end(s, ending);
}

static void enter_pausing(struct supervisor *s)
{
    bool is_new = s->outage.until_s == s->now_s + s->policy.outage_s;
    drop_standby(s);
    flush(s);
    supervisor_emit(s, DO_TELL_OUTAGE, 0, (uint32_t)(s->next.not_before_s - s->now_s + 0.5),
                    is_new);
}

static enum trigger review_pausing(struct supervisor *s)
{
    if (s->stop.is_asked)
        return end(s, ENDING_STOPPED_ABRUPTLY);
    if (outage_outlasts_job(s))
        return end(s, ENDING_OUTAGE);
    bool is_flushing = s->is_flushing && spent_s(s) < TAKEN_STOP_S;
    return is_flushing || s->now_s < s->next.not_before_s ? STAY : RETRY;
}

static enum trigger review_gathering(struct supervisor *s)
{
    if (has_useless_standby(s)) {
        drop_standby(s);
        host_states_sweep(s);
    }
    bool only_flushes = s->stop.is_asked && conclusion_relies_on_flush(s);
    if (majority_await(s) || (s->now_s < s->next.not_before_s && !only_flushes) ||
        host_states_await(s))
        return STAY;
    return plan_has_enough(s) ? go_on(s) : lack_hosts(s);
}

/* A flush that is under way may have chosen an older state, so another one follows it. */
static enum trigger review_flushing(struct supervisor *s)
{
    if (!conclusion_wants_flush(s) || spent_s(s) > TAKEN_STOP_S)
        return FLUSHED;
    if (s->is_flushing)
        return STAY;
    if (s->has_flushed)
        return FLUSHED;
    s->has_flushed = true;
    flush(s);
    return STAY;
}

static void enter_ending(struct supervisor *s)
{
    act(s, DO_END, false);
}

/* The hosts part a tick after DO_END, whose report counts the hosts that answer. */
static enum trigger review_ending(struct supervisor *s)
{
    host_states_part(s);
    return host_states_count(s, HOST_PARTING) == 0 ? PARTED : STAY;
}

static const struct {
    const char *name;
    void (*enter)(struct supervisor *s);
    enum trigger (*review)(struct supervisor *s);
} states[TASK_STATE_COUNT] = {
    [TASK_REACHING] = {"reaching", NULL, review_reaching},
    [TASK_WAITING_FOR_HOSTS] = {"waiting for hosts", enter_waiting_for_hosts,
                                review_waiting_for_hosts},
    [TASK_CLAIMING] = {"claiming", enter_claiming, review_claiming},
    [TASK_WAITING_FOR_DISK] = {"waiting for disk", enter_waiting_for_disk, review_waiting_for_disk},
    [TASK_RUNNING] = {"running", NULL, review_running},
    [TASK_WARMING] = {"warming", enter_warming, review_warming},
    [TASK_STANDBY] = {"standby", enter_standby, review_standby},
    [TASK_YIELDING] = {"yielding", enter_yielding, review_yielding},
    [TASK_SETTLING] = {"settling", enter_settling, review_settling},
    [TASK_SWEEPING] = {"sweeping", enter_sweeping, review_sweeping},
    [TASK_GATHERING] = {"gathering", host_states_gather, review_gathering},
    [TASK_PAUSING] = {"pausing", enter_pausing, review_pausing},
    [TASK_FLUSHING] = {"flushing", drop_standby, review_flushing},
    [TASK_ENDING] = {"ending", enter_ending, review_ending},
    [TASK_ENDED] = {"ended", NULL, NULL},
};

const char *supervisor_state_name(enum task_state state)
{
    return states[state].name;
}

/* An error, an outcome and an enforced stop take precedence over what the state waits for. */
static enum trigger find_trigger(struct supervisor *s)
{
    if (s->state == TASK_ENDED)
        return STAY;
    if (s->state == TASK_SETTLING || s->state == TASK_SWEEPING || s->state >= TASK_FLUSHING)
        return states[s->state].review(s);
    if (supervisor_is_running(s)) {
        if (conclusion_must_kill(s) || s->has_error)
            supervisor_note_outcome(s, OUTCOME_KILLED);
        if (s->run.outcome != OUTCOME_NONE)
            return OVER;
        if (s->run.progress.has_lineup && !s->stop.is_asked)
            hang_review(s);
    } else if (s->has_error) {
        return end(s, ENDING_ERROR);
    } else if (conclusion_must_kill(s)) {
        bool lacks_hosts = s->state == TASK_WAITING_FOR_HOSTS || s->state == TASK_GATHERING;
        return (lacks_hosts ? save_or_end : end)(s, conclusion_of_kill(s));
    }
    return states[s->state].review(s);
}

static void fire(struct supervisor *s, enum trigger trigger)
{
    uint32_t i = 0;
    while (task_transitions[i].from != s->state || task_transitions[i].trigger != trigger) {
        i++;
        assert(i < task_transition_count && "a review named a trigger that its state lacks");
    }
    s->state = task_transitions[i].to;
    s->since_s = s->now_s;
    s->taken.task |= UINT64_C(1) << i;
}

void task_review(struct supervisor *s)
{
    if (s->stop.is_unsent && supervisor_is_running(s) && s->state != TASK_SETTLING) {
        s->stop.is_unsent = false;
        act(s, DO_ASK_STOP, false);
    }
    enum trigger trigger = find_trigger(s);
    if (trigger == STAY)
        return;
    fire(s, trigger);
    if (s->state == TASK_RUNNING)
        (trigger == START ? start : abandon)(s);
    else if (states[s->state].enter)
        states[s->state].enter(s);
}
