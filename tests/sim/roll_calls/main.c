/* main.c - the program, its failures, and the verdict; see team.h.
 *
 *     sim [SCHEDULES [FIRST_SEED]]
 *
 * Every worker must have the state of one process alone after every step, and reach the end. A task
 * is refused if its workers make different calls, and only then. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "team.h"

enum { STACK_BYTES = 1 << 18, CALLS = 2, LIMIT_MS = 3600000, MOST_TRIES = 200000 };
enum call { CALL_NONE, CALL_TOTAL, CALL_PIECEWISE, CALL_ONCE, CALL_LONGER_TOTAL };

struct team team;
struct player players[MOST_WORKERS];

static ucontext_t scheduler;
static struct player *running;
static enum call script[STEPS][CALLS];
static uint64_t states[STEPS + 1];
static int64_t mistaken_step; /* in which the first player sums another length; -1: none */
static bool is_over;

uint32_t below(uint32_t limit)
{
    team.random = team.random * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)((team.random >> 32) * limit >> 32);
}

void require(bool holds, const char *failure)
{
    if (!holds && !team.failure && !is_over)
        team.failure = failure;
}

void wake(struct player *player, int64_t time_ms)
{
    if (player->is_alive && time_ms < player->wake_ms)
        player->wake_ms = time_ms;
}

void sleep_until(struct player *player, int64_t time_ms)
{
    player->wake_ms = time_ms;
    if (player->news_ms > team.now_ms)
        wake(player, player->news_ms);
    if (!player->is_killed)
        swapcontext(&player->context, &scheduler);
}

/* ---- the program ---- */

static double subtask_value(uint64_t state, uint32_t subtask)
{
    return (double)((state + subtask) * 0x9e3779b97f4a7c15u >> 24);
}

static uint64_t update(uint64_t state, double result)
{
    return state * 1000003 + (uint64_t)result;
}

static void *find_total(void *player, size_t bytes)
{
    return bytes <= sizeof players->total ? ((struct player *)player)->total : NULL;
}

static void start_relay(struct player *player)
{
    free(player->kept.holders);
    free(player->worker.pieces.list);
    player->worker = (struct worker){0};
    player->kept =
        (struct kept){.place = &player->place, .find_total = find_total, .total_context = player};
    player->ow = (struct onward){.transport = (void *)player,
                                 .kept = &player->kept,
                                 .worker = &player->worker,
                                 .options = {.subtask_count = SUBTASKS, .step_count = STEPS},
                                 .role.rank = -1,
                                 .occupant.is_relay = true};
    player->has_lost_relay = player->is_done = false;
    player->news_ms = 0;
    keepers_pair(player);
    members_call_change();
}

/* After a failed call: returns whether the program lives, and has a new relay with a role. */
static bool gets_relay(struct player *player)
{
    while (player->has_lost_relay && !player->is_killed) {
        start_relay(player);
        if (next_await_role(&player->ow) == ONWARD_STEP)
            return true;
    }
    return false;
}

/* Returns what the library has returned last. */
static int try_call(struct player *player, enum call call)
{
    struct onward_role role = {0};
    double value = subtask_value(player->state, SUBTASKS);
    for (;;) {
        const void *result = &value;
        size_t size = sizeof value;
        int code =
            call == CALL_ONCE
                ? onward_once(&player->ow, &result, &size)
                : (call == CALL_PIECEWISE ? onward_total_piecewise : onward_total)(
                      &player->ow, ONWARD_DOUBLE, 1 + (call == CALL_LONGER_TOTAL), &role, &result);
        if (code != ONWARD_STEP)
            return code;
        sleep_until(player, team.now_ms + exchanges_delay_ms());
        if (player->has_lost_relay || player->is_killed)
            return ONWARD_ERR_LOST;
        for (uint32_t k = role.first;
             k < role.first + role.count && (onward_ok(&player->ow) || below(2)); k++)
            onward_sum_add(&player->ow, k, &(double){subtask_value(player->state, k)});
    }
}

/* A program repeats its call with the next relay, as python/onward/_runtime/relay.py does. */
static bool make_call(struct player *player, enum call call)
{
    int64_t round = player->place.round;
    double result;
    while (try_call(player, call) < 0 && player->place.round <= round)
        if (player->place.round == 0 || !gets_relay(player))
            return false;
    memcpy(&result, call == CALL_ONCE ? (void *)player->place.result : player->total,
           sizeof result);
    player->state = update(player->state, result);
    return true;
}

static void run_program(struct player *player)
{
    struct onward_role role;
    while (rounds_join(&player->ow, &role) < 0)
        if (!gets_relay(player))
            return;
    player->state = player->arrival;
    bool is_new = player->place.round > 1;
    for (int64_t step = player->place.step; !player->is_killed; step++) {
        require(player->state == states[step], "a worker has a wrong state");
        while (onward_next(&player->ow, &role) < 0)
            if (player->place.round == 0 || !gets_relay(player))
                return;
        require(role.step == step, "a worker skips or repeats a step");
        if (role.step != step)
            return;
        /* As the Python module does. The task is refused unless all workers make this call. */
        bool meets = player->place.meeting_round == player->place.round;
        require(meets || !is_new, "a newcomer is not met");
        if (meets && !make_call(player, CALL_LONGER_TOTAL))
            return;
        player->state = states[step];
        is_new = false;
        for (int i = 0; i < CALLS; i++) {
            enum call call =
                player == players && step == mistaken_step ? CALL_LONGER_TOTAL : script[step][i];
            if (call != CALL_NONE && !make_call(player, call))
                return;
        }
    }
}

