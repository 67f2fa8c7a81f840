/* exchanges.c - runtime/worker/sums.c over simulated links. A link keeps its order, as TCP does. */
#include <string.h>

#include "team.h"

enum { MOST_LETTERS = 256, TELL_MS = 1000, LONGEST_DELAY_MS = 7000 };

struct letter {
    int from;
    int64_t due_ms;
    uint64_t tag;
    unsigned char bytes[sizeof(struct roll_answer)];
};

static struct inbox {
    uint32_t count;
    int64_t last_due_ms[MOST_WORKERS];
    struct letter letters[MOST_LETTERS];
} inboxes[MOST_WORKERS + 1];

int64_t exchanges_delay_ms(void)
{
    return 1 + below(below(100) < team.slow_percent ? LONGEST_DELAY_MS : 5);
}

void exchanges_reset(void)
{
    for (int i = 0; i <= MOST_WORKERS; i++)
        memset(&inboxes[i], 0, offsetof(struct inbox, letters));
}

static void post(const struct onward *ow, int to, const void *bytes, size_t size)
{
    struct inbox *inbox = &inboxes[to];
    int64_t due_ms = team.now_ms + exchanges_delay_ms(),
            *last_ms = &inbox->last_due_ms[ow->role.rank];
    require(inbox->count < MOST_LETTERS, "messages pile up");
    if (inbox->count == MOST_LETTERS || !onward_ok(ow))
        return;
    struct letter *letter = &inbox->letters[inbox->count++];
    letter->from = ow->role.rank;
    letter->due_ms = *last_ms = due_ms > *last_ms ? due_ms : *last_ms;
    letter->tag = deadlock_number(&ow->worker->sums.wait);
    memcpy(letter->bytes, bytes, size);
    if (to != CONTROLLER)
        wake(team.ranks[to], letter->due_ms);
}

static void take(struct inbox *inbox, uint32_t at, void *bytes, size_t size)
{
    memcpy(bytes, inbox->letters[at].bytes, size);
    memmove(inbox->letters + at, inbox->letters + at + 1,
            (--inbox->count - at) * sizeof *inbox->letters);
}

void exchanges_tell_wait(struct player *player)
{
    struct wait_point point = player->worker.sums.wait;
    point.exchanges = team.fault == FAULT_UNCOUNTED_WAITS ? 0 : player->worker.sums.exchanges;
    post(&player->ow, CONTROLLER, &point, sizeof point);
}

void exchanges_serve_controller(void)
{
    struct inbox *inbox = &inboxes[CONTROLLER];
    for (uint32_t at = 0; at < inbox->count;) {
        struct deadlock_finding finding;
        struct wait_point point;
        uint32_t rank = (uint32_t)inbox->letters[at].from;
        if (inbox->letters[at].due_ms > team.now_ms) {
            at++;
            continue;
        }
        take(inbox, at, &point, sizeof point);
        team.has_refused |= deadlock_take(team.deadlock, rank, &point, &finding);
    }
}

static bool receive(struct onward *ow, int from, void *bytes, size_t size, bool tells)
{
    struct inbox *inbox = &inboxes[ow->role.rank];
    uint64_t tag = deadlock_number(&ow->worker->sums.wait);
    for (int64_t tell_ms = team.now_ms + TELL_MS; onward_ok(ow);) {
        uint32_t at = 0;
        while (at < inbox->count &&
               (inbox->letters[at].from != from || inbox->letters[at].tag != tag))
            at++;
        int64_t due_ms = at < inbox->count ? inbox->letters[at].due_ms : NEVER;
        if (due_ms <= team.now_ms) {
            take(inbox, at, bytes, size);
            return true;
        }
        if (team.now_ms >= tell_ms && tells)
            exchanges_tell_wait(player_of(ow));
        tell_ms += team.now_ms >= tell_ms ? TELL_MS : 0;
        sleep_until(player_of(ow), due_ms < tell_ms ? due_ms : tell_ms);
    }
    return false;
}

