/* mpirun.c - the incarnations. The real controller decides their lineups, checkpoints and ends. */
#include <stdlib.h>

#include "../show.h"
#include "cluster.h"

enum { CONTROLLER_ID = 1, EXIT_TOO_FEW = 69, EXIT_RESUMABLE = 75 };

bool mpirun_is_alive(const struct mpirun *mpirun)
{
    return (mpirun->phase == PHASE_STARTING || mpirun->phase == PHASE_OPEN) &&
           mpirun->failure == OUTCOME_NONE;
}

void mpirun_forget(struct mpirun *mpirun)
{
    controller_destroy(mpirun->core);
    *mpirun = (struct mpirun){.phase = PHASE_NONE};
}

static void add_member(struct mpirun *mpirun, uint32_t host)
{
    mpirun->members[mpirun->member_count++] = (struct member){
        .host = host, .is_alive = true, .is_vacant = mpirun->is_resident, .step = -1};
}

void mpirun_start(struct cluster *c, struct mpirun *mpirun)
{
    uint32_t count = supervisor_fitting_members(c->supervisor);
    mpirun_forget(mpirun);
    mpirun->phase = PHASE_STARTING;
    mpirun->failure = mpirun->outcome = OUTCOME_NONE;
    mpirun->is_resident = c->supervisor->policy.is_resident;
    mpirun->begun_s = c->now_s;
    mpirun->ready_s = draw_time(c, 0.2, 2);
    mpirun->step = mpirun->order_step = mpirun->commit_step = -1;
    for (uint32_t host = 0; host < c->machine_count; host++) {
        mpirun->shares[host] = c->supervisor->hosts[host].next_share;
        for (uint32_t i = 0; i < mpirun->shares[host] && mpirun->member_count < count; i++)
            add_member(mpirun, host);
    }
    mpirun->controller_host = mpirun->members[0].host;
    /* The supervisor may not have heard of a fault yet. */
    for (uint32_t host = 0; host < c->machine_count; host++) {
        const struct machine *machine = &c->machines[host];
        if (mpirun->shares[host] == 0)
            continue;
        mpirun->was_hit |= !machine->has_keeper || machine->good_since_s > machine->linked_s;
        if (!machine->has_keeper)
            mpirun_fail(c, mpirun, OUTCOME_GONE, 1);
    }
}

void mpirun_fail(struct cluster *c, struct mpirun *mpirun, enum outcome outcome, double most_s)
{
    if (!mpirun_is_alive(mpirun))
        return;
    tell(c, "! the %s mpirun fails", mpirun == &c->run ? "running" : "standby");
    mpirun->failure = outcome;
    mpirun->fails_s = draw_time(c, 0, most_s);
    mpirun->aftermath.may_be_accident = true;
    c->history.may_lose_steps |= mpirun == &c->run;
}

void mpirun_lose_host(struct cluster *c, uint32_t host)
{
    struct mpirun *run = &c->run;
    if (c->standby.shares[host] > 0)
        mpirun_fail(c, &c->standby, OUTCOME_GONE, 1);
    if (run->shares[host] == 0 || !mpirun_is_alive(run))
        return;
    if (!c->policy.outlives_hosts || !run->has_lineup || host == run->controller_host) {
        mpirun_fail(c, run, draw_chance(c, 80) ? OUTCOME_GONE : OUTCOME_CUT_OFF, 0.5);
        return;
    }
    for (uint32_t i = 0; i < run->member_count; i++)
        run->members[i].is_alive &= run->members[i].host != host;
    run->shares[host] = 0;
    run->wants_change = run->is_unannounced[host] = true;
}

void mpirun_lose_member(struct cluster *c, bool only_program)
{
    struct mpirun *run = &c->run;
    if (!mpirun_is_alive(run) || !run->has_lineup)
        return;
    struct member *member = &run->members[draw_below(c, run->member_count)];
    struct machine *machine = &c->machines[member->host];
    if (!member->is_alive || member->is_vacant)
        return;
    tell(c, "! member %u on host %u dies", member->id, member->host);
    run->wants_change = c->history.may_lose_steps = true;
    if (c->policy.is_plain) {
        mpirun_fail(c, run, OUTCOME_GONE, 1);
    } else if (run->is_resident && only_program && machine->ready > 0) {
        member->is_vacant = member->has_lost_program = true;
        machine->ready--;
        machine->ready_s = draw_time(c, 0.2, c->program_start_s);
    } else {
        member->is_alive = false;
    }
}

