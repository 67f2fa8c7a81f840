/* deal.c - see deal.h. */
#include "runtime/worker/deal.h"

#include <stdlib.h>
#include <string.h>

#include "runtime/state/kept.h"
#include "runtime/verify/verify.h"
#include "runtime/worker/worker.h"

enum { MEETINGS_APART_NS = 50000000, MOST_SUMS_APART = 256 };

_Static_assert(sizeof(struct message) + DEAL_MAX_WORKERS * sizeof(struct lineup_range) <=
                   TRANSPORT_MAX_MESSAGE_BYTES,
               "an offer is one message");

void deal_forget(struct onward *ow)
{
    struct deal *deal = &ow->worker->deal;
    if (deal->applied != 0)
        sums_deal(ow, NULL, NULL, 0);
    free(deal->offer);
    free(deal->ranks);
    free(deal->bounds);
    *deal = (struct deal){0};
    speed_begin_deal(ow, 0);
}

static bool make_room(struct deal *deal, size_t count)
{
    if (!deal->offer && (deal->offer = calloc(2 * count, sizeof *deal->offer)))
        deal->table = deal->offer + count;
    if (!deal->ranks)
        deal->ranks = calloc(count, sizeof *deal->ranks);
    if (!deal->bounds)
        deal->bounds = calloc(count + 1, sizeof *deal->bounds);
    return deal->offer && deal->ranks && deal->bounds;
}

/* The controller repeats an offer that was not taken. */
void deal_take_offer(struct onward *ow, const struct message *order)
{
    struct deal *deal = &ow->worker->deal;
    if (order->epoch != ow->role.epoch || order->array_count != (uint32_t)ow->role.size ||
        !speed_allows_deals(ow) || !make_room(deal, order->array_count))
        return;
    memcpy(deal->offer, order + 1, order->array_count * sizeof *deal->offer);
    deal->offered = order->pace.deal;
}

static uint32_t choose_sums_apart(struct deal *deal)
{
    int64_t now_ns = clock_ns(), apart = deal->sums_apart;
    int64_t fitting = apart * MEETINGS_APART_NS / (now_ns - deal->meeting_ns + 1);
    deal->meeting_ns = now_ns;
    apart = fitting < 2 * apart ? fitting : 2 * apart;
    return apart < 1 ? 1 : apart < MOST_SUMS_APART ? (uint32_t)apart : MOST_SUMS_APART;
}

/* A sum counts only if the whole team takes part, in its usual order. */
int deal_meet(struct onward *ow)
{
    struct deal *deal = &ow->worker->deal;
    size_t bytes = (size_t)ow->role.size * sizeof *deal->table;
    if (!speed_allows_deals(ow) || verify_is_in_trial(ow) || (ow->kept && ow->kept->has_newcomers))
        return ONWARD_OK;
    if (deal->sums_left > 0) {
        deal->sums_left--;
        return ONWARD_OK;
    }
    struct {
        uint32_t number, sums_apart;
    } head = {deal->offered, choose_sums_apart(deal)};
    int code = sums_broadcast(ow, &head, sizeof head);
    deal->sums_apart = head.sums_apart;
    deal->sums_left = head.sums_apart - 1;
    if (code != ONWARD_OK || head.number == deal->agreed)
        return code;
    if (!make_room(deal, (size_t)ow->role.size))
        return ONWARD_ERR_MEMORY;
    memcpy(deal->table, deal->offer, bytes);
    code = sums_broadcast(ow, deal->table, bytes);
    if (code == ONWARD_OK)
        deal->agreed = head.number;
    return code;
}

bool deal_is_due(const struct onward *ow)
{
    return ow->worker->deal.agreed != ow->worker->deal.taken;
}

/* An insertion sort, since all workers but those of a swap are in order already. */
static void take(struct onward *ow)
{
    struct deal *deal = &ow->worker->deal;
    for (int rank = 0; rank < ow->role.size; rank++) {
        int at = rank;
        for (; at > 0 && deal->bounds[at - 1] > deal->table[rank].first; at--) {
            deal->bounds[at] = deal->bounds[at - 1];
            deal->ranks[at] = deal->ranks[at - 1];
        }
        deal->bounds[at] = deal->table[rank].first;
        deal->ranks[at] = rank;
    }
    deal->bounds[ow->role.size] = ow->options.subtask_count;
    deal->taken = deal->agreed;
    speed_begin_deal(ow, deal->taken);
    if (ow->kept)
        ow->kept->place->meeting_round = ow->kept->place->round;
}

void deal_begin_step(struct onward *ow)
{
    if (deal_is_due(ow) && verify_allows_deal(ow))
        take(ow);
    deal_apply(ow);
}

/* A step that --verify computes twice needs the equal shares of core/verdict.h. */
void deal_apply(struct onward *ow)
{
    struct deal *deal = &ow->worker->deal;
    struct onward_role *role = &ow->role;
    uint32_t wanted = verify_is_doubling(ow) || kept_has_shards(ow) ? 0 : deal->taken, index = 0;
    if (wanted == 0 && deal->applied == 0)
        return;
    struct lineup_range range =
        lineup_split(ow->options.subtask_count, (uint32_t)role->size, (uint32_t)role->rank);
    if (wanted != 0) {
        while (deal->ranks[index] != role->rank)
            index++;
        range = (struct lineup_range){deal->bounds[index],
                                      deal->bounds[index + 1] - deal->bounds[index]};
    }
    sums_deal(ow, wanted ? deal->ranks : NULL, wanted ? deal->bounds : NULL, index);
    role->first = range.first;
    role->count = range.count;
    role->changed |= wanted != deal->applied && !ow->kept;
    deal->applied = wanted;
}
