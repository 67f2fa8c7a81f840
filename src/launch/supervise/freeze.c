/* freeze.c - see freeze.h. */
#include "launch/supervise/freeze.h"

#include <math.h>

#include "base/say.h"
#include "host/rank/rank_report.h"
#include "launch/supervise/lost_hosts.h"
#include "launch/supervise/supervise_internal.h"

enum { ORDERS_AT_ONCE = 64 }; /* Their answers must fit into the socket's buffer. */

static const double first_answer_s = 0.1, next_answer_s = 0.025, most_wait_s = 1, look_s = 0.001;

/* Returns the place of a process on another host, or NULL. */
static struct place *far_place(const struct supervisor *s, const struct process_exit *process)
{
    struct place *place = places_find(&s->settings->allotment->places, process->notice.host);
    return place && !place->is_local ? place : NULL;
}

static bool is_known_lost(const struct supervisor *s, const struct place *place)
{
    return !place->usable || mpirun_lost(&s->mpirun, place) || lost_hosts_is_gone(s, place) ||
           !lost_hosts_was_heard(s, place);
}

/* With `marks`, the hosts that should answer become mute. */
static void give_orders(struct supervisor *s, bool marks)
{
    const struct exits *exits = &s->detector.exits;
    for (uint32_t i = 0; i < exits->count; i++) {
        const struct process_exit *process = &exits->list[i];
        struct place *place = far_place(s, process);
        struct notice order = rank_freeze_order(process->notice);
        if (place && process->ended_s == 0 &&
            listen_answer(&s->detector.listener, &process->parent, &order))
            place->is_mute = marks && !is_known_lost(s, place);
        if ((i + 1) % ORDERS_AT_ONCE == 0)
            detector_listen(&s->detector);
    }
}

/* Unmarks the hosts that have sent a notice since begin_s. Returns the time of the newest of these
 * notices, or 0. */
static double take_answers(struct supervisor *s, double begin_s)
{
    const struct exits *exits = &s->detector.exits;
    double newest_s = 0;
    detector_listen(&s->detector);
    for (uint32_t i = 0; i < exits->count; i++) {
        const struct process_exit *process = &exits->list[i];
        struct place *place = process->heard_s >= begin_s ? far_place(s, process) : NULL;
        if (!place)
            continue;
        place->is_mute = false;
        newest_s = fmax(newest_s, process->heard_s);
    }
    return newest_s;
}

static bool is_any_mute(const struct places *places)
{
    for (uint32_t i = 0; i < places->count; i++)
        if (places->list[i].is_mute)
            return true;
    return false;
}

/* Busy hosts answer one after another, so each answer prolongs the wait. Returns false if no host
 * answered. */
static bool await_answers(struct supervisor *s, double begin_s)
{
    for (;; sleep_s(look_s)) {
        double now_s = clock_now_s(), newest_s = take_answers(s, begin_s);
        double until_s = newest_s > 0 ? newest_s + next_answer_s : begin_s + first_answer_s;
        if (!is_any_mute(&s->settings->allotment->places) ||
            now_s > fmin(until_s, begin_s + most_wait_s))
            return newest_s > 0;
    }
}

/* The detector does not listen during the wait, and therefore excuses the members' silence. */
void freeze_look(struct supervisor *s)
{
    const struct dialect *dialect = s->settings->allotment->command.dialect;
    if (s->plain.settings || (dialect && dialect->may_outlive_hosts) ||
        !mpirun_gives_up(&s->mpirun))
        return;
    double deadline_s = clock_now_s() + most_wait_s;
    give_orders(s, false);
    while (!s->mpirun.child.ended && clock_now_s() < deadline_s)
        supervise_turn(s);
}

void freeze_members(struct supervisor *s)
{
    struct places *places = &s->settings->allotment->places;
    double begin_s = clock_now_s();
    if (s->plain.settings)
        return;
    give_orders(s, true);
    if (await_answers(s, begin_s))
        return;
    /* A firewall may drop all orders, so this silence says nothing about the hosts. */
    for (uint32_t i = 0; i < places->count; i++)
        places->list[i].is_mute = false;
}