static void note_action(struct mpirun *run, const struct controller_action *action)
{
    run->wants_change |= action->type == ACTION_REFORM;
    run->wants_change &= action->type != ACTION_WAIT;
    run->opening.holds &= action->type != ACTION_TAKE_CHECKPOINT;
    run->is_finishing |= action->type == ACTION_FINISH;
    if (action->type == ACTION_OPEN_EPOCH)
        run->opening = *action;
    else if (action->type == ACTION_SPAWN)
        run->spawn_count = action->count;
    else if (action->type == ACTION_TAKE_CHECKPOINT)
        run->order_step = action->step;
    else if (action->type == ACTION_ABANDON_CHECKPOINT)
        run->order_step = run->commit_step = -1;
    else if (action->type == ACTION_COMMIT_CHECKPOINT)
        run->commit_step = action->step;
    else if (action->type == ACTION_COMPLETE || action->type == ACTION_GIVE_UP)
        run->end = *action;
}

static void feed(struct cluster *c, struct controller_event event)
{
    struct controller_actions actions;
    event.now_us = (int64_t)(c->now_s * 1e6);
    if (c->run.end.type != 0)
        return;
    c->events++;
    if (c->verbose && event.type != EVENT_TICK && event.type != EVENT_REPORT &&
        event.type != EVENT_CHECKPOINT_SHARD)
        show_event(stdout, &event);
    bool may_be_late = event.type == EVENT_CHECKPOINT_SHARD || event.type == EVENT_OCCUPIED;
    if (controller_step(c->run.core, &event, &actions) != 0 && !may_be_late)
        judge_fail(c, "the controller refused the event %s", show_event_name(event.type));
    for (uint32_t i = 0; i < actions.count; i++) {
        if (c->verbose)
            show_action(stdout, c->run.core, &actions.items[i]);
        note_action(&c->run, &actions.items[i]);
    }
}

/* The controller asks the launcher, which may not know yet that a host is dead. */
static uint32_t count_free_slots(const struct cluster *c, uint32_t host)
{
    const struct supervised_host *known = &c->supervisor->hosts[host];
    bool may_spawn = known->standing == STANDING_LISTED && supervisor_hears(c->supervisor, known);
    return may_spawn ? known->share - mpirun_count_on_host(&c->run, host) : 0;
}

bool mpirun_takes_requests(const struct cluster *c)
{
    const struct mpirun *run = &c->run;
    return mpirun_is_alive(run) && run->has_lineup && run->end.type == 0 && !run->wants_change &&
           c->now_s >= run->deaf_until_s;
}

bool mpirun_request(struct cluster *c, enum request_type type, uint32_t host, uint32_t count)
{
    struct controller_event event = {
        .type = EVENT_REQUEST, .request = (uint8_t)type, .host = host + 1, .count = count};
    for (uint32_t other = 0; type == REQUEST_DRAIN && other < c->machine_count; other++)
        event.count += other != host && c->task.can_spawn ? count_free_slots(c, other) : 0;
    enum request_verdict verdict = controller_judge_request(c->run.core, &event);
    if (verdict == REQUEST_FITS)
        feed(c, event);
    return verdict == REQUEST_FITS || verdict == REQUEST_ALREADY || verdict == REQUEST_NOBODY;
}

static const struct core_member *find(const struct mpirun *run, const struct member *member)
{
    return member->id > 0 ? controller_find(run->core, member->id) : NULL;
}

static bool is_worker(const struct mpirun *run, const struct member *member)
{
    const struct core_member *known = find(run, member);
    return known && known->rank != CONTROLLER_NO_RANK;
}

uint32_t mpirun_count_members(const struct mpirun *mpirun, bool with_vacant)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < mpirun->member_count; i++)
        count += mpirun->members[i].is_alive;
    uint32_t absent = mpirun->core ? controller_draining_count(mpirun->core) : 0;
    absent += mpirun->core && !with_vacant ? controller_vacant_count(mpirun->core) : 0;
    return count > absent ? count - absent : 0;
}

uint32_t mpirun_count_on_host(const struct mpirun *run, uint32_t host)
{
    uint32_t count = 0;
    for (const struct member *m = run->members; m < run->members + run->member_count; m++)
        count += m->host == host && m->is_alive && !m->is_vacant;
    return count;
}

/* Returns whether every relay has its program. */
static bool occupy(struct cluster *c)
{
    struct mpirun *run = &c->run;
    bool is_full = true;
    for (struct member *m = run->members; m < run->members + run->member_count; m++) {
        if (!m->is_alive || !m->is_vacant)
            continue;
        m->is_vacant =
            m->has_lost_program || mpirun_count_on_host(run, m->host) >= c->machines[m->host].ready;
        is_full &= !m->is_vacant;
        if (!m->is_vacant && m->id != 0)
            feed(c, (struct controller_event){.type = EVENT_OCCUPIED, .member = m->id});
    }
    return is_full;
}

