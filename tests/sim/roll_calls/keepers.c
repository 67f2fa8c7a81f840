/* keepers.c - each player's keeper, whose real slots start its programs and give them relays.
 * tests/sim/slots.c has the races among the programs of one host. */
#include <string.h>

#include "core/slots/slots.h"
#include "team.h"

enum { LOOK_MS = 250 };

static struct keeper {
    int64_t relay;
    int32_t pid; /* of the newest program */
    bool is_running, is_paired, has_given_up;
    struct program_slots slots;
} keepers[MOST_WORKERS];

static void tell(struct keeper *keeper, enum slots_event_type type, int32_t pid)
{
    slots_step(&keeper->slots, &(struct slots_event){.type = type,
                                                     .now_s = (double)team.now_ms / 1e3,
                                                     .count = 1,
                                                     .pid = pid,
                                                     .relay = keeper->relay,
                                                     .start = keeper->relay,
                                                     .rank = 1});
    for (uint32_t i = 0; i < keeper->slots.action_count; i++) {
        enum slots_action_type action = keeper->slots.actions[i].type;
        require(action != SLOTS_DO_KILL || !players[keeper - keepers].is_alive,
                "a keeper kills a healthy program");
        require(action != SLOTS_DO_START || !keeper->is_running, "a program is started twice");
        keeper->is_running |= action == SLOTS_DO_START;
        keeper->is_paired |= action == SLOTS_DO_PAIR;
        keeper->has_given_up |= action == SLOTS_WARN_GIVEN_UP;
    }
}

void keepers_open(const struct player *player)
{
    struct keeper *keeper = &keepers[player - players];
    memset(keeper, 0, offsetof(struct keeper, slots.list));
    keeper->slots.replaces = keeper->slots.is_first = true;
    tell(keeper, SLOTS_WANT, 0);
    tell(keeper, SLOTS_TICK, 0);
    tell(keeper, SLOTS_READY, ++keeper->pid);
}

/* The order to drop the program before comes late. */
void keepers_pair(const struct player *player)
{
    struct keeper *keeper = &keepers[player - players];
    tell(keeper, SLOTS_RELAY_GONE, 0);
    keeper->relay++;
    keeper->is_paired = false;
    tell(keeper, SLOTS_RELAY_HELLO, 0);
    tell(keeper, SLOTS_RELAY_WANT, 0);
    tell(keeper, SLOTS_TICK, 0);
    tell(keeper, SLOTS_RELAY_DROP, keeper->pid - 1);
    require(keeper->is_paired, "a ready program gets no relay");
}

/* A slot that was given up is filled again, as the launcher orders for a new mpirun. */
void keepers_replace(struct player *player)
{
    struct keeper *keeper = &keepers[player - players];
    if (below(4) > 0)
        tell(keeper, SLOTS_RELAY_PROVEN, keeper->pid);
    tell(keeper, below(2) ? SLOTS_RELAY_DROP : SLOTS_UNLINKED, keeper->pid);
    sleep_until(player, team.now_ms + exchanges_delay_ms());
    keeper->is_running = keeper->has_given_up = false;
    tell(keeper, SLOTS_EXITED, 0);
    if (keeper->has_given_up)
        tell(keeper, SLOTS_WANT, 0);
    tell(keeper, SLOTS_TICK, 0);
    while (!keeper->is_running) {
        sleep_until(player, team.now_ms + LOOK_MS);
        tell(keeper, SLOTS_TICK, 0);
    }
    tell(keeper, SLOTS_READY, ++keeper->pid);
}
