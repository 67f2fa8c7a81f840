/* machines.c - the hosts, their keepers and their resident programs. */
#include "cluster.h"

static void pass(struct cluster *c, enum supervisor_event_type type, uint32_t host, bool flag)
{
    launcher_pass(c, (struct supervisor_event){.type = type, .host = host, .flag = flag});
}

bool machine_is_eligible(const struct machine *machine)
{
    return machine->standing == STANDING_LISTED || machine->standing == STANDING_UNLISTED;
}

void machine_add(struct cluster *c, bool is_local)
{
    uint32_t host = c->machine_count++, slots = 1 + draw_below(c, MOST_SLOTS);
    c->machines[host] = (struct machine){.slots = slots, .is_local = is_local, .copy_step = -1};
    launcher_pass(
        c, (struct supervisor_event){
               .type = SUPERVISOR_HOST_LISTED, .host = host, .count = slots, .flag = is_local});
}

void machine_set_standing(struct cluster *c, uint32_t host, enum host_standing standing)
{
    enum supervisor_event_type type =
        standing == STANDING_LISTED ? SUPERVISOR_HOST_WANTED : SUPERVISOR_HOST_STANDING;
    c->machines[host].standing = standing;
    c->machines[host].good_since_s = c->machines[host].named_s = c->now_s;
    c->machines[host].is_withdrawn = false;
    launcher_pass(c, (struct supervisor_event){
                         .type = type, .host = host, .standing = standing, .flag = true});
}

void machine_withdraw(struct cluster *c, uint32_t host)
{
    tell(c, "! the job of host %u ends", host);
    c->machines[host].standing = STANDING_LEAVING;
    c->machines[host].is_withdrawn = true;
    c->machines[host].named_s = c->now_s;
    launcher_pass(c, (struct supervisor_event){.type = SUPERVISOR_HOST_STANDING,
                                               .host = host,
                                               .standing = STANDING_LEAVING});
}

static void note_fault(struct cluster *c, uint32_t host)
{
    c->machines[host].good_since_s = c->now_s;
    c->history.may_lose_steps = true;
    c->run.was_hit |= c->run.shares[host] > 0;
    c->standby.was_hit |= c->standby.shares[host] > 0;
}

/* The keeper's children end with it. On the launcher's host, only relays depend on the keeper. */
static void end_keeper(struct cluster *c, uint32_t host)
{
    struct machine *machine = &c->machines[host];
    if (machine->has_keeper && (!machine->is_local || c->run.is_resident))
        mpirun_lose_host(c, host);
    machine->has_keeper = false;
    machine->order = ORDER_NONE;
    machine->programs = machine->ready = 0;
}

void machine_kill_keeper(struct cluster *c, uint32_t host)
{
    struct machine *machine = &c->machines[host];
    if (!machine->has_link || machine->closes_s > 0)
        return;
    tell(c, "! the keeper of host %u dies", host);
    note_fault(c, host);
    end_keeper(c, host);
    machine->closes_s = draw_time(c, 0, 0.2);
}

/* The guard in mpirun reports the broken connection. */
void machine_lose_daemon(struct cluster *c, uint32_t host)
{
    if (!mpirun_is_alive(&c->run) || c->run.shares[host] == 0)
        return;
    tell(c, "! the daemon of host %u dies", host);
    note_fault(c, host);
    mpirun_lose_host(c, host);
    pass(c, SUPERVISOR_DAEMON_LOST, host, false);
}

void machine_fall_ill(struct cluster *c, uint32_t host, enum health health, double heals_s)
{
    static const char *const names[] = {"good", "down", "silent", "unfit", "flaky", "unknown"};
    struct machine *machine = &c->machines[host];
    tell(c, "! host %u is %s until %.2f", host, names[health], heals_s);
    machine->health = health;
    machine->heals_s = heals_s;
    note_fault(c, host);
    if (health == HEALTH_DOWN)
        machine->copy_step = -1;
    if (health != HEALTH_SILENT)
        machine_kill_keeper(c, host);
}