static void gather(struct cluster *c, struct member *member)
{
    struct mpirun *run = &c->run;
    uint32_t next_id = controller_next_member_id(run->core);
    if (member->id != 0 && (!member->is_alive || member->has_lost_program)) {
        uint8_t type = member->is_alive ? EVENT_VACATED : EVENT_LOST;
        feed(c, (struct controller_event){.type = type, .member = member->id});
        member->id = member->is_alive ? next_id : 0;
    }
    member->has_lost_program = false;
    if (!member->is_alive)
        return;
    struct controller_event event = {.type = EVENT_REGISTERED,
                                     .member = next_id,
                                     .host = member->host + 1,
                                     .is_vacant = member->is_vacant};
    if (member->id == 0) {
        member->id = next_id;
        event.step = member->step = run->has_lineup ? -1 : c->machines[member->host].copy_step;
        feed(c, event);
    }
    event.type = EVENT_REPORT;
    event.member = member->id;
    event.step = member->step;
    event.clean = member->step >= 0;
    event.in_change = true;
    feed(c, event);
}

static void set_step(struct cluster *c, int64_t step)
{
    struct mpirun *run = &c->run;
    run->step = c->history.step = step;
    for (struct member *m = run->members; m < run->members + run->member_count; m++) {
        if (!is_worker(run, m))
            continue;
        m->step = step;
        c->machines[m->host].copy_step = c->policy.is_plain ? -1 : step;
        c->machines[m->host].holds_state = run->is_resident;
    }
}

static void change_lineup(struct cluster *c)
{
    struct mpirun *run = &c->run;
    for (uint32_t i = 0; i < run->member_count; i++)
        gather(c, &run->members[i]);
    bool hands_over = controller_hands_over(run->core) && !controller_is_stopping(run->core);
    bool has_copies = !c->policy.is_plain && draw_chance(c, 90);
    run->opening.type = 0;
    feed(c, (struct controller_event){.type = EVENT_GATHERED, .clean = has_copies});
    run->has_handed_over = hands_over && has_copies;
    if (run->opening.type == 0)
        return;
    if (!run->has_lineup)
        judge_first_lineup(c, run->opening.step);
    run->has_lineup = true;
    run->wants_change = run->is_finishing = false;
    c->disk.epoch = run->opening.epoch;
    set_step(c, run->opening.step);
    feed(c, (struct controller_event){.type = EVENT_OPENED, .epoch = run->opening.epoch});
}

static void spawn(struct cluster *c)
{
    struct mpirun *run = &c->run;
    for (uint32_t host = 0; host < c->machine_count; host++) {
        uint32_t free_slots = count_free_slots(c, host);
        run->newcomers[host] = run->spawn_count < free_slots ? run->spawn_count : free_slots;
        run->spawn_count -= run->newcomers[host];
    }
    run->spawn_count = 0;
    run->spawned_s = draw_time(c, 0, 2);
}

/* The newcomers come together or not at all. */
static void end_spawn(struct cluster *c)
{
    struct mpirun *run = &c->run;
    uint32_t count = 0;
    bool are_alive = true;
    for (uint32_t host = 0; host < c->machine_count; host++) {
        count += run->newcomers[host];
        are_alive &= run->newcomers[host] == 0 || run->shares[host] > 0;
    }
    run->is_barred |= run->member_count + count > MOST_MEMBERS;
    if (run->is_barred)
        controller_stop_spawns(run->core);
    count = are_alive && !run->is_barred ? count : 0;
    for (uint32_t host = 0; host < c->machine_count && count > 0; host++)
        for (uint32_t i = 0; i < run->newcomers[host]; i++)
            add_member(run, host);
    run->spawned_s = 0;
    feed(c, (struct controller_event){.type = EVENT_SPAWN_RESULT, .count = count, .tried = count});
}

static void tell_for_workers(struct cluster *c, enum event_type type, int64_t step, bool only_one)
{
    struct mpirun *run = &c->run;
    for (const struct member *m = run->members; m < run->members + run->member_count; m++) {
        if (!is_worker(run, m))
            continue;
        feed(c, (struct controller_event){
                    .type = (uint8_t)type, .member = m->id, .step = step, .clean = true});
        if (only_one)
            return;
    }
}

