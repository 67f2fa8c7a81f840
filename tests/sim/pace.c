/* pace.c - the seeded simulator of slow workers: lineups with noise, heavy subtasks, and workers
 * that get slow, recover or flap, under the decisions of core/pace/pace.h.
 *
 *     pace [SCHEDULES]      runs so many schedules of each story (200)
 *     pace --seed S         replays the schedules of one seed, and tells all actions
 *
 * Every deal is checked. Each story ends with what has to hold for it. Exit status 1: a failure. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/pace/pace.h"

enum { MOST_MEMBERS = 40, ALL = REMEDY_NAME | REMEDY_DEAL | REMEDY_REMOVE };

static const double name_s = 20, report_s = 0.1;

struct machine {
    double slowness;
    double burst, burst_until_s; /* noise that lasts for a while */
    bool is_out, is_named;
    struct pace_sample sample;
};

struct world {
    uint64_t random;
    const char *story;
    struct pace *pace;
    uint32_t subtask_count, remedies, wanted_count, member_count;
    double subtask_s, rest_s, jitter, burst_s;
    uint32_t heavy_first, heavy_count;
    double heavy_weight;
    bool has_heavy_rank;                   /* rank 0 has more work, whichever member has it */
    struct machine machines[MOST_MEMBERS]; /* member i + 1 */
    uint32_t members[MOST_MEMBERS], count;
    struct lineup_range ranges[MOST_MEMBERS];
    uint32_t deal, deal_in, deal_steps; /* in force; steps until an offer is; steps under it */
    double now_s, reported_s, step_s;
    uint32_t told[PACE_RETURN + 1], moves, useless_count, failures;
    bool must_line_up;
};

static bool is_verbose;
static uint64_t seed;

static double uniform(struct world *world)
{
    world->random = world->random * 6364136223846793005u + 1442695040888963407u;
    return (double)(world->random >> 11) / (double)((uint64_t)1 << 53);
}

static uint32_t below(struct world *world, uint32_t count)
{
    return (uint32_t)(uniform(world) * count);
}

__attribute__((format(printf, 3, 4))) static void expect(struct world *world, bool holds,
                                                         const char *format, ...)
{
    va_list arguments;
    if (holds)
        return;
    world->failures++;
    fprintf(stderr, "seed %llu, %s, at %.1f s: ", (unsigned long long)seed, world->story,
            world->now_s);
    va_start(arguments, format);
    vfprintf(stderr, format, arguments);
    va_end(arguments);
    fputc('\n', stderr);
}

static void check_deal(struct world *world)
{
    const struct lineup_range *ranges = pace_ranges(world->pace);
    uint32_t next = 0;
    for (uint32_t found = 0; found < world->count; found++) {
        uint32_t rank = 0;
        while (rank < world->count && ranges[rank].first != next)
            rank++;
        expect(world, rank < world->count && ranges[rank].count > 0, "nobody has subtask %u", next);
        next += rank < world->count ? ranges[rank].count : 0;
    }
    expect(world, next == world->subtask_count, "a deal has %u subtasks", next);
    expect(world, world->remedies & REMEDY_DEAL, "a deal, which the program does not allow");
}

static void take_actions(struct world *world)
{
    struct pace_action action;
    while (pace_next_action(world->pace, &action)) {
        world->told[action.type]++;
        if (is_verbose)
            printf("%s %.1f s: action %d, member %u, factor %.2f, %u subtasks%s\n", world->story,
                   world->now_s, action.type, action.member, action.factor, action.range.count,
                   action.is_swap ? ", swap" : "");
        if (action.type == PACE_DEAL) {
            check_deal(world);
            world->deal_in = 1 + below(world, 2);
            world->moves += !action.is_swap;
            continue;
        }
        struct machine *machine = &world->machines[action.member - 1];
        if (action.type == PACE_SLOW || action.type == PACE_RECOVERED) {
            expect(world, machine->is_named == (action.type == PACE_RECOVERED), "told twice");
            machine->is_named = action.type == PACE_SLOW;
        } else if (action.type != PACE_HEAVY) {
            expect(world, machine->is_out == (action.type == PACE_RETURN), "moved twice");
            expect(world, machine->is_out || machine->is_named, "removed, and not named");
            machine->is_out = action.type == PACE_REMOVE;
            machine->is_named = false;
            world->useless_count += action.was_useless;
            world->must_line_up = true;
        }
    }
}

