/* schedule.c - draws a task and its hosts from a seed, and then the faults and requests. */
#include "cluster.h"

static const double never_s = 1e9;

uint32_t draw_below(struct cluster *c, uint32_t bound)
{
    uint64_t z = (c->random += 0x9e3779b97f4a7c15u); /* splitmix64 */
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9u;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebu;
    return (uint32_t)(((z ^ (z >> 31)) >> 32) * bound >> 32);
}

bool draw_chance(struct cluster *c, uint32_t percent)
{
    return draw_below(c, 100) < percent;
}

double draw_time(struct cluster *c, double least_s, double most_s)
{
    return c->now_s + least_s + (most_s - least_s) * draw_below(c, 1000) / 1000;
}

/* Returns when a fault ends that lasts for up to most_s. */
static double draw_end(struct cluster *c, double most_s)
{
    double end_s = draw_time(c, 0.1, most_s);
    c->calm_s = end_s > c->calm_s ? end_s : c->calm_s;
    return end_s;
}

static void draw_policy(struct cluster *c, uint32_t host_count)
{
    struct supervisor_policy *policy = &c->policy;
    uint32_t kind = draw_below(c, 10);
    *policy = (struct supervisor_policy){
        .detect_s = 5, .start_s = 60, .stop_s = 60, .settle_s = 10, .disk_s = 30};
    policy->is_resident = kind < 6;
    policy->is_plain = kind == 9;
    policy->min_workers = 1 + (draw_chance(c, 50) ? draw_below(c, 2 * host_count) : 0);
    policy->max_restarts = draw_chance(c, 20) ? (int)draw_below(c, 3) : 10;
    policy->wait_s = draw_chance(c, 60) ? 5 + draw_below(c, 60) : 0;
    policy->grace_s = draw_chance(c, 10) ? 2 : 0;
    policy->job_end_s = draw_chance(c, 4) ? draw_time(c, 10, 100) : 0;
    policy->is_new = draw_chance(c, 80);
    policy->takes_back = draw_chance(c, 85);
    policy->refills = policy->takes_back && !policy->is_plain && draw_chance(c, 90);
    policy->has_host_file = draw_chance(c, 30);
    policy->by_batch = draw_chance(c, 25);
    policy->outlives_hosts = !policy->is_plain && draw_chance(c, 70);
}

static void draw_task(struct cluster *c)
{
    struct controller_policy *task = &c->task;
    *task = (struct controller_policy){.subtask_count = MOST_MEMBERS,
                                       .min_workers = c->policy.min_workers,
                                       .max_workers = MOST_MEMBERS,
                                       .replace = REPLACE_SPAWN,
                                       .can_relaunch = true,
                                       .finish_checkpoint = true,
                                       .restart_budget = 1000,
                                       .backoff_us = 100000,
                                       .no_progress_limit = 1000,
                                       .seed = c->seed};
    task->step_count = draw_chance(c, 25) ? 1 + draw_below(c, 200) : ENDLESS_STEPS;
    task->checkpoint_steps = draw_chance(c, 50) ? 10 + draw_below(c, 50) : 0;
    task->can_spawn = !c->policy.is_resident && !c->policy.is_plain && draw_chance(c, 60);
    c->program_start_s = draw_chance(c, 80) ? 2 : 20;
    c->flaw = draw_chance(c, 8) ? (enum flaw)(1 + draw_below(c, FLAW_NEEDS_MPI)) : FLAW_NONE;
    c->failing_standbys = draw_chance(c, 3) ? UINT32_MAX / 2 : 0;
    c->flaw_step = draw_below(c, 60);
    /* The seed chooses these tasks, because a draw would change the rare seeds of main.c. */
    c->has_copies =
        !c->policy.is_plain && (c->seed % 8 == 0 || c->seed % 8 == 3 || c->seed % 8 == 5);
    if (c->has_copies) {
        c->policy.outage_s = draw_chance(c, 50) ? 900 : 1 + draw_below(c, 100);
        c->policy.idle_s = 600;
    }
}