static bool meets_flaw(struct cluster *c)
{
    struct mpirun *run = &c->run;
    if (c->flaw <= FLAW_BAD_INPUT || run->step != c->flaw_step ||
        (c->flaw == FLAW_NEEDS_MPI && !run->is_resident))
        return false;
    run->aftermath.is_poisoned = c->flaw == FLAW_POISON;
    run->aftermath.has_crashes = c->flaw == FLAW_CRASHES;
    run->aftermath.culprit = (struct culprit){true, 1, 3, c->flaw == FLAW_EXITS ? 0 : 11};
    run->aftermath.failure = (struct program_failure){
        .is_known = c->has_copies && !run->is_resident && c->flaw <= FLAW_CRASHES, .signature = 1};
    enum outcome outcome = c->flaw == FLAW_NEEDS_MPI ? OUTCOME_NEEDS_MPI : OUTCOME_GONE;
    mpirun_fail(c, run, c->flaw == FLAW_POISON ? OUTCOME_POISON : outcome, 0.1);
    return true;
}

/* Only a program that has a step can tell an outage from a mistake. In a step it may show no error
 * of the system, but then its next setup fails too. */
static bool meets_outage(struct cluster *c)
{
    struct mpirun *run = &c->run;
    if (c->now_s >= c->outage_until_s || c->history.step == 0 ||
        (run->has_lineup && run->step == 0))
        return false;
    mpirun_fail(c, run, OUTCOME_GONE, 0.1);
    run->aftermath.failure = (struct program_failure){
        .is_known = true, .has_fault = draw_chance(c, 60), .is_early = !run->has_lineup};
    run->met_outage = run->aftermath.failure.has_fault || !run->has_lineup;
    return true;
}

/* An endless task completes once the faults are over and it has all its members. */
static void take_step(struct cluster *c)
{
    struct mpirun *run = &c->run;
    if (meets_flaw(c) || meets_outage(c))
        return;
    bool is_calm = c->faults_left == 0 && c->wish == WISH_NONE && c->now_s > c->calm_s;
    bool leaps = is_calm && c->history.stop_s == 0 && judge_is_whole(c);
    set_step(c, leaps ? c->task.step_count : run->step + 1);
    c->history.may_lose_steps = false;
    tell_for_workers(c, EVENT_REPORT, run->step, run->step < c->task.step_count);
}

static void work(struct cluster *c)
{
    struct mpirun *run = &c->run;
    int64_t order = run->order_step, commit = run->commit_step;
    if (commit >= 0) {
        bool fails = disk_is_full(c) || c->disk.is_usurped;
        run->commit_step = -1;
        c->disk.checkpoint_step = fails ? c->disk.checkpoint_step : commit;
        feed(c, (struct controller_event){.type = fails ? EVENT_CHECKPOINT_FAILED
                                                        : EVENT_CHECKPOINT_COMMITTED,
                                          .step = commit});
    } else if (order >= 0 && order <= run->step) {
        run->order_step = -1;
        tell_for_workers(c, order == run->step ? EVENT_CHECKPOINT_SHARD : EVENT_CHECKPOINT_FAILED,
                         order, order < run->step);
    } else if (run->is_finishing) {
        run->is_finishing = false;
        tell_for_workers(c, EVENT_FINAL_WORK_DONE, 0, false);
    } else if (run->step < c->task.step_count && !run->opening.holds) {
        take_step(c);
    }
}

static void take_requests(struct cluster *c)
{
    struct disk *disk = &c->disk;
    if (disk->has_yield && mpirun_takes_requests(c)) {
        disk->has_yield = false;
        mpirun_request(c, disk->is_handover ? REQUEST_HANDOVER : REQUEST_STOP, 0, 0);
        launcher_tell(c, SUPERVISOR_YIELD_TAKEN);
    }
    if (disk->has_stop && mpirun_takes_requests(c)) {
        disk->has_stop = false;
        mpirun_request(c, REQUEST_STOP, 0, 0);
        launcher_tell(c, SUPERVISOR_STOP_TAKEN);
    }
}

static void open_task(struct cluster *c)
{
    struct mpirun *run = &c->run;
    if (c->flaw == FLAW_BAD_INPUT) {
        mpirun_fail(c, run, OUTCOME_GONE, 0.1);
        run->aftermath = (struct aftermath){.is_bad_input = c->flaw_step % 2 == 0};
        return;
    }
    if (meets_outage(c))
        return;
    run->core = controller_create(&c->task);
    if (run->core == NULL)
        abort();
    run->phase = PHASE_OPEN;
    run->has_opened = run->wants_change = true;
    feed(c, (struct controller_event){.type = EVENT_START, .epoch = c->disk.epoch, .step = -1});
    feed(c,
         (struct controller_event){
             .type = EVENT_REGISTERED, .member = CONTROLLER_ID, .is_controller = true, .step = -1});
    if (c->disk.checkpoint_step >= 0)
        feed(c, (struct controller_event){.type = EVENT_CHECKPOINT_COMMITTED,
                                          .step = c->disk.checkpoint_step});
}