static void live(void)
{
    struct player *player = running;
    while (!is_over) {
        player->is_alive = true;
        start_relay(player);
        run_program(player);
        require(player->is_killed || player->place.round == 0, "a call has failed");
        player->is_alive = player->is_killed = false;
        player->place = (struct kept_place){0};
        members_call_change();
        keepers_replace(player);
    }
}

/* ---- the schedule ---- */

static void hit(struct player *player, bool kills)
{
    *(kills ? &player->is_killed : &player->has_lost_relay) = player->is_alive;
    player->news_ms = 0;
    wake(player, team.now_ms);
}

/* Kills a program that has an heir, or kills mpirun, or only
 * changes the lineup. */
static void strike(void)
{
    struct player *victim = &players[below(team.size)];
    uint32_t kind = below(4);
    for (struct player *player = players; player < players + team.size; player++) {
        bool is_heir = player != victim && !player->is_killed && player->place.round > 0 &&
                       player->place.round + !team.has_spares >= victim->place.round;
        if (kind == 0)
            hit(player, false);
        else if (kind > 1 && is_heir)
            hit(victim, true);
    }
    members_call_change();
}

static void write_script(void)
{
    uint64_t state = states[0] = team.random;
    for (int step = 0; step < STEPS; states[++step] = state)
        for (int i = 0; i < CALLS; i++) {
            enum call call = script[step][i] = (enum call)below(CALL_LONGER_TOTAL);
            double total = 0;
            for (uint32_t k = 0; k < SUBTASKS; k++)
                total += subtask_value(state, k);
            if (call != CALL_NONE)
                state = update(state, call == CALL_ONCE ? subtask_value(state, SUBTASKS) : total);
        }
}

static void start_player(struct player *player)
{
    static char stacks[MOST_WORKERS][STACK_BYTES];
    player->place.round = 1;
    player->arrival = states[0];
    player->wake_ms = 0;
    player->is_alive = true;
    player->is_in_change = player->is_done = false;
    keepers_open(player);
    getcontext(&player->context);
    player->context.uc_stack = (stack_t){.ss_sp = stacks[player - players], .ss_size = STACK_BYTES};
    makecontext(&player->context, live, 0);
}

static void resume(struct player *player)
{
    running = player;
    swapcontext(&scheduler, &player->context);
}

/* Returns NULL once all workers have done their steps. */
static struct player *find_next(void)
{
    struct player *next = players;
    bool is_done = true;
    for (struct player *player = players; player < players + team.size; player++) {
        next = player->wake_ms < next->wake_ms ? player : next;
        is_done &= player->is_alive && player->news_ms == NEVER &&
                   (player->is_done || player->ow.role.rank < 0);
    }
    return is_done ? NULL : next;
}

static const char *play(uint64_t seed, enum fault fault)
{
    free(team.deadlock);
    team = (struct team){.random = seed * 0x9e3779b97f4a7c15u, .fault = fault};
    team.size = 2 + below(MOST_WORKERS - 1);
    team.slow_percent = below(3) * below(10);
    mistaken_step = below(10) == 0 ? (int64_t)below(STEPS) : -1;
    team.has_spares = mistaken_step < 0 && below(4) == 0;
    uint32_t strikes = mistaken_step < 0 ? below(10) : 0, turns_apart = 5 + below(20 * team.size);
    is_over = false;
    write_script();
    exchanges_reset();
    for (uint32_t i = 0; i < team.size; i++)
        start_player(&players[i]);
    for (uint32_t i = 0; i < team.size; i++)
        resume(&players[i]);
    members_try_change();
    for (struct player *next; !team.failure && !team.has_refused && (next = find_next());) {
        require(next->wake_ms < LIMIT_MS, "the workers wait for ever");
        team.now_ms = team.failure ? LIMIT_MS : next->wake_ms;
        exchanges_serve_controller();
        resume(next);
        if (strikes > 0 && below(turns_apart) == 0 && strikes--)
            strike();
        members_try_change();
    }
    require(!team.has_refused || mistaken_step >= 0, "a correct program is refused");
    require(team.has_refused || mistaken_step < 0, "different calls go unnoticed");
    is_over = true;
    for (struct player *player = players; player < players + team.size; player++) {
        hit(player, true);
        if (player->is_alive)
            resume(player);
    }
    return team.failure;
}

int main(int argc, char **argv)
{
    static const char *const faults[] = {NULL, "uncounted waits", "stale result", "unasked result"};
    long count = argc > 1 ? atol(argv[1]) : 2000, first = argc > 2 ? atol(argv[2]) : 1, lineups = 0;
    for (long seed = first; seed < first + count; seed++, lineups += team.lineup)
        if (play((uint64_t)seed, FAULT_NONE)) {
            printf("seed %ld, lineup %lld: %s\n", seed, (long long)team.lineup, team.failure);
            return 1;
        }
    printf("%ld schedules with %ld lineups hold\n", count, lineups);
    for (int fault = FAULT_NONE + 1; fault < FAULT_COUNT; fault++) {
        unsigned seed = 1;
        while (!play(seed, (enum fault)fault) && seed < MOST_TRIES)
            seed++;
        printf("with the fault '%s', seed %u: %s\n", faults[fault], seed,
               team.failure ? team.failure : "NOT FOUND");
        if (!team.failure)
            return 1;
    }
    return 0;
}