static void hit_host(struct cluster *c)
{
    static const enum health kinds[] = {HEALTH_DOWN,   HEALTH_DOWN,  HEALTH_DOWN,  HEALTH_SILENT,
                                        HEALTH_SILENT, HEALTH_UNFIT, HEALTH_FLAKY, HEALTH_GOOD};
    uint32_t host = draw_below(c, c->machine_count);
    enum health health = kinds[draw_below(c, sizeof kinds / sizeof *kinds)];
    if (health == HEALTH_GOOD && c->policy.outlives_hosts && !c->machines[host].is_local &&
        draw_chance(c, 50)) {
        machine_lose_daemon(c, host);
        return;
    }
    if (health == HEALTH_GOOD || c->machines[host].is_local) {
        machine_kill_keeper(c, host);
        return;
    }
    double most_s = draw_chance(c, 40) ? 6 : 60;
    bool is_final = health != HEALTH_FLAKY && draw_chance(c, 20);
    machine_fall_ill(c, host, health, is_final ? never_s : draw_end(c, most_s));
}

void schedule_begin(struct cluster *c)
{
    uint32_t host_count = 1 + draw_below(c, 5), slots = 0;
    c->now_s = c->busy_s = c->calm_s = 1000;
    draw_policy(c, host_count);
    draw_task(c);
    c->disk.checkpoint_step = c->history.best_checkpoint = -1;
    c->faults_left = draw_below(c, 14);
    c->pace_s = draw_chance(c, 50) ? 4 : 25;
    c->fault_s = draw_time(c, 0, c->pace_s);
    supervisor_init(c->supervisor, &c->policy, c->now_s);
    tell(c, "min %u, restarts %d, wait %g s, resident %d, plain %d, refills %d, takes back %d",
         c->policy.min_workers, c->policy.max_restarts, c->policy.wait_s, c->policy.is_resident,
         c->policy.is_plain, c->policy.refills, c->policy.takes_back);
    tell(c, "batch %d, outlives hosts %d, spawns %d, flaw %d", c->policy.by_batch,
         c->policy.outlives_hosts, c->task.can_spawn, c->flaw);
    for (uint32_t i = 0; i < host_count; i++) {
        machine_add(c, i == 0 && draw_chance(c, 60));
        slots += c->machines[i].slots;
    }
    c->wanted = draw_chance(c, 60) ? slots : 1 + draw_below(c, slots + 2);
    c->wanted = c->wanted > c->policy.min_workers ? c->wanted : c->policy.min_workers;
    launcher_pass(c, (struct supervisor_event){.type = SUPERVISOR_WANT, .count = c->wanted});
    if (draw_chance(c, 15))
        hit_host(c);
    if (host_count > 1 && draw_chance(c, 2))
        machine_fall_ill(c, host_count - 1, HEALTH_UNKNOWN, never_s);
}

static void note_stop(struct cluster *c, bool by_signal)
{
    c->history.stop_s = c->history.stop_s > 0 ? c->history.stop_s : c->now_s;
    c->history.has_signal |= by_signal;
    launcher_pass(c, (struct supervisor_event){.type = SUPERVISOR_STOP, .flag = by_signal});
}

/* A batch system signals mpirun too. */
static void send_signal(struct cluster *c)
{
    if (c->history.has_signal && draw_chance(c, 50)) {
        c->history.is_interrupted = true;
        launcher_tell(c, SUPERVISOR_INTERRUPT);
        return;
    }
    if (c->policy.by_batch && draw_chance(c, 50))
        mpirun_fail(c, &c->run, OUTCOME_GONE, 0.1);
    note_stop(c, true);
}

