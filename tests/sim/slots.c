/* slots.c - plays one host's programs and relays against core/slots, with delayed messages.
 *
 *     slots [SCHEDULES [FIRST_SEED]]
 *
 * Each connection keeps the order of its messages, and nothing else is ordered. A schedule has a
 * stormy part and a calm one. Rules are checked at each action, and after the calm. */
#define _GNU_SOURCE
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/slots/slots.h"

enum { MOST_RANKS = 3, MOST_PROGRAMS = 64, MOST_RELAYS = 64, QUEUED = 64 };
enum { STORM_TURNS = 80, CALM_TURNS = 120, MOST_FAULTS = 10 };

struct program {
    int32_t pid; /* 0: the slot has none */
    bool is_initial, has_wrapper, has_asked, is_linked, is_dead, has_given_up, was_paired;
    bool is_killed, is_lost, is_proven, is_over; /* as far as the keeper has been told */
    int64_t relay;
};

struct relay {
    int64_t start;
    int32_t pid; /* of the program that it believes to have */
    bool is_alive, is_known, wants, is_forsaken, has_proven;
    uint32_t sent, delivered, told, heard;
    struct slots_event out[QUEUED];
    struct slots_action in[QUEUED]; /* `status` has the process ID of a new program */
};

static struct host {
    long seed;
    double now_s;
    int haste, relay_count, warnings; /* haste: the chance in percent that a message arrives */
    int64_t starts, running, standby, greeted;
    uint32_t ranks, standby_ranks;
    bool is_calm, is_checking, must_restart;
    struct program programs[MOST_PROGRAMS];
} h;
static struct relay relays[MOST_RELAYS];
static struct program_slots slots;

static void require(bool holds, const char *text)
{
    if (holds)
        return;
    fprintf(stderr, "seed %ld, second %.2f: %s\n", h.seed, h.now_s, text);
    exit(1);
}

static bool chance(int percent)
{
    return lrand48() % 100 < percent;
}

static bool is_usable(const struct program *program)
{
    return program->pid && !program->is_killed && !program->is_lost && !program->is_over;
}

/* The programs that can work or are about to start. */
static uint32_t count_supply(void)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < slots.count; i++)
        count += is_usable(&h.programs[i]) || slots.list[i].state == SLOT_PAUSING ||
                 slots.list[i].state == SLOT_CHECKING;
    return count;
}

static void carry_out(const struct slots_event *event, struct slots_action action)
{
    struct program *program = &h.programs[action.slot];
    h.warnings += action.type >= SLOTS_WARN_NEW;
    if (action.type == SLOTS_DO_CHECK) {
        require(!h.is_checking, "two health checks run at once");
        h.is_checking = true;
    } else if (action.type == SLOTS_DO_START) {
        require(!program->pid && !slots.is_closed, "a program starts in a full or closed slot");
        require(!slots.checks || h.now_s == 0 || (event->type == SLOTS_CHECKED && event->flag),
                "a program starts without a health check");
        *program = (struct program){.pid = (int32_t)slots.list[action.slot].number,
                                    .is_initial = h.now_s == 0,
                                    .has_wrapper = chance(30)};
    } else if (action.type == SLOTS_DO_KILL) {
        require(event->type != SLOTS_RELAY_DROP || event->pid == program->pid,
                "a late drop kills the next program");
        program->is_killed = true;
    } else if (action.type == SLOTS_DO_PAIR) {
        require(is_usable(program) && program->is_linked, "a killed or lost program is paired");
        require(!program->relay, "a program has two relays");
        program->relay = action.relay;
        program->was_paired = true;
        action.status = program->pid;
    } else if (action.type == SLOTS_TELL_FAILED) {
        h.must_restart = true;
    }
    if (action.relay) {
        struct relay *relay = &relays[action.relay];
        require(relay->is_known, "a message goes to a relay that is gone");
        relay->in[relay->told++ % QUEUED] = action;
    }
}

static void tell(struct slots_event event)
{
    event.now_s = h.now_s;
    slots_step(&slots, &event);
    for (uint32_t i = 0; i < slots.action_count; i++)
        carry_out(&event, slots.actions[i]);
}

static uint32_t count_holders(void)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < slots.count; i++)
        count += is_usable(&h.programs[i]) && h.programs[i].is_proven;
    return count;
}

static void want(uint32_t count)
{
    uint32_t holders = count_holders();
    tell((struct slots_event){.type = SLOTS_WANT, .count = count});
    require(count_holders() == (holders < count ? holders : count), "shrinking kills a holder");
    require(count_supply() <= count, "more programs run than were ordered");
}

/* The program has accused its GPU, and the launcher takes one slot from the host. */
static void quarantine(struct program *culprit)
{
    uint32_t supply = count_supply(), others = count_holders() - culprit->is_proven;
    tell((struct slots_event){.type = SLOTS_WANT, .count = supply - 1, .pid = culprit->pid});
    require(culprit->is_killed && count_holders() == others, "a quarantine kills a healthy holder");
    require(count_supply() == supply - 1, "a quarantine takes more than one slot");
}

/* ---- relays ---- */