/* A few mpiruns hang at their exit. */
static void record_end(struct cluster *c)
{
    struct mpirun *run = &c->run;
    bool is_recorded = !disk_is_full(c), is_complete = run->end.type == ACTION_COMPLETE;
    run->phase = PHASE_EXITING;
    run->exits_s = draw_time(c, 0, is_recorded && draw_chance(c, 10) ? 100 : 0.6);
    run->aftermath.is_unrecorded = !is_recorded;
    c->disk.is_complete = is_recorded && is_complete;
    if (is_recorded)
        run->outcome = is_complete ? OUTCOME_COMPLETE : OUTCOME_ENDED;
}

static bool has_silent_host(const struct cluster *c)
{
    for (uint32_t i = 0; i < c->machine_count; i++)
        if (c->run.is_unannounced[i] ||
            (c->run.shares[i] > 0 && c->machines[i].health == HEALTH_SILENT))
            return true;
    return false;
}

static void run_task(struct cluster *c)
{
    struct mpirun *run = &c->run;
    if (!occupy(c) && !run->has_lineup && c->history.starts == 1)
        return; /* The first start waits for all programs. */
    if (run->spawn_count > 0)
        spawn(c);
    else if (run->spawned_s > 0 && (c->now_s >= run->spawned_s || controller_in_change(run->core)))
        end_spawn(c);
    else if (run->wants_change &&
             (!controller_hands_over(run->core) || c->now_s >= run->stuck_until_s))
        change_lineup(c);
    else if (c->now_s >= run->stuck_until_s && !controller_in_change(run->core))
        work(c);
    if (!run->wants_change)
        feed(c, (struct controller_event){.type = EVENT_TICK});
    take_requests(c);
    if (run->end.type != 0 && mpirun_is_alive(run))
        record_end(c);
}

static void report(struct cluster *c)
{
    const struct mpirun *run = &c->run;
    bool has_ended = run->outcome == OUTCOME_ENDED;
    struct task_progress progress = {.has_status = run->has_opened,
                                     .has_opened = run->has_opened,
                                     .has_lineup = run->has_lineup,
                                     .cannot_spawn = run->is_barred || !c->task.can_spawn,
                                     .is_too_few = has_ended && run->end.exit_code == EXIT_TOO_FEW,
                                     .is_resumable =
                                         has_ended && run->end.exit_code == EXIT_RESUMABLE,
                                     .have_all_left = run->phase >= PHASE_EXITING,
                                     .step = run->step,
                                     .moved_s = c->now_s < run->stuck_until_s ? 0 : c->now_s,
                                     .members = mpirun_count_members(run, true),
                                     .workers = run->core ? controller_worker_count(run->core) : 0};
    launcher_pass(c, (struct supervisor_event){.type = SUPERVISOR_PROGRESS, .progress = progress});
    if (run->phase == PHASE_GONE)
        launcher_tell(c, SUPERVISOR_MPIRUN_EXITED);
    if (run->outcome != OUTCOME_NONE)
        launcher_pass(c, (struct supervisor_event){.type = SUPERVISOR_OUTCOME,
                                                   .outcome = run->outcome,
                                                   .linger_s = c->policy.by_batch ? 0.3 : 0});
}

void mpiruns_turn(struct cluster *c)
{
    struct mpirun *run = &c->run, *standby = &c->standby;
    if (standby->phase == PHASE_STARTING && !mpirun_is_alive(standby) &&
        c->now_s >= standby->fails_s) {
        standby->phase = PHASE_GONE;
        launcher_tell(c, SUPERVISOR_STANDBY_FAILED);
    }
    if (run->phase == PHASE_NONE)
        return;
    if (mpirun_is_alive(run) && !has_silent_host(c)) {
        if (run->phase == PHASE_OPEN)
            run_task(c);
        else if (c->now_s >= run->ready_s)
            open_task(c);
    }
    if (run->failure != OUTCOME_NONE && c->now_s >= run->fails_s) {
        run->outcome = run->failure;
        run->phase = run->failure == OUTCOME_GONE ? PHASE_GONE : run->phase;
    }
    if (run->phase == PHASE_EXITING && c->now_s >= run->exits_s) {
        run->phase = PHASE_GONE;
        run->outcome = run->outcome == OUTCOME_NONE ? OUTCOME_GONE : run->outcome;
    }
    report(c);
}