static void hit_mpirun(struct cluster *c)
{
    uint32_t kind = draw_below(c, 100);
    if (kind < 35) {
        mpirun_fail(c, &c->run, OUTCOME_GONE, 0.1);
    } else if (kind < 45) {
        mpirun_fail(c, &c->run, OUTCOME_SILENT, 2 * c->policy.detect_s);
    } else if (kind < 55) {
        c->failing_starts++;
    } else if (kind < 75) {
        c->failing_standbys += !mpirun_is_alive(&c->standby);
        mpirun_fail(c, &c->standby, OUTCOME_GONE, 0);
    } else if (kind < 88) {
        tell(c, "! the controller is busy");
        c->run.deaf_until_s = draw_end(c, 150);
    } else {
        tell(c, "! a step takes long");
        c->run.idle_since_s = 0;
        c->run.stuck_until_s = draw_end(c, draw_chance(c, 4) ? 8000 : 30);
    }
}

/* One job or all jobs of a growing task reach their time limit. A failure often follows before the
 * hosts have left. */
static void end_jobs(struct cluster *c)
{
    uint32_t chosen = draw_below(c, c->machine_count);
    bool all_end = draw_chance(c, 60);
    if (c->history.stop_s > 0 || c->history.starts == 0)
        return;
    for (uint32_t host = 0; host < c->machine_count; host++) {
        const struct machine *machine = &c->machines[host];
        if ((host != chosen && !all_end) || !machine_is_eligible(machine))
            continue;
        uint32_t least = c->policy.min_workers;
        c->wanted = c->wanted >= machine->slots + least ? c->wanted - machine->slots : least;
        machine_withdraw(c, host);
    }
    launcher_pass(c, (struct supervisor_event){.type = SUPERVISOR_WANT, .count = c->wanted});
    c->fault_s = draw_time(c, 0, 3);
}

static void cause_fault(struct cluster *c)
{
    uint32_t kind = draw_below(c, 200);
    c->faults_left--;
    c->history.faults++;
    c->history.asked_s = 0;
    c->busy_s = c->now_s;
    c->fault_s = draw_time(c, 0, draw_chance(c, 30) ? 1 : c->pace_s);
    draw_end(c, 1);
    /* The seed chooses the growing tasks, because a draw would change the rare seeds of main.c. */
    if (c->seed % 4 == 0 && c->policy.by_batch && draw_chance(c, 20)) {
        end_jobs(c);
    } else if (c->has_copies && !c->policy.is_resident && draw_chance(c, 15)) {
        c->outage_until_s = draw_end(c, draw_chance(c, 80) ? 200 : 1500);
        tell(c, "! an outage until %.2f", c->outage_until_s);
    } else if (c->has_copies && c->now_s > c->run.stuck_until_s && draw_chance(c, 3)) {
        tell(c, "! the workers hang");
        c->run.idle_since_s = c->now_s;
        c->run.stuck_until_s = draw_end(c, 2000);
    } else if (kind < 60) {
        hit_host(c);
    } else if (kind < 100) {
        hit_mpirun(c);
    } else if (kind < 125) {
        mpirun_lose_member(c, draw_chance(c, 50));
    } else if (kind < 178) {
        c->wish = (enum wish)(WISH_SCALE + draw_below(c, WISH_UNLIST - WISH_STOP));
    } else if (kind < 181) {
        c->wish = WISH_STOP;
    } else if (kind < 185 || (kind < 193 && c->history.has_signal)) {
        send_signal(c);
    } else if (kind < 193) {
        tell(c, "! the disk is full");
        c->disk.full_until_s = draw_end(c, 60);
        c->history.may_lose_steps = true;
    } else if (kind < 199) {
        tell(c, "! the job is suspended");
        c->now_s = c->history.woke_s = draw_end(c, 100);
        c->is_waking = true;
    } else {
        tell(c, "! another launcher takes the task");
        c->disk.is_usurped = true;
        if (draw_chance(c, 50)) /* Otherwise the next claim shows it. */
            launcher_tell(c, SUPERVISOR_ERROR);
    }
}

void schedule_surprise(struct cluster *c)
{
    if (c->faults_left > 0 && draw_chance(c, 8))
        cause_fault(c);
}

static void hurry(struct cluster *c)
{
    c->history.asked_s = c->now_s;
    launcher_tell(c, SUPERVISOR_HURRY);
}