static void post(struct relay *relay, enum slots_event_type type, int64_t rank)
{
    relay->out[relay->sent++ % QUEUED] = (struct slots_event){.type = type,
                                                              .relay = relay - relays,
                                                              .start = relay->start,
                                                              .rank = rank,
                                                              .pid = relay->pid};
}

static void drop(struct relay *relay)
{
    if (relay->pid)
        post(relay, SLOTS_RELAY_DROP, 0);
    relay->pid = 0;
}

static int64_t start_mpirun(uint32_t ranks)
{
    int64_t first = 1 + chance(30);
    h.starts++;
    for (uint32_t i = 0; i < ranks; i++) {
        struct relay *relay = &relays[++h.relay_count];
        memset(relay, 0, offsetof(struct relay, out));
        relay->start = h.starts;
        relay->is_alive = true;
        post(relay, SLOTS_RELAY_HELLO, first + i);
    }
    return h.starts;
}

static void end_mpirun(int64_t start, bool goes_back)
{
    for (struct relay *relay = relays + 1; relay <= relays + h.relay_count; relay++) {
        if (relay->start != start || !relay->is_alive)
            continue;
        if (goes_back)
            drop(relay);
        post(relay, SLOTS_RELAY_GONE, 0);
        relay->is_alive = false;
    }
}

static void deliver(struct relay *relay)
{
    struct slots_event event = relay->out[relay->delivered++ % QUEUED];
    relay->is_known = event.type != SLOTS_RELAY_GONE;
    if (event.type == SLOTS_RELAY_HELLO && event.start == h.starts && event.start > 1)
        h.greeted = event.start;
    for (struct program *each = h.programs; each < h.programs + slots.count; each++) {
        if (each->relay != event.relay)
            continue;
        each->is_proven |= event.type == SLOTS_RELAY_PROVEN && event.pid == each->pid;
        each->is_over |= event.type == SLOTS_RELAY_OVER;
        each->relay = relay->is_known ? each->relay : 0;
    }
    tell(event);
}

static bool lives(int32_t pid)
{
    for (uint32_t i = 0; i < slots.count; i++)
        if (h.programs[i].pid == pid)
            return !h.programs[i].is_dead;
    return false;
}

static void turn_relay(struct relay *relay)
{
    while (relay->delivered < relay->sent && chance(h.haste))
        deliver(relay);
    if (!relay->is_alive)
        return;
    while (relay->heard < relay->told && chance(h.haste)) {
        struct slots_action action = relay->in[relay->heard++ % QUEUED];
        relay->is_forsaken |= action.type == SLOTS_TELL_FORSAKEN;
        require(!relay->pid || action.type == SLOTS_TELL_ENDED, "a paired relay counts as vacant");
        relay->pid = action.type == SLOTS_DO_PAIR ? action.status : 0;
        if (relay->pid)
            relay->is_forsaken = relay->has_proven = false;
    }
    if (!relay->wants && relay->start == h.running) {
        relay->wants = true;
        post(relay, SLOTS_RELAY_WANT, 0);
    } else if (relay->pid && !lives(relay->pid)) {
        drop(relay);
    } else if (relay->pid && !relay->has_proven && chance(20)) {
        relay->has_proven = true;
        post(relay, SLOTS_RELAY_PROVEN, 0);
    }
}

/* ---- programs ---- */

static void reap(uint32_t slot)
{
    struct program was = h.programs[slot];
    bool had_failed = slots.has_failed, is_loss = !was.is_killed && !was.is_over;
    bool fails_start = slots.is_first && was.is_initial && !was.was_paired;
    h.programs[slot] = (struct program){.pid = 0};
    h.warnings = 0;
    tell((struct slots_event){.type = SLOTS_EXITED, .slot = slot, .status = 9});
    bool has_successor = slots.list[slot].state == SLOT_PAUSING;
    require(!has_successor || (slots.replaces && !was.is_over), "an unwanted successor comes");
    if (fails_start)
        return;
    require(!is_loss || was.relay || h.warnings > 0, "nobody reports a lost program");
    require(!is_loss || !slots.replaces || has_successor ||
                slots.list[slot].failures == SLOTS_MAX_FAILURES,
            "a lost program gets no successor");
    require(had_failed || !slots.has_failed || count_supply() == 0,
            "a relay is ended although a program will come");
}

static void turn_program(uint32_t slot)
{
    struct program *program = &h.programs[slot];
    if (!program->pid || !chance(h.haste))
        return;
    if (program->is_dead && (program->is_killed || !program->has_wrapper) && chance(50)) {
        reap(slot);
    } else if (program->is_dead && program->is_linked) {
        program->is_linked = false;
        program->is_lost = true;
        tell((struct slots_event){.type = SLOTS_UNLINKED, .slot = slot});
    } else if (!program->is_dead && !program->has_asked && chance(40)) {
        program->has_asked = true;
        program->has_given_up = !h.is_calm && chance(3);
        tell((struct slots_event){
            .type = SLOTS_READY, .slot = slot, .pid = program->pid, .flag = program->has_given_up});
        program->is_linked = slots.list[slot].state == SLOT_READY;
        program->is_dead = !program->is_linked;
        program->has_wrapper &= program->is_linked;
    } else {
        program->is_dead |= (program->is_killed || program->is_over) && chance(50);
    }
}

