/* members.c - the change of the lineup, and what else the rounds need of the runtime. */
#include <stdlib.h>

#include "runtime/controller/epoch.h"
#include "runtime/state/refusals.h"
#include "team.h"

#pragma GCC diagnostic ignored "-Wunused-parameter"

bool onward_ok(const struct onward *ow)
{
    return player_of(ow)->news_ms > team.now_ms;
}

bool transport_loss_seen(const struct transport *transport)
{
    return !onward_ok((const void *)transport);
}

void transport_interrupt(struct transport *transport)
{
    player_of((void *)transport)->news_ms = 0;
    members_call_change();
}

void members_call_change(void)
{
    for (struct player *player = players; player < players + team.size; player++)
        if (player->news_ms == NEVER)
            wake(player, player->news_ms = team.now_ms + exchanges_delay_ms());
}

/* As change_commit does. */
static void seat(struct player *player, int size)
{
    struct onward *ow = &player->ow;
    pieces_end(ow);
    ow->in_step = player->is_in_change = player->is_done = false;
    ow->role.size = size;
    ow->role.epoch = team.lineup;
    ow->worker->sums.exchanges = 0;
    player->news_ms = NEVER;
    roll_opened(ow);
    wake(player, team.now_ms + 1);
}

/* The newest state stays in the lineup. Any other member may become a spare. */
void members_try_change(void)
{
    const struct player *newest = NULL;
    int size = 0;
    for (const struct player *player = players; player < players + team.size; player++) {
        if (player->is_alive &&
            (!player->is_in_change || player->is_killed || player->has_lost_relay))
            return;
        if (player->is_alive && (!newest || player->place.round > newest->place.round))
            newest = player;
    }
    for (uint32_t i = 0, first = below(team.size); i < team.size; i++) {
        struct player *player = &players[(first + i) % team.size];
        bool is_spare = player != newest && team.has_spares && below(4) == 0;
        player->ow.role.rank = player->is_alive && !is_spare ? size : -1;
        if (player->ow.role.rank >= 0)
            team.ranks[size++] = player;
    }
    team.lineup++;
    exchanges_reset();
    free(team.deadlock);
    team.deadlock = deadlock_create((uint32_t)size);
    for (struct player *player = players; player < players + team.size; player++)
        if (player->is_alive)
            seat(player, size);
}

/* An error lets the calls of a dead program or relay return. */
int next_await_role(struct onward *ow)
{
    struct player *player = player_of(ow);
    while (!player->is_killed && !player->has_lost_relay) {
        if (onward_ok(ow) && ow->role.rank >= 0)
            return ONWARD_STEP;
        player->is_in_change = !onward_ok(ow);
        sleep_until(player, NEVER);
    }
    player->is_in_change = false;
    return ONWARD_ERR_LOST;
}

/* As in runtime/next.c. */
int onward_next(struct onward *ow, struct onward_role *role)
{
    struct player *player = player_of(ow);
    int verdict = rounds_end_step(ow);
    while (verdict == ONWARD_STEP && kept_step(ow) >= 0 && next_await_role(ow) == ONWARD_STEP) {
        bool has_met = rounds_meet(ow);
        if (has_met && ow->complete_step < STEPS) {
            rounds_begin_step(ow, role);
            return ONWARD_STEP;
        }
        if ((player->is_done = has_met)) {
            ow->worker->sums.wait = (struct wait_point){.step = STEPS, .place = WAIT_END};
            exchanges_tell_wait(player);
        }
        sleep_until(player, team.now_ms + (has_met ? 1000 : 1));
    }
    return ONWARD_ERR_LOST;
}

int64_t kept_step(const struct onward *ow)
{
    return ow->kept->place->round > 0 ? ow->kept->place->step : -1;
}

const void *kept_save(struct onward *ow, size_t *bytes)
{
    *bytes = sizeof(uint64_t);
    return &player_of(ow)->state;
}

void *kept_expect(struct onward *ow, size_t bytes)
{
    return &player_of(ow)->arrival;
}

void kept_drop_arrival(struct onward *ow)
{
    ow->kept->arrival.origin.round = 0;
}

void onward_give_up(struct onward *ow, int code, const char *text)
{
    team.has_refused = true;
    sleep_until(player_of(ow), NEVER);
}

/* A roll call warns only when it ends a program that cannot catch up. */
void health_record_excuse(const char *host, int pid) {}

void worker_note_warning(struct onward *ow, const char *text)
{
    require(team.has_spares, "a program was ended although it was in every lineup");
}

/* clang-format off */
bool final_work_has_begun(const struct onward *ow) { return false; }
bool has_given_up(const struct onward *ow) { return false; }
bool kept_has_shards(const struct onward *ow) { return false; }
uint64_t handle_type_bytes(int type) { return sizeof(double); }
struct roll_pause worker_checkpoint_pause(const struct onward *ow) { return (struct roll_pause){0}; }
void deal_apply(struct onward *ow) {}
void epoch_note_step(struct onward *ow, int64_t now_ns) {}
void mark_complete_step(struct onward *ow) {}
void mark_holding(struct onward *ow, enum beat_holding holding) {}
void mark_place(struct onward *ow, enum beat_place place) {}
void sums_confine(struct onward *ow, const int *ranks, uint32_t count, uint32_t index) {}
void sums_stand_by(struct onward *ow) {}
void worker_note_complete(struct onward *ow) {}
/* No schedule comes here. */
int kept_create(struct onward *ow, onward_save *save, void *context) { abort(); }
int onward_close(struct onward *ow) { abort(); }
int onward_control(struct onward *ow) { abort(); }
void ending_finish_here(struct onward *ow) { abort(); }
void onward_warn(struct onward *ow, const char *text) { abort(); }
void refusals_note_return(struct onward *ow, const char *text) { abort(); }
void worker_checkpoint_together(struct onward *ow) { abort(); }
/* clang-format on */