/* Workers keep their order, and other members fill the lineup up. */
static void line_up(struct world *world)
{
    bool works[MOST_MEMBERS] = {false};
    uint32_t count = 0;
    for (uint32_t rank = 0; rank < world->count; rank++)
        if (!world->machines[world->members[rank] - 1].is_out) {
            world->members[count++] = world->members[rank];
            works[world->members[rank] - 1] = true;
        }
    for (uint32_t i = 0; i < world->member_count && count < world->wanted_count; i++)
        if (!works[i] && !world->machines[i].is_out)
            world->members[count++] = i + 1;
    world->count = count;
    for (uint32_t rank = 0; rank < count; rank++) {
        world->ranges[rank] = lineup_split(world->subtask_count, count, rank);
        world->machines[world->members[rank] - 1].sample = (struct pace_sample){0};
    }
    world->deal = world->deal_in = world->deal_steps = 0;
    world->must_line_up = false;
    expect(world, pace_take_lineup(world->pace, world->members, count), "the lineup is refused");
    take_actions(world);
}

static double find_speed_factor(struct world *world, struct machine *machine)
{
    if (world->burst_s > 0 && world->now_s > machine->burst_until_s) {
        machine->burst = uniform(world) < 0.15 ? 1 + 2 * uniform(world) : 1;
        machine->burst_until_s = world->now_s + world->burst_s * uniform(world);
    }
    return machine->slowness * machine->burst * (1 + world->jitter * uniform(world));
}

static double weigh(const struct world *world, uint32_t rank)
{
    struct lineup_range range = world->ranges[rank];
    double units = range.count * (rank == 0 && world->has_heavy_rank ? world->heavy_weight : 1);
    for (uint32_t k = 0; k < world->heavy_count; k++)
        units += world->heavy_first + k - range.first < range.count ? world->heavy_weight - 1 : 0;
    return units;
}

static void report(struct world *world)
{
    uint32_t usable = 0, start = below(world, world->count);
    for (uint32_t i = 0; i < world->member_count; i++)
        usable += !world->machines[i].is_out;
    struct pace_room room = {usable - world->count, 1};
    world->reported_s = world->now_s;
    for (uint32_t i = 0; i < world->count && !world->must_line_up; i++) {
        uint32_t rank = (start + i) % world->count;
        struct pace_sample *sample = &world->machines[world->members[rank] - 1].sample;
        sample->deal = world->deal;
        sample->remedies = world->remedies;
        pace_take_sample(world->pace, rank, sample, &room);
        *sample = (struct pace_sample){0};
        take_actions(world);
    }
}

/* As in the library, the first step of a deal is not measured. */
static void step(struct world *world)
{
    if (world->deal_in > 0 && --world->deal_in == 0) {
        memcpy(world->ranges, pace_ranges(world->pace), world->count * sizeof *world->ranges);
        world->deal = pace_deal(world->pace);
        world->deal_steps = 0;
    }
    world->step_s = 0;
    for (uint32_t rank = 0; rank < world->count; rank++) {
        struct machine *machine = &world->machines[world->members[rank] - 1];
        double factor = find_speed_factor(world, machine);
        double subtasks_s = factor * weigh(world, rank) * world->subtask_s;
        double own_s = subtasks_s + factor * world->rest_s;
        world->step_s = own_s > world->step_s ? own_s : world->step_s;
        machine->sample.subtask_ns += (int64_t)(subtasks_s * 1e9);
        machine->sample.rest_ns += (int64_t)(factor * world->rest_s * 1e9);
    }
    for (uint32_t rank = 0; rank < world->count; rank++) {
        struct pace_sample *sample = &world->machines[world->members[rank] - 1].sample;
        sample->step_count++;
        sample->wall_ns += (int64_t)(world->step_s * 1e9);
        if (world->deal_steps == 0)
            *sample = (struct pace_sample){0};
    }
    world->deal_steps++;
    world->now_s += world->step_s;
    if (world->now_s >= world->reported_s + report_s)
        report(world);
    if (world->must_line_up)
        line_up(world);
}

static void run_for(struct world *world, double seconds)
{
    for (double end_s = world->now_s + seconds; world->now_s < end_s;)
        step(world);
}

/* Returns what the workers do in a step, as a part of what they could do together. */
static double measure_yield(struct world *world)
{
    double capacity = 0, jitter = world->jitter;
    world->jitter = 0;
    step(world);
    world->jitter = jitter;
    for (uint32_t rank = 0; rank < world->count; rank++)
        capacity += 1 / world->machines[world->members[rank] - 1].slowness;
    return world->subtask_count * world->subtask_s / capacity / world->step_s;
}

static bool has_equal_shares(const struct world *world)
{
    for (uint32_t rank = 0; rank < world->count; rank++)
        if (world->ranges[rank].count !=
            lineup_split(world->subtask_count, world->count, rank).count)
            return false;
    return true;
}