/* ---- the schedule ---- */

static void restart(bool goes_back)
{
    end_mpirun(h.running, goes_back);
    h.ranks = h.standby ? h.standby_ranks : 1 + (uint32_t)lrand48() % MOST_RANKS;
    h.running = h.standby ? h.standby : start_mpirun(h.ranks);
    h.standby = h.must_restart = false;
    want(h.ranks);
}

static void strike(void)
{
    uint32_t kind = (uint32_t)lrand48() % 11, slot = (uint32_t)lrand48() % slots.count;
    struct program *program = &h.programs[slot];
    if (h.must_restart) {
        restart(false);
    } else if (kind <
               4) { /* The keeper cannot see below a wrapper before the program has connected. */
        program->is_dead = true;
        program->has_wrapper &= program->has_asked;
    } else if (kind == 4) {
        tell((struct slots_event){.type = SLOTS_STUCK, .slot = slot});
    } else if (kind == 10) {
        if (is_usable(program) && program->is_linked && count_supply() > 1)
            quarantine(program);
    } else if (kind < 7) {
        restart(kind == 5);
    } else if (h.standby) {
        end_mpirun(h.standby, false);
        h.standby = 0;
    } else {
        want(h.standby_ranks = MOST_RANKS);
        h.standby = kind == 7 ? 0 : start_mpirun(MOST_RANKS);
    }
}

static void turn(void)
{
    uint32_t demand = 0;
    h.now_s += h.is_calm ? 0.5 : 0.05;
    h.greeted = 0;
    for (int i = 1; i <= h.relay_count; i++)
        turn_relay(&relays[i]);
    for (uint32_t i = 0; i < slots.count; i++)
        turn_program(i);
    if (h.is_checking && chance(h.haste)) {
        h.is_checking = false;
        tell((struct slots_event){.type = SLOTS_CHECKED, .flag = h.is_calm || chance(80)});
    }
    tell((struct slots_event){.type = SLOTS_TICK});
    for (int i = 1; h.greeted && i <= h.relay_count; i++)
        demand += relays[i].is_known && relays[i].start == h.greeted;
    require(slots.replaces || slots.is_closed || count_supply() >= demand,
            "a new mpirun gets too few programs");
}

static void judge_calm(void)
{
    uint32_t paired = 0, supply = count_supply();
    for (const struct relay *relay = relays + 1; relay <= relays + h.relay_count; relay++) {
        require(relay->start != h.running || relay->pid || relay->is_forsaken,
                "a relay waits for ever");
        paired += relay->start == h.running && relay->pid;
    }
    for (uint32_t i = 0; i < slots.count; i++)
        require(!h.programs[i].pid || !h.programs[i].is_dead, "a wrapper outlives its program");
    require(paired == (supply < h.ranks ? supply : h.ranks), "a program idles beside a vacancy");
}

static void end_task(void)
{
    for (int i = 0; i < CALM_TURNS; i++) {
        uint32_t slot = (uint32_t)lrand48() % MOST_RANKS, left = 0;
        struct relay *relay = &relays[h.programs[slot].relay];
        h.programs[slot].is_dead |= chance(30);
        if (i < 6 && relay->is_alive)
            post(relay, chance(70) ? SLOTS_RELAY_OVER : SLOTS_RELAY_DROP, 0);
        if (i >= 6)
            tell((struct slots_event){.type = SLOTS_CLOSE, .flag = i < 8});
        turn();
        for (uint32_t k = 0; k < slots.count; k++)
            left += slots.list[k].state != SLOT_EMPTY;
        if (left == 0)
            return;
    }
    require(false, "a program outlives the task");
}

static void play(long seed)
{
    srand48(seed);
    h = (struct host){.seed = seed, .haste = 20 + (int)(lrand48() % 70)};
    memset(&slots, 0, offsetof(struct program_slots, list));
    slots.replaces = chance(70);
    slots.checks = chance(20);
    slots.is_first = chance(70);
    h.starts = !slots.is_first;
    restart(false);
    tell((struct slots_event){.type = SLOTS_TICK});
    for (int i = 0, faults = 0; i < STORM_TURNS; i++) {
        if (chance(12) && faults++ < MOST_FAULTS)
            strike();
        turn();
    }
    h.is_calm = true;
    h.haste = 90;
    for (int i = 0; i < CALM_TURNS; i++)
        turn();
    judge_calm();
    end_task();
}

int main(int argc, char **argv)
{
    long count = argc > 1 ? strtol(argv[1], NULL, 10) : 10000,
         first = argc > 2 ? strtol(argv[2], NULL, 10) : 1;
    uint64_t taken = 0;
    for (long seed = first; seed < first + count; seed++) {
        play(seed);
        taken |= slots.taken;
    }
    require(count < 10000 || taken + 1 == UINT64_C(1) << slot_transition_count,
            "a row of the table was never taken");
    printf("%ld schedules\n", count);
    return 0;
}
