/* launchers.c - plays supervisors and the keepers' elections through dead and cut-off launchers.
 *
 *     launchers [SCHEDULES [FIRST_SEED]]
 *
 * Each schedule has one fault, and some lose the successor too. The hosts' clocks differ in rate.
 * Taking a term and claiming an incarnation take time, so rivals race for both.
 */
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>

#include "core/supervisor/election.h"
#include "core/supervisor/supervisor.h"

enum { MAX_HOSTS = 7, TICKS_PER_S = 8, DETECT_S = 5, FAULT_S = 5, END_S = 150 };
enum fault { POWER_CUT, TWO_POWER_CUTS, KILL, SPLIT, OUTAGE, PAUSE, FAULT_COUNT };
/* The stages of a restart. The launcher's host may pause before each. */
enum stage { NO_CLAIM, READ_CLAIM, WRITE_CLAIM, READ_LEASE, START };

struct host {
    bool is_dead, has_ended_programs, has_missed_steps, shows_itself;
    int side;
    double rate, silent_s;
    struct election election;
    struct lease lease; /* of the launcher on this host; term 0: none runs */
    bool links[MAX_HOSTS];
    int census_ticks;
    enum stage stage;
    int incarnation, running; /* the newest that it has claimed, and started */
    int draft, paused_until;
    int backs_off_until; /* TCP resumes the keeper's connection only then; a new one works at once
                          */
    enum election_verdict errand; /* for which the keeper is about to take wanted_term */
    int64_t wanted_term;
};

static struct cluster {
    long seed;
    enum fault fault;
    uint32_t count, starts;
    int tick;
    int claimed;      /* the incarnation in the run directory */
    uint64_t started; /* one bit for each incarnation that has had an mpirun */
    uint32_t drafter; /* the host whose draft of a claim has not been removed */
    enum stage pause_at;
    bool is_split, hides_files, has_saved;
    struct lease lease;
    struct host hosts[MAX_HOSTS];
} c;
static struct supervisor supervisors[MAX_HOSTS];

static void require(bool holds, const char *text)
{
    if (holds)
        return;
    fprintf(stderr, "seed %ld, fault %d, second %d: %s\n", c.seed, c.fault, c.tick / TICKS_PER_S,
            text);
    exit(1);
}

static bool reaches(uint32_t from, uint32_t to)
{
    return !c.hosts[to].is_dead && c.tick >= c.hosts[to].paused_until &&
           c.tick >= c.hosts[to].backs_off_until &&
           (!c.is_split || c.hosts[from].side == c.hosts[to].side);
}

/* The file server is on side 0. A process that cannot reach it hangs. */
static bool runs(const struct host *host)
{
    return !host->is_dead && c.tick >= host->paused_until &&
           !(c.is_split && c.hides_files && host->side != 0);
}

static struct supervisor_actions actions;

static void tell(uint32_t at, struct supervisor_event event)
{
    event.now_s = 1000.0 * (at + 1) + c.hosts[at].rate * c.tick / TICKS_PER_S;
    supervisor_step(&supervisors[at], &event, &actions);
}

static void start_launcher(uint32_t at, enum election_verdict errand)
{
    static uint32_t former;
    struct supervisor_policy policy = {.min_workers = 1,
                                       .max_restarts = 9,
                                       .detect_s = DETECT_S,
                                       .stop_s = 60,
                                       .is_resident = true,
                                       .has_lease = true};
    struct host *host = &c.hosts[at];
    supervisor_init(&supervisors[at], &policy,
                    1000.0 * (at + 1) + host->rate * c.tick / TICKS_PER_S);
    tell(at, (struct supervisor_event){.type = SUPERVISOR_WANT, .count = c.count});
    for (uint32_t i = 0; i < c.count; i++) {
        host->links[i] = false;
        tell(at, (struct supervisor_event){
                     .type = SUPERVISOR_HOST_LISTED, .host = i, .count = 1, .flag = i == at});
        if (c.lease.term > 0)
            tell(at, (struct supervisor_event){.type = SUPERVISOR_HOST_INHERITED,
                                               .host = i,
                                               .count = !c.hosts[i].has_missed_steps,
                                               .flag = i == former});
    }
    if (c.lease.term > 0)
        tell(at, (struct supervisor_event){.type = SUPERVISOR_INHERIT});
    if (c.lease.state == LEASE_OUTNUMBERED)
        tell(at, (struct supervisor_event){.type = SUPERVISOR_SPLIT});
    if (errand == ELECTION_SAVE)
        tell(at, (struct supervisor_event){.type = SUPERVISOR_STOP, .flag = true});
    host->lease = c.lease = (struct lease){.term = c.lease.term + 1, .lineage = 1};
    host->census_ticks = 0;
    host->incarnation = c.lease.term == 1;
    host->stage = NO_CLAIM;
    host->election.has_led = true;
    former = at;
}