/* Begins with 16 subtasks for each worker, and steps of 0.1 to 0.5 s. */
static void begin(struct world *world, uint32_t workers, uint32_t spares, uint32_t remedies)
{
    world->subtask_count = 16 * workers;
    world->subtask_s = (0.1 + 0.4 * uniform(world)) / 16;
    world->jitter = 0.05 * uniform(world);
    world->remedies = remedies;
    world->wanted_count = workers;
    world->member_count = workers + spares;
    for (uint32_t i = 0; i < world->member_count; i++)
        world->machines[i] = (struct machine){.slowness = 1, .burst = 1};
    world->pace =
        pace_create(&(struct pace_policy){world->subtask_count, ALL, (int64_t)(name_s * 1e9)});
    if (!world->pace)
        abort();
    line_up(world);
}

static void half_speed(struct world *world)
{
    begin(world, 4, 0, ALL);
    struct machine *slow = &world->machines[below(world, 4)];
    run_for(world, 30 * uniform(world));
    slow->slowness = 2;
    for (int i = 0; i < 19; i++)
        step(world);
    double yield = measure_yield(world);
    expect(world, yield >= 0.9, "the yield is %.2f after 20 steps", yield);
    run_for(world, 45);
    expect(world, slow->is_named && world->told[PACE_SLOW] == 1, "the slow one is not named alone");
    run_for(world, 200);
    expect(world, world->told[PACE_REMOVE] == 0, "a worker that is worth keeping is removed");
    slow->slowness = 1;
    run_for(world, 20);
    expect(world, has_equal_shares(world) && !slow->is_named, "the subtasks are not given back");
    expect(world, world->moves <= 4, "%u moves", world->moves);
}

/* Under a CPU limit on a busy machine, the worker is as fast as the others in many windows. */
static void cpu_limit(struct world *world)
{
    begin(world, 2 + below(world, 3), 0, ALL);
    struct machine *slow = &world->machines[1];
    slow->slowness = 2.5;
    while (world->moves == 0 && world->now_s < 60)
        step(world);
    for (double end_s = world->now_s + 60; world->now_s < end_s && world->told[PACE_SLOW] == 0;) {
        slow->slowness = slow->slowness == 1 ? 4 : 1;
        run_for(world, 0.2);
    }
    expect(world, world->told[PACE_SLOW] > 0, "it is not named");
}

static void jitter_alone(struct world *world)
{
    begin(world, 2 + below(world, 30), 1, ALL);
    world->jitter = 0.25;
    run_for(world, 300);
    expect(world, world->told[PACE_DEAL] + world->told[PACE_SLOW] == 0, "noise has an effect");
}

static void busy_machine(struct world *world)
{
    begin(world, 2 + below(world, 7), 1, below(world, 2) ? ALL : REMEDY_NAME | REMEDY_REMOVE);
    world->jitter = 0.5 * uniform(world);
    world->burst_s = 3;
    run_for(world, 600);
    expect(world, world->told[PACE_SLOW] + world->told[PACE_REMOVE] == 0, "somebody is blamed");
    expect(world, world->told[PACE_DEAL] <= 60, "%u deals", world->told[PACE_DEAL]);
}

static void heavy_subtasks(struct world *world)
{
    begin(world, 2 + below(world, 7), 1, ALL);
    world->heavy_count = below(world, 2) ? 1 : 16;
    world->heavy_first =
        world->heavy_count * below(world, world->subtask_count / world->heavy_count);
    world->heavy_weight = 1 + (8 + 40 * uniform(world)) / world->heavy_count;
    run_for(world, 600);
    expect(world, world->told[PACE_HEAVY] == 1 && world->told[PACE_DEAL] == 2,
           "%u deals, expected one swap and its end", world->told[PACE_DEAL]);
    expect(world, world->told[PACE_SLOW] == 0 && has_equal_shares(world), "somebody is blamed");
}

static void mixed_hosts(struct world *world)
{
    uint32_t workers = 2 + below(world, 30), slow_count = 1 + below(world, workers - 1);
    begin(world, workers, 0, ALL);
    double slowness = 1.5 + 1.5 * uniform(world);
    for (uint32_t i = 0; i < slow_count; i++)
        world->machines[i].slowness = slowness;
    run_for(world, 15 + 40 * 16 * world->subtask_s * slowness);
    double yield = measure_yield(world);
    for (int i = 0; i < 12 && yield < 0.85; i++) { /* A swap may be running. */
        run_for(world, 1);
        yield = measure_yield(world);
    }
    expect(world, yield >= 0.85, "the yield is %.2f with %u slow of %u", yield, slow_count,
           workers);
    for (uint32_t i = slow_count; i < workers; i++)
        expect(world, !world->machines[i].is_named, "a fast worker is named");
}

