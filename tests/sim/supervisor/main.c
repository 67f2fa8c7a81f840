/* main.c - runs the supervisor together with the controller through seeded schedules.
 *
 *     sim [--schedules N] [--first-seed S] [--cover]
 *     sim --seed S         replays one schedule event by event
 *
 * Every action is judged. Once the faults of a schedule are over, its task must end in time. A
 * failing seed is printed, and the exit status is then 1. The rare schedules run first. */
#define _GNU_SOURCE
#include <argp.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "cluster.h"
#include "core/supervisor/internal.h"

enum { MOST_FAILURES = 10 };

/* The longest pause before a refill is 640 s, and it is longer still if few members are missing. */
static const double calm_limit_s = 6000;

/* In the first three, a signal comes just after a silent host has ended the incarnation. In the
 * fourth, the operator asks for a host during an attempt to reach it that is bound to fail. In the
 * next two, the only workers leave while the programs of another host still start. In 47383, mpirun
 * ends during the sweep for a lost daemon. In the next two, a drained member dies before its
 * undrain. In the last, the hosts change while a standby waits for enough of them. */
static const uint64_t rare_seeds[] = {164186, 176953, 279455, 242502, 26892,
                                      71788,  47383,  45294,  384041, 364692};

struct arguments {
    uint64_t schedules, first_seed;
    bool replays, must_cover;
};

struct tally {
    uint64_t endings[ENDING_ERROR + 1], failed, events, starts;
    struct transitions_taken taken;
};

static void run_one(uint64_t seed, bool verbose, struct tally *tally)
{
    static struct supervisor supervisor;
    struct cluster cluster = {
        .seed = seed, .random = seed, .verbose = verbose, .supervisor = &supervisor};
    struct cluster *c = &cluster;
    schedule_begin(c);
    while (!c->failure[0] && supervisor.state != TASK_ENDED) {
        launcher_turn(c);
        if (c->now_s > c->calm_s + calm_limit_s)
            judge_fail(c, "the task does not end, or does not get its members back");
    }
    judge_remains(c);
    if (c->failure[0])
        fprintf(stderr, "seed %" PRIu64 ": %s (replay: sim --seed %" PRIu64 ")\n", seed, c->failure,
                seed);
    tally->failed += c->failure[0] != 0;
    tally->endings[supervisor.ending]++;
    tally->events += c->events;
    tally->starts += c->history.starts;
    tally->taken.task |= supervisor.taken.task;
    tally->taken.host |= supervisor.taken.host;
    mpirun_forget(&c->run);
    mpirun_forget(&c->standby);
}

/* Returns how many transitions no schedule took. */
static uint32_t report_table(bool of_task, uint64_t taken)
{
    const struct transition *table = of_task ? task_transitions : host_transitions;
    uint32_t count = of_task ? task_transition_count : host_transition_count, missed = 0;
    const char *whose = of_task ? "task" : "host";
    for (uint32_t i = 0; i < count; i++) {
        if (taken >> i & 1)
            continue;
        missed++;
        printf("never taken: %s from \"%s\" to \"%s\"\n", whose,
               of_task ? supervisor_state_name(table[i].from)
                       : supervisor_host_state_name(table[i].from),
               of_task ? supervisor_state_name(table[i].to)
                       : supervisor_host_state_name(table[i].to));
    }
    printf("%s: %u of %u transitions taken\n", whose, count - missed, count);
    return missed;
}

/* Returns how many transitions and endings no schedule reached. */
static uint32_t report(const struct tally *tally, uint64_t schedules)
{
    uint32_t missed = 0;
    printf("%" PRIu64 " schedules, %" PRIu64 " failed; %" PRIu64 " starts, %" PRIu64 " events\n",
           schedules, tally->failed, tally->starts, tally->events);
    for (enum task_ending ending = ENDING_COMPLETE; ending <= ENDING_ERROR; ending++) {
        printf("%s %" PRIu64 "%s", tell_ending(ending), tally->endings[ending],
               ending == ENDING_ERROR ? "\n" : ", ");
        missed += tally->endings[ending] == 0;
    }
    missed += report_table(true, tally->taken.task);
    return missed + report_table(false, tally->taken.host);
}

static error_t take_argument(int key, char *value, struct argp_state *argp)
{
    struct arguments *arguments = argp->input;
    char *end = NULL;
    if (key == 'c') {
        arguments->must_cover = true;
        return 0;
    }
    if (key != 'n' && key != 'f' && key != 's')
        return ARGP_ERR_UNKNOWN;
    uint64_t number = strtoull(value, &end, 10);
    if (*value < '0' || *value > '9' || *end != 0)
        argp_error(argp, "%s is not a number", value);
    *(key == 'n' ? &arguments->schedules : &arguments->first_seed) = number;
    arguments->replays |= key == 's';
    return 0;
}

int main(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"schedules", 'n', "N", 0, "How many schedules to run (5000)", 0},
        {"first-seed", 'f', "S", 0, "Seed of the first schedule (1)", 0},
        {"seed", 's', "S", 0, "Replay this schedule event by event", 0},
        {"cover", 'c', NULL, 0, "Fail unless every transition and every ending occurs", 0},
        {0}};
    struct argp argp = {.options = options,
                        .parser = take_argument,
                        .doc = "Runs the supervisor and the controller through seeded schedules."};
    struct arguments arguments = {.schedules = 5000, .first_seed = 1};
    struct tally tally = {.failed = 0};
    uint64_t done = 0;
    if (argp_parse(&argp, argc, argv, 0, NULL, &arguments) != 0)
        return 2;
    if (arguments.replays) {
        setvbuf(stdout, NULL, _IOLBF, 0);
        run_one(arguments.first_seed, true, &tally);
        return tally.failed > 0;
    }
    for (size_t i = 0; i < sizeof rare_seeds / sizeof *rare_seeds; i++)
        run_one(rare_seeds[i], false, &tally);
    while (done < arguments.schedules && tally.failed < MOST_FAILURES)
        run_one(arguments.first_seed + done++, false, &tally);
    uint32_t missed = report(&tally, done + sizeof rare_seeds / sizeof *rare_seeds);
    return tally.failed > 0 || (arguments.must_cover && missed > 0);
}