static void start_mpirun(uint32_t at)
{
    uint32_t used = 0, living = 0;
    for (uint32_t i = 0; i < c.count; i++) {
        bool is_used = supervisors[at].hosts[i].share > 0;
        used += is_used;
        living += !c.hosts[i].is_dead;
        c.hosts[i].has_missed_steps |= !is_used;
        c.hosts[i].election.has_led &= !is_used;
    }
    require(2 * used >= living, "the smaller side trains");
    c.starts++;
}

static void carry_out(uint32_t at, struct supervisor_action action)
{
    struct host *host = &c.hosts[at], *other = &c.hosts[action.host];
    if (action.type == DO_REACH)
        other->backs_off_until = 0;
    if ((action.type == DO_REACH || action.type == DO_SWEEP) && reaches(at, action.host)) {
        host->links[action.host] = true;
        other->election.term = host->lease.term;
        tell(at, (struct supervisor_event){
                     .type = SUPERVISOR_HOST_ANSWERED, .host = action.host, .count = 1});
    }
    if (action.type == DO_DROP)
        host->links[action.host] = false;
    if (action.type == DO_KILL_MPIRUN)
        tell(at, (struct supervisor_event){.type = SUPERVISOR_AFTERMATH,
                                           .aftermath = {.step = c.tick, .may_be_accident = true}});
    if (action.type == DO_CLAIM)
        host->stage = READ_CLAIM;
    if (action.type == DO_START)
        start_mpirun(at);
    c.has_saved |= action.type == DO_ASK_STOP;
    require(action.type != DO_END, "the task ends");
}

static void count_orphans(uint32_t at)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < c.count; i++) {
        count += c.hosts[i].shows_itself;
        c.hosts[i].shows_itself = false;
    }
    if (c.hosts[at].census_ticks > 1)
        tell(at, (struct supervisor_event){.type = SUPERVISOR_ORPHANS, .count = count});
}

/* As in rundir_claim, a claimant removes the drafts of its rivals before it reads. */
static void go_on_claiming(uint32_t at)
{
    struct host *host = &c.hosts[at];
    if (host->stage == c.pause_at) {
        c.pause_at = NO_CLAIM;
        host->paused_until = c.tick + (int)(3 * DETECT_S * TICKS_PER_S * drand48());
        return;
    }
    enum stage stage = host->stage;
    host->stage = stage == START ? NO_CLAIM : stage + 1;
    if (stage == READ_CLAIM) {
        c.drafter = at;
        host->draft = c.claimed + 1;
        if (host->incarnation > 0 ? c.claimed > host->incarnation : c.lease.term > host->lease.term)
            host->stage = NO_CLAIM;
    } else if (stage == WRITE_CLAIM && c.drafter != at) {
        host->stage = READ_CLAIM;
    } else if (stage == WRITE_CLAIM) {
        require(host->draft > c.claimed, "a claim replaces one that is no older");
        c.claimed = host->incarnation = host->draft;
    } else if (stage == READ_LEASE && host->lease.term != c.lease.term) {
        host->stage = NO_CLAIM;
    } else if (stage == START) {
        require(!(c.started >> host->incarnation & 1), "two launchers start one incarnation");
        host->running = host->incarnation;
        c.started |= UINT64_C(1) << host->incarnation;
        tell(at, (struct supervisor_event){.type = SUPERVISOR_CLAIMED});
    }
}

static void turn_launcher(uint32_t at)
{
    struct host *host = &c.hosts[at];
    const struct census *census = &supervisors[at].next.census;
    while (host->stage != NO_CLAIM && runs(host) && drand48() < 0.8)
        go_on_claiming(at);
    if (!runs(host) || host->lease.term != c.lease.term || c.lease.state == LEASE_KILLED)
        return;
    for (uint32_t i = 0; i < c.count; i++) {
        if (!host->links[i] || !reaches(at, i))
            continue;
        c.hosts[i].silent_s = 0;
        tell(at, (struct supervisor_event){.type = SUPERVISOR_HOST_HEARD, .host = i});
    }
    host->census_ticks = census->is_wanted ? host->census_ticks + 1 : 0;
    if (host->census_ticks % (DETECT_S * TICKS_PER_S / 3) == 1)
        count_orphans(at);
    tell(at, (struct supervisor_event){.type = SUPERVISOR_TICK});
    for (uint32_t i = 0; i < actions.count; i++)
        carry_out(at, actions.list[i]);
    c.lease.renewals++;
    c.lease.state = census->is_outnumbered                    ? LEASE_OUTNUMBERED
                    : supervisor_is_running(&supervisors[at]) ? LEASE_LEADING
                                                              : LEASE_WAITING;
}

