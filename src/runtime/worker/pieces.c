/* pieces.c - see pieces.h. */
#include "runtime/worker/pieces.h"

#include <stdlib.h>

#include "runtime/state/kept.h"
#include "runtime/worker/worker.h"

void pieces_begin(struct onward *ow, bool may_keep, size_t bytes)
{
    ow->worker->pieces.round = may_keep ? ow->kept->place->round : 0;
    ow->worker->pieces.bytes = bytes;
}

struct salvage_holding pieces_holding(const struct onward *ow, size_t bytes)
{
    const struct pieces *pieces = &ow->worker->pieces;
    bool is_of_round =
        pieces->round > 0 && pieces->round == ow->kept->place->round && pieces->bytes == bytes;
    return is_of_round ? sums_holding(ow) : (struct salvage_holding){0};
}

bool pieces_plan(struct onward *ow, const struct roll_answer *answers)
{
    const struct kept *kept = ow->kept;
    struct pieces *pieces = &ow->worker->pieces;
    struct salvage_holding *holdings = calloc(kept->holder_count, sizeof *holdings);
    struct salvage_piece *list = calloc(kept->holder_count, SALVAGE_MOST_RANGES * sizeof *list);
    bool has_room = holdings && list;
    for (uint32_t i = 0; has_room && i < kept->holder_count; i++)
        holdings[i] = answers[kept->holders[i]].holding;
    pieces_end(ow);
    pieces->count =
        has_room ? salvage_plan(holdings, kept->holder_count, ow->options.subtask_count, list) : 0;
    pieces->next = 0;
    pieces->share = (struct lineup_range){ow->role.first, ow->role.count};
    free(holdings);
    if (pieces->count > 0)
        pieces->list = list;
    else
        free(list);
    return has_room;
}

bool pieces_have_plan(const struct onward *ow)
{
    return ow->worker->pieces.list != NULL;
}

bool pieces_go_on(struct onward *ow)
{
    struct pieces *pieces = &ow->worker->pieces;
    struct lineup_range range = {0, 0};
    bool is_first = pieces->next == 0;
    while (pieces->list && pieces->next < pieces->count && range.count == 0) {
        const struct salvage_piece *piece = &pieces->list[pieces->next++];
        if (piece->worker == ow->kept->holder_index && !piece->is_held)
            range = piece->range;
    }
    if (!pieces->list || (range.count == 0 && !is_first))
        return false;
    ow->role.first = range.first;
    ow->role.count = range.count;
    sums_go_on(ow, pieces->list, pieces->count);
    return true;
}

void pieces_end(struct onward *ow)
{
    struct pieces *pieces = &ow->worker->pieces;
    if (!pieces->list)
        return;
    free(pieces->list);
    pieces->list = NULL;
    ow->role.first = pieces->share.first;
    ow->role.count = pieces->share.count;
}