static void flapping(struct world *world)
{
    begin(world, 3 + below(world, 6), 0, ALL);
    double period_s = 0.5 + 5 * uniform(world);
    uint32_t flaps = 0;
    for (; world->now_s < 1200; flaps++) {
        world->machines[1].slowness = flaps % 2 ? 1 : 2.5;
        run_for(world, period_s);
    }
    expect(world, world->told[PACE_DEAL] <= 120, "%u deals for %u flaps", world->told[PACE_DEAL],
           flaps);
    expect(world, world->told[PACE_REMOVE] == 0, "the worker is removed");
}

/* With one subtask the worker still holds up the step. */
static void not_worth_keeping(struct world *world)
{
    begin(world, 3 + below(world, 6), 0, ALL);
    world->subtask_s /= 4;
    world->rest_s = world->subtask_s * 8 * uniform(world);
    world->machines[2].slowness = 40;
    run_for(world, 150);
    for (int i = 0; i < 150 && !world->machines[2].is_out; i++) /* Noise may prolong a swap. */
        run_for(world, 1);
    expect(world, world->machines[2].is_out && world->told[PACE_REMOVE] == 1, "it is not left out");
    run_for(world, 1500);
    expect(world, world->told[PACE_RETURN] == 1 && world->told[PACE_REMOVE] == 2,
           "it does not return once, to be left out again");
    world->machines[2].slowness = 1;
    run_for(world, 1200);
    expect(world, world->count == world->wanted_count && world->useless_count == 0,
           "it does not stay after it has recovered");
}

static void spare_replaces(struct world *world)
{
    uint32_t spares = 1 + below(world, 2);
    begin(world, 5, spares, below(world, 2) ? ALL : REMEDY_NAME | REMEDY_REMOVE);
    for (uint32_t i = 0; i < spares; i++)
        world->machines[i].slowness = 3;
    run_for(world, 150);
    expect(world, world->told[PACE_REMOVE] == spares && world->count == 5, "%u are replaced",
           world->told[PACE_REMOVE]);
    expect(world, world->machines[0].is_out && has_equal_shares(world), "the wrong one is out");
}

/* Without deals a swap cannot show that the work is to blame. The removal shows it. */
static void heavy_shard(struct world *world)
{
    begin(world, 4, 1, REMEDY_NAME | REMEDY_REMOVE);
    world->has_heavy_rank = true;
    world->heavy_weight = 2;
    run_for(world, 600);
    expect(world, world->told[PACE_REMOVE] == 1 && world->useless_count == 1,
           "%u removals, of which %u are undone", world->told[PACE_REMOVE], world->useless_count);
}

static void only_named(struct world *world)
{
    begin(world, 2 + below(world, 7), 1, REMEDY_NAME);
    world->machines[1].slowness = 1.5 + 3 * uniform(world);
    run_for(world, 60);
    expect(world, world->machines[1].is_named && world->told[PACE_SLOW] == 1, "it is not named");
    run_for(world, 200);
    expect(world, world->told[PACE_REMOVE] == 0, "it is removed against the program's wish");
}

/* The lineup changes again and again, also in swaps. The speeds outlast that. */
static void changing_lineups(struct world *world)
{
    begin(world, 6, 0, REMEDY_NAME | REMEDY_DEAL);
    world->machines[0].slowness = 2;
    for (int i = 0; i < 30; i++) {
        run_for(world, 8 * uniform(world));
        world->machines[1 + below(world, 3)].is_out ^= true;
        line_up(world);
    }
    run_for(world, 60);
    line_up(world);
    step(world);
    step(world);
    double yield = measure_yield(world);
    expect(world, yield >= 0.9 && world->machines[0].is_named, "the yield is %.2f", yield);
}

int main(int argc, char **argv)
{
#define STORY(name)                                                                                \
    {                                                                                              \
#name, name                                                                                \
    }
    static const struct {
        const char *name;
        void (*play)(struct world *);
    } stories[] = {STORY(half_speed),     STORY(jitter_alone),      STORY(busy_machine),
                   STORY(heavy_subtasks), STORY(mixed_hosts),       STORY(flapping),
                   STORY(only_named),     STORY(not_worth_keeping), STORY(spare_replaces),
                   STORY(heavy_shard),    STORY(changing_lineups),  STORY(cpu_limit)};
    uint64_t failed = 0, count = 0;
    is_verbose = argc > 2 && strcmp(argv[1], "--seed") == 0;
    uint64_t last = argc > 1 ? strtoull(argv[argc - 1], NULL, 10) : 200;
    for (seed = is_verbose ? last : 1; seed <= last; seed++)
        for (size_t i = 0; i < sizeof stories / sizeof *stories; i++, count++) {
            struct world world = {.random = seed * 0x9e3779b97f4a7c15u + i,
                                  .story = stories[i].name};
            stories[i].play(&world);
            pace_destroy(world.pace);
            failed += world.failures > 0;
        }
    printf("%llu schedules, %llu failed\n", (unsigned long long)count, (unsigned long long)failed);
    return failed > 0 || count == 0;
}