static void turn_keeper(uint32_t at)
{
    struct host *host = &c.hosts[at];
    if (host->wanted_term && drand48() < 0.5)
        return;
    if (host->wanted_term == c.lease.term + 1) /* The file of a term is created exclusively. */
        start_launcher(at, host->errand);
    host->wanted_term = 0;
    if (host->silent_s <= DETECT_S || host->has_ended_programs) {
        host->election.watch = (struct election_watch){.outage_s = 0};
        return;
    }
    host->shows_itself = true;
    enum election_verdict verdict =
        election_step(&host->election, &c.lease, host->rate / TICKS_PER_S);
    host->has_ended_programs = verdict == ELECTION_EXPIRED || verdict == ELECTION_GIVE_UP;
    host->errand = verdict;
    host->wanted_term = verdict >= ELECTION_LEAD ? c.lease.term + 1 : 0;
}

static void strike(int heal_tick)
{
    bool is_first = c.tick == FAULT_S * TICKS_PER_S;
    bool cuts_power =
        is_first ? c.fault <= TWO_POWER_CUTS : c.fault == TWO_POWER_CUTS && c.tick == heal_tick;
    for (uint32_t i = 0; i < c.count; i++)
        c.hosts[i].is_dead |= cuts_power && c.hosts[i].lease.term == c.lease.term;
    if (is_first && c.fault == KILL)
        c.lease.state = LEASE_KILLED;
    if (is_first && c.fault == PAUSE) {
        c.pause_at = (enum stage)(READ_CLAIM + lrand48() % START);
        tell(0, (struct supervisor_event){.type = SUPERVISOR_OUTCOME, .outcome = OUTCOME_GONE});
    }
    int outage_ticks = heal_tick - FAULT_S * TICKS_PER_S;
    if (c.fault == OUTAGE && c.hides_files && c.tick == heal_tick &&
        outage_ticks > 2 * DETECT_S * TICKS_PER_S)
        for (uint32_t i = 1; i < c.count; i++)
            c.hosts[i].backs_off_until = c.tick + (int)(outage_ticks * drand48());
    c.is_split = c.tick >= FAULT_S * TICKS_PER_S &&
                 (c.fault == SPLIT || (c.fault == OUTAGE && c.tick < heal_tick));
}

static void play(long seed)
{
    srand48(seed);
    c = (struct cluster){.seed = seed, .claimed = 1, .fault = (enum fault)(seed % FAULT_COUNT)};
    c.count = 3 + (uint32_t)lrand48() % (MAX_HOSTS - 2);
    c.hides_files = drand48() < 0.5;
    uint32_t minority = 1 + (uint32_t)lrand48() % ((c.count - 1) / 2), leaders = 0;
    int heal_tick = (int)((FAULT_S + 1 + 90 * drand48()) * TICKS_PER_S);
    for (uint32_t i = 0; i < c.count; i++)
        c.hosts[i] = (struct host){
            .side = c.fault == OUTAGE ? (int)i + 1 : i < minority,
            .rate = 0.9 + 0.2 * drand48(),
            .election = {.detect_s = DETECT_S, .lineage = 1, .rank = i, .holds_state = true}};
    start_launcher(0, ELECTION_LEAD);
    for (; c.tick < END_S * TICKS_PER_S && !c.has_saved; c.tick++) {
        strike(heal_tick);
        for (uint32_t i = 0; i < c.count; i++) {
            c.hosts[i].silent_s += c.hosts[i].rate / TICKS_PER_S;
            if (!runs(&c.hosts[i]))
                continue;
            turn_launcher(i);
            turn_keeper(i);
        }
    }
    require(c.has_saved == (c.fault == KILL), "only a killed launcher stops the task");
    for (uint32_t i = 0; i < c.count; i++) {
        const struct host *host = &c.hosts[i];
        bool is_healthy = !host->is_dead && (c.fault != SPLIT || host->side == 0);
        leaders += is_healthy && host->lease.term == c.lease.term &&
                   supervisor_is_running(&supervisors[i]);
        bool may_commit = host->running >= c.claimed;
        require(!c.started || may_commit == (host->lease.term == c.lease.term),
                "the leader is fenced, or another launcher is not");
        require(!is_healthy || host->paused_until ||
                    !(host->has_ended_programs || host->has_missed_steps),
                "a healthy host has lost its programs");
    }
    require(leaders == 1, "no launcher runs the task");
    require(c.lease.term <= c.count + 1 && c.starts <= 4, "launchers keep replacing each other");
}

int main(int argc, char **argv)
{
    long count = argc > 1 ? strtol(argv[1], NULL, 10) : 1000,
         first = argc > 2 ? strtol(argv[2], NULL, 10) : 1;
    for (long seed = first; seed < first + count; seed++)
        play(seed);
    printf("%ld schedules\n", count);
    return 0;
}
