/* deadlock.c - see deadlock.h. */
#include "core/deadlock.h"

#include <stdlib.h>
#include <string.h>

enum { ENOUGH_REPORTS = 2 };

struct wait {
    struct wait_point point;
    uint32_t reports; /* consecutive reports of this point while no worker reported a new one */
    uint64_t news;    /* value of deadlock.news at the last report */
};

struct deadlock {
    uint32_t count;
    uint64_t news;    /* counts the reports of a changed point */
    uint32_t settled; /* workers that reached ENOUGH_REPORTS since news last grew */
    struct wait of[]; /* by rank */
};

/* A newcomer takes part in every roll call, but skips sums. So the upper half counts roll calls,
 * and the lower half the other exchanges since the last roll call. */
uint64_t deadlock_count(uint64_t exchanges, enum wait_place place)
{
    return (place == WAIT_ROLL ? exchanges | UINT32_MAX : exchanges) + 1;
}

uint64_t deadlock_number(const struct wait_point *point)
{
    uint64_t number = (uint64_t)point->step;
    const uint64_t parts[] = {point->place, point->sum, point->is_final, point->type,
                              point->length};
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        number = (number ^ parts[i]) * 0x9e3779b97f4a7c15u + (number >> 29);
    return number;
}

struct deadlock *deadlock_create(uint32_t worker_count)
{
    struct deadlock *deadlock = calloc(1, sizeof *deadlock + worker_count * sizeof *deadlock->of);
    if (deadlock)
        deadlock->count = worker_count;
    return deadlock;
}

/* A sum comes before the end of its step. */
static bool is_before(const struct wait_point *a, const struct wait_point *b)
{
    if (a->step != b->step)
        return a->step < b->step;
    return a->place != b->place ? a->place < b->place : a->sum < b->sum;
}

/* The order for the final work may be on its way to a worker that has done all steps. */
static bool awaits_order(const struct wait_point *point, const struct wait_point *other)
{
    return point->place == WAIT_END && !point->is_final && other->is_final;
}

static bool contradict(const struct wait_point *a, const struct wait_point *b)
{
    return a->exchanges == b->exchanges && deadlock_number(a) != deadlock_number(b) &&
           !awaits_order(a, b) && !awaits_order(b, a);
}

static bool find(const struct deadlock *deadlock, struct deadlock_finding *finding)
{
    const struct wait *of = deadlock->of;
    uint32_t behind = 0;
    for (uint32_t i = 1; i < deadlock->count; i++)
        behind = is_before(&of[i].point, &of[behind].point) ? i : behind;
    for (uint32_t i = 0; i < deadlock->count; i++)
        if (contradict(&of[behind].point, &of[i].point)) {
            *finding = (struct deadlock_finding){{behind, i}, {of[behind].point, of[i].point}};
            return true;
        }
    return false;
}

bool deadlock_take(struct deadlock *deadlock, uint32_t rank, const struct wait_point *point,
                   struct deadlock_finding *finding)
{
    if (rank >= deadlock->count)
        return false;
    struct wait *wait = &deadlock->of[rank];
    if (memcmp(&wait->point, point, sizeof *point) != 0) {
        deadlock->news++;
        deadlock->settled = 0;
        wait->point = *point;
    }
    wait->reports = wait->news == deadlock->news ? wait->reports + 1 : 1;
    wait->news = deadlock->news;
    return wait->reports == ENOUGH_REPORTS && ++deadlock->settled == deadlock->count &&
           find(deadlock, finding);
}
