/* last_snapshot.c - see last_snapshot.h. */
#include "fixed_ranks/member/last_snapshot.h"

#include <stdlib.h>
#include <string.h>

#include "fixed_ranks/member/news.h"
#include "runtime/state/state.h"
#include "store/checkpoint/checkpoint_last.h"

bool last_snapshot_is_wanted(void)
{
    const char *given = getenv("ONWARD_LAST_CHECKPOINT");
    return !given || strcmp(given, "0") != 0;
}

void last_snapshot_drop(struct rank *rank, int64_t step)
{
    if (!rank->last.file || rank->last.told.a >= step)
        return;
    rank->last.file->is_handed_out = false;
    rank->last.file = NULL;
}

static void hand_out(struct member *member, struct rank *rank)
{
    struct script_target target = {0};
    last_snapshot_drop(rank, INT64_MAX);
    rank->last.saved = SCRIPT_SAVED_NOTHING;
    if (!member->is_apart)
        rank->last.file =
            room_take(&member->room, rank->part, ROOM_AT_ANY_COST, rank->is_verified, &target);
    const struct snapshot_file *file = rank->last.file;
    const int fds[] = {file ? file->fd : -1, member->snapshot.ranks[rank->part].roles_fd};
    struct wire_head head = {.kind = file ? SCRIPT_SAVE : SCRIPT_GO, .a = SCRIPT_BEHIND_LOOP};
    wire_send(rank->process->socket, head, &target, sizeof target, fds, file ? 2 : 0);
}

void last_snapshot_hear(struct member *member, struct rank *rank)
{
    const struct wire_head *head = &member->message.head;
    if (head->kind == SCRIPT_SAVED && head->a == SCRIPT_BEHIND_LOOP)
        rank->last.saved = head->code;
    else if (head->kind == SCRIPT_LAST && head->code == SCRIPT_LAST_ASKS)
        hand_out(member, rank);
    else if (head->kind == SCRIPT_LAST)
        rank->last.told = *head;
}

/* A script takes no second snapshot of a step, since its files have only one note for each step. */
static bool is_lent(struct member *member, const struct rank *rank)
{
    int64_t step = member->ow->complete_step;
    return member->ow->state->own.step == step &&
           (step == member->restored_step ||
            snapshot_files_hold(&member->room.ranks[rank->part].files, step));
}

enum { WANTS, LACKS_NEW, LACKS_LENT, IS_SHARD, ONLY_EXPORTS, PLACE, NEGATED_PLACE, COUNT };

static void describe(struct member *member, const struct rank *rank, int64_t values[COUNT])
{
    const struct wire_head *told = &rank->last.told;
    bool is_current = told->a == member->ow->complete_step;
    values[WANTS] |= told->kind == SCRIPT_LAST;
    values[LACKS_NEW] |= !is_current || !rank->last.file || rank->last.saved != SCRIPT_SAVED_STATE;
    values[LACKS_LENT] |= !is_current || !is_lent(member, rank);
    values[IS_SHARD] |= rank->last.file && rank->last.file->tier == STORAGE_NOWHERE;
    values[ONLY_EXPORTS] |= told->code != SCRIPT_LAST_GOES_ON;
    values[PLACE] = told->b > values[PLACE] ? told->b : values[PLACE];
    values[NEGATED_PLACE] = -told->b > values[NEGATED_PLACE] ? -told->b : values[NEGATED_PLACE];
}

bool last_snapshot_lend(struct member *member, bool (*lend)(struct member *, const int64_t *))
{
    struct onward *ow = member->ow;
    int64_t values[COUNT] = {[NEGATED_PLACE] = INT64_MIN}, lacks_note = 0;
    for (const struct rank *rank = member->ranks; rank < member->ranks_end; rank++)
        describe(member, rank, values);
    member->is_over = member->is_over || !team_max(&member->team, values, COUNT);
    if (member->is_over || !values[WANTS] || member->is_apart ||
        member->checkpoint_step == ow->complete_step)
        return false;
    for (struct rank *rank = member->ranks; rank < member->ranks_end; rank++)
        rank->file = rank->last.file;
    bool has_state = values[LACKS_NEW]
                         ? !values[LACKS_LENT]
                         : lend(member, (int64_t[MEET_COUNT]){[MEET_IS_SHARD] = values[IS_SHARD]});
    bool only_exports = values[ONLY_EXPORTS] || values[PLACE] != -values[NEGATED_PLACE];
    if (ow->role.rank == 0 && !has_state && !member->is_over)
        news_tell_once(ow, "warning",
                       "the last step could not be saved, so the newest checkpoint has earlier "
                       "weights, if there is one");
    /* No worker may finish before the note is there, or the commit could precede it. */
    if (ow->role.rank == 0 && has_state && only_exports)
        lacks_note = checkpoint_last_note_export(ow->run.path, ow->run.incarnation,
                                                 ow->complete_step, &ow->error) != ONWARD_OK;
    if (lacks_note)
        news_tell_once(ow, "warning", ow->error.text);
    member->is_over = member->is_over || !team_max(&member->team, &lacks_note, 1);
    return has_state && !lacks_note && !member->is_over;
}