static void scale(struct cluster *c, uint32_t count, bool is_waiting)
{
    if (!is_waiting && !mpirun_request(c, REQUEST_SCALE, 0, count))
        return;
    /* A hand-over that is under way may now leave the hosts with the state out. */
    c->history.is_narrowed |= count < c->wanted && c->supervisor->changeover.is_handover;
    c->wanted = count;
    launcher_pass(c, (struct supervisor_event){.type = SUPERVISOR_WANT, .count = count});
    hurry(c);
}

static void add_hosts(struct cluster *c, bool is_waiting)
{
    uint32_t host = c->machine_count, count = c->wanted;
    for (uint32_t last = host + draw_below(c, 2); host <= last && host < MOST_HOSTS; host++) {
        machine_add(c, false);
        if (draw_chance(c, 20))
            machine_fall_ill(c, host, HEALTH_DOWN, draw_end(c, 60));
        machine_set_standing(c, host, STANDING_LISTED);
        count += c->machines[host].slots;
    }
    scale(c, count, is_waiting);
}

/* The controller refuses a drain that leaves too few workers. */
static void remove_host(struct cluster *c, uint32_t host, enum wish wish, bool is_waiting)
{
    const struct machine *machine = &c->machines[host];
    if (!machine_is_eligible(machine) || (is_waiting && wish == WISH_DRAIN))
        return;
    bool is_free = is_waiting || mpirun_request(c, REQUEST_DRAIN, host, 0);
    bool gives_back = c->policy.by_batch && !machine->is_local;
    if (wish == WISH_UNLIST)
        machine_set_standing(c, host, is_free ? STANDING_RETIRED : STANDING_UNLISTED);
    else if (is_free)
        machine_set_standing(c, host, gives_back ? STANDING_LEAVING : STANDING_DRAINED);
}

static void undrain(struct cluster *c, uint32_t host, bool is_waiting)
{
    for (uint32_t i = 0; i < c->machine_count && c->machines[host].standing == STANDING_LISTED; i++)
        host = i;
    if (!is_waiting && !mpirun_request(c, REQUEST_UNDRAIN, host, 0))
        return;
    machine_set_standing(c, host, STANDING_LISTED);
    hurry(c);
}

/* Without a controller, the launcher takes requests while it waits. It also takes a stop
 * before the first lineup. */
static void serve_wish(struct cluster *c)
{
    bool is_waiting =
        c->supervisor->state == TASK_WAITING_FOR_HOSTS || c->supervisor->state == TASK_PAUSING;
    bool is_early = c->wish == WISH_STOP && supervisor_is_running(c->supervisor) &&
                    supervisor_has_nothing_to_save(c->supervisor);
    if (!is_waiting && !is_early && !mpirun_takes_requests(c))
        return;
    enum wish wish = c->wish;
    uint32_t host = draw_below(c, c->machine_count);
    c->wish = WISH_NONE;
    c->busy_s = c->now_s;
    draw_end(c, 1);
    if (wish == WISH_STOP) {
        note_stop(c, false);
        if (!is_waiting && !is_early)
            mpirun_request(c, REQUEST_STOP, 0, 0);
        launcher_tell(c, SUPERVISOR_STOP_TAKEN);
    } else if (wish == WISH_SCALE) {
        scale(c, c->policy.min_workers + draw_below(c, c->wanted + 3) % 16, is_waiting);
    } else if (wish == WISH_ADD) {
        add_hosts(c, is_waiting);
    } else if (wish == WISH_UNDRAIN) {
        undrain(c, host, is_waiting);
    } else {
        remove_host(c, host, wish, is_waiting);
    }
}

void schedule_turn(struct cluster *c)
{
    while (c->faults_left > 0 && c->now_s >= c->fault_s)
        cause_fault(c);
    if (c->policy.job_end_s > 0 && c->now_s >= c->policy.job_end_s && !c->history.has_signal)
        send_signal(c);
    if (c->wish != WISH_NONE)
        serve_wish(c);
}
