/* team.h - simulates the rounds and roll calls of programs that keep their own state.
 *
 * Each worker is a coroutine in the real runtime/rounds.c, roll_call.c and pieces.c. exchanges.c
 * stands in for MPI, with links that hold messages back for seconds, and members.c for the rest of
 * the runtime. main.c has the program and the failures. */
#ifndef SIM_ROLL_CALLS_TEAM_H
#define SIM_ROLL_CALLS_TEAM_H

#include <ucontext.h>

#include "runtime/rounds.h"
#include "runtime/worker/roll_call.h"
#include "runtime/worker/worker.h"

enum { MOST_WORKERS = 5, SUBTASKS = 8, STEPS = 6, CONTROLLER = MOST_WORKERS };
#define NEVER INT64_MAX

/* A fault that is put back in, to show that the simulator finds it. */
enum fault {
    FAULT_NONE,
    FAULT_UNCOUNTED_WAITS, /* workers in different sums count as deadlocked */
    FAULT_STALE_RESULT,    /* a total is offered although a later exchange has overwritten it */
    FAULT_UNASKED_RESULT,  /* a former spare gets a result between two steps */
    FAULT_COUNT
};

struct player {
    struct onward ow; /* comes first, so that a handle leads to its player */
    /* These die with the relay: */
    struct kept kept;
    struct worker worker;
    struct salvage_holding holding;
    double partial;
    uint32_t next_subtask;
    int64_t news_ms; /* when it hears that the lineup must change */
    /* These die with the program: */
    struct kept_place place;
    double total[2];
    uint64_t state;

    uint64_t arrival;
    bool is_alive, is_killed, has_lost_relay, is_in_change, is_done;
    int64_t wake_ms;
    ucontext_t context;
};

struct team {
    uint64_t random;
    enum fault fault;
    int64_t now_ms, lineup;
    uint32_t size, slow_percent;
    bool has_spares;
    struct player *ranks[MOST_WORKERS];
    struct deadlock *deadlock;
    bool has_refused;    /* The task has ended for a mistake of the program. */
    const char *failure; /* the first broken invariant, or NULL */
};

extern struct team team;
extern struct player players[MOST_WORKERS];

static inline struct player *player_of(const struct onward *ow)
{
    return (struct player *)ow;
}

uint32_t below(uint32_t limit);
void require(bool holds, const char *failure);
/* Lets the other coroutines run until that time, or until somebody lowers wake_ms. */
void sleep_until(struct player *player, int64_t time_ms);
void wake(struct player *player, int64_t time_ms);

int64_t exchanges_delay_ms(void);
/* Drops all messages, as new communicators do. */
void exchanges_reset(void);
void exchanges_serve_controller(void);
void exchanges_tell_wait(struct player *player);

void keepers_open(const struct player *player);
void keepers_pair(const struct player *player);
/* Returns when the successor of a dead program is ready. */
void keepers_replace(struct player *player);

void members_call_change(void);
/* Opens the next lineup if all members have come to the change. */
void members_try_change(void);

#endif