/* `all` has an entry of `size` bytes for each rank. NULL stands for the first `count` ranks. */
static bool gather(struct onward *ow, const int *ranks, uint32_t count, void *all, size_t size,
                   bool tells)
{
    for (uint32_t i = 0; i < 2 * count; i++) {
        int rank = ranks ? ranks[i % count] : (int)(i % count);
        if (rank != ow->role.rank && i < count)
            post(ow, rank, (char *)all + (size_t)ow->role.rank * size, size);
        else if (rank != ow->role.rank &&
                 !receive(ow, rank, (char *)all + (size_t)rank * size, size, tells))
            return false;
    }
    return onward_ok(ow);
}

bool sums_collect(struct onward *ow, void *bytes, size_t size, bool is_newcomer)
{
    struct sums *sums = &ow->worker->sums;
    struct roll_answer *answers = bytes;
    uint32_t count = (uint32_t)ow->role.size;
    sums->wait = (struct wait_point){.place = WAIT_ROLL};
    bool is_whole = gather(ow, NULL, count, bytes, size / count, !is_newcomer);
    sums->exchanges = deadlock_count(sums->exchanges, WAIT_ROLL);
    for (uint32_t i = 0; i < count && team.fault == FAULT_STALE_RESULT; i++) {
        answers[i].lineup = 1;
        answers[i].result_lineup = answers[i].result_lineup > 0 ? 1 : answers[i].result_lineup;
    }
    for (uint32_t i = 0; i < count * count && team.fault == FAULT_UNASKED_RESULT; i++)
        if (answers[i / count].round < answers[i % count].round)
            answers[i / count].wish = WISH_ONCE;
    return is_whole;
}

/* A transfer that fails leaves rubbish. */
bool sums_spread(struct onward *ow, const int *ranks, uint32_t count, void *bytes, size_t size)
{
    if (ranks[0] != ow->role.rank)
        return receive(ow, ranks[0], memset(bytes, 0, size), size, false);
    for (uint32_t i = 1; i < count; i++)
        post(ow, ranks[i], bytes, size);
    return onward_ok(ow);
}

void handle_end_setup(void) {}

void sums_start_round(struct onward *ow, int64_t round)
{
    ow->worker->sums.ended = (uint32_t)round;
}

int sums_begin(struct onward *ow, enum onward_type type, size_t length, bool keeps)
{
    struct player *player = player_of(ow);
    ow->worker->sums.wait = (struct wait_point){.step = ow->complete_step,
                                                .length = length,
                                                .place = WAIT_SUM,
                                                .sum = ow->worker->sums.ended,
                                                .type = type};
    if (!keeps)
        player->partial = player->holding.count = 0;
    player->next_subtask = ow->role.first;
    return ONWARD_OK;
}

void sums_go_on(struct onward *ow, const struct salvage_piece *pieces, uint32_t count)
{
    require(pieces && count > 0, "a sum goes on without a plan");
    player_of(ow)->next_subtask = ow->role.first;
}

struct salvage_holding sums_holding(const struct onward *ow)
{
    return player_of(ow)->holding;
}

bool sums_lack_subtasks(const struct onward *ow)
{
    return player_of(ow)->next_subtask != ow->role.first + ow->role.count;
}

int onward_sum_add(struct onward *ow, uint32_t subtask, const void *contribution)
{
    struct player *player = player_of(ow);
    if (subtask == ow->role.first)
        player->holding.ranges[player->holding.count++] = (struct lineup_range){subtask, 0};
    player->holding.ranges[player->holding.count - 1].count++;
    player->partial += *(const double *)contribution;
    player->next_subtask = subtask + 1;
    return ONWARD_OK;
}

/* As in the real exchange, the total before is overwritten between the two halves. */
int onward_sum_end(struct onward *ow, void *total)
{
    const struct kept *kept = ow->kept;
    double partials[MOST_WORKERS] = {0}, *sum = total;
    partials[ow->role.rank] = player_of(ow)->partial;
    for (int half = 0; half < 2; half++) {
        if (!gather(ow, kept->holders, kept->holder_count, partials, sizeof *partials, true))
            return ONWARD_ERR_LOST;
        *sum = 0;
    }
    for (int i = 0; i < MOST_WORKERS; i++)
        *sum += partials[i];
    ow->worker->sums.exchanges = deadlock_count(ow->worker->sums.exchanges, WAIT_SUM);
    return ONWARD_OK;
}