/* An order to a host without a link starts its agent. An agent may hang on a dead host. */
void machine_order(struct cluster *c, uint32_t host, enum order order)
{
    struct machine *machine = &c->machines[host];
    bool is_new = !machine->has_link;
    double answers_s = draw_time(c, 0.01, is_new ? 1.5 : 0.3);
    if (is_new || machine->order == ORDER_NONE || answers_s > machine->answers_s)
        machine->answers_s = answers_s;
    machine->order = order;
    machine->order_sweeps = machine->has_link = true;
    if (!is_new)
        return;
    machine->linked_s = c->now_s;
    bool is_refused = machine->health == HEALTH_UNFIT || machine->health == HEALTH_UNKNOWN ||
                      (machine->health == HEALTH_DOWN && draw_chance(c, 60));
    machine->closes_s = is_refused ? draw_time(c, 0.01, 3) : 0;
}

void machine_unlink(struct cluster *c, uint32_t host)
{
    end_keeper(c, host);
    c->machines[host].has_link = false;
    c->machines[host].closes_s = 0;
}

void machine_run_programs(struct cluster *c, uint32_t host, uint32_t count)
{
    struct machine *machine = &c->machines[host];
    if (!machine->has_keeper)
        return;
    /* A few starts take longer than the supervisor waits for them. */
    bool is_slow = c->faults_left > 0 && draw_chance(c, 2);
    if (count > machine->programs)
        machine->ready_s = draw_time(c, 0.2, is_slow ? 2 * c->policy.start_s : c->program_start_s);
    machine->programs = count;
    machine->ready = machine->ready < count ? machine->ready : count;
}

void machines_soil(struct cluster *c, const struct mpirun *mpirun)
{
    for (uint32_t i = 0; i < c->machine_count; i++) {
        c->machines[i].is_dirty |= mpirun->shares[i] > 0;
        c->machines[i].order_sweeps &= mpirun->shares[i] == 0;
    }
}

static void answer(struct cluster *c, uint32_t host)
{
    struct machine *machine = &c->machines[host];
    bool parts = machine->order == ORDER_PART;
    machine->is_dirty &= !machine->order_sweeps;
    machine->order = ORDER_NONE;
    machine->has_keeper = true;
    pass(c, SUPERVISOR_HOST_ANSWERED, host, false);
    if (!parts)
        return;
    machine->copy_step = -1;
    end_keeper(c, host);
    machine->closes_s = c->now_s;
}

static void report_programs(struct cluster *c, uint32_t host)
{
    struct machine *machine = &c->machines[host];
    const struct mpirun *standby = &c->standby;
    if (c->now_s >= machine->ready_s)
        machine->ready = machine->programs;
    bool has_relays = mpirun_is_alive(standby) && c->now_s >= standby->ready_s;
    uint32_t relays = has_relays ? standby->shares[host] + (standby->controller_host == host) : 0;
    const struct supervised_host *known = &c->supervisor->hosts[host];
    if (known->ready != machine->ready || known->relays != relays)
        launcher_pass(c, (struct supervisor_event){.type = SUPERVISOR_HOST_PROGRAMS,
                                                   .host = host,
                                                   .count = machine->ready,
                                                   .relays = relays});
}

static void turn(struct cluster *c, uint32_t host)
{
    struct machine *machine = &c->machines[host];
    if (machine->health != HEALTH_GOOD && c->now_s >= machine->heals_s) {
        tell(c, "! host %u is back", host);
        machine->health = HEALTH_GOOD;
        machine->good_since_s = c->now_s;
    }
    bool can_speak = machine->health == HEALTH_GOOD || machine->health == HEALTH_FLAKY;
    if (!machine->has_link)
        return;
    if (can_speak && machine->closes_s == 0) {
        if (machine->has_keeper && machine->health == HEALTH_FLAKY && draw_chance(c, 50))
            machine_kill_keeper(c, host);
        else if (machine->order != ORDER_NONE && c->now_s >= machine->answers_s)
            answer(c, host);
        else if (machine->has_keeper)
            pass(c, SUPERVISOR_HOST_HEARD, host, false);
        if (machine->has_keeper)
            report_programs(c, host);
    }
    if (machine->closes_s > 0 && c->now_s >= machine->closes_s)
        pass(c, SUPERVISOR_HOST_FAILED, host, machine->health == HEALTH_UNKNOWN);
}

void machines_turn(struct cluster *c)
{
    for (uint32_t i = 0; i < c->machine_count && !c->is_waking; i++)
        turn(c, i);
}
