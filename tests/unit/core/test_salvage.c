/* test_salvage.c - plans for a round after a loss: by hand, and through seeded series of losses. */
#include <check.h>
#include <string.h>

#include "core/salvage.h"
#include "core/sumtree.h"
#include "run_suite.h"

enum { MOST_WORKERS = 20, MOST_PIECES = MOST_WORKERS * SALVAGE_MOST_RANGES };

static void expect_piece(const struct salvage_piece *piece, uint32_t first, uint32_t count,
                         uint32_t worker, bool is_held)
{
    ck_assert_uint_eq(piece->range.first, first);
    ck_assert_uint_eq(piece->range.count, count);
    ck_assert_uint_eq(piece->worker, worker);
    ck_assert(piece->is_held == is_held);
}

/* Four workers had 4 subtasks each. The second is lost, and the others have added 3, 4 and 2. */
START_TEST(workers_go_on_where_they_stopped)
{
    const struct salvage_holding holdings[] = {{1, {{0, 3}}}, {1, {{8, 4}}}, {1, {{12, 2}}}};
    struct salvage_piece pieces[MOST_PIECES];
    ck_assert_uint_eq(salvage_plan(holdings, 3, 16, pieces), 6);
    expect_piece(&pieces[0], 0, 3, 0, true);
    expect_piece(&pieces[1], 3, 3, 0, false);
    expect_piece(&pieces[2], 6, 2, 1, false);
    expect_piece(&pieces[3], 8, 4, 1, true);
    expect_piece(&pieces[4], 12, 2, 2, true);
    expect_piece(&pieces[5], 14, 2, 2, false);
}
END_TEST

START_TEST(has_no_plan_for_odd_holdings)
{
    static const struct salvage_holding odd[][2] = {
        {{0}, {0}},                     /* nothing is held */
        {{1, {{0, 5}}}, {1, {{4, 2}}}}, /* ranges overlap */
        {{1, {{2, 2}}}, {1, {{2, 1}}}},
        {{1, {{6, 3}}}, {0}}, /* beyond the last subtask */
        {{1, {{0, 8}}}, {0}}, /* a worker would have no subtask */
        {{SALVAGE_MOST_RANGES + 1, {{0}}}, {0}}};
    struct salvage_piece pieces[MOST_PIECES];
    ck_assert_uint_eq(salvage_plan(odd[_i], 2, 8, pieces), 0);
}
END_TEST

static uint32_t below(uint64_t *random, uint32_t count)
{
    *random = *random * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(*random >> 33) % count;
}

static void check_plan(const struct salvage_holding *holdings, uint32_t workers, uint32_t subtasks,
                       const struct salvage_piece *pieces, uint32_t count)
{
    uint32_t next = 0, fewest = UINT32_MAX, most = 0;
    uint32_t held[MOST_WORKERS] = {0}, given[MOST_WORKERS] = {0};
    for (const struct salvage_piece *piece = pieces; piece < pieces + count; piece++) {
        const struct salvage_holding *holding = &holdings[piece->worker];
        bool is_held = false;
        for (uint32_t i = 0; i < holding->count; i++)
            is_held |= memcmp(&holding->ranges[i], &piece->range, sizeof piece->range) == 0;
        ck_assert(piece->range.first == next && piece->range.count > 0 &&
                  is_held == piece->is_held);
        next += piece->range.count;
        held[piece->worker] += is_held;
        given[piece->worker] += is_held ? 0 : piece->range.count;
    }
    for (uint32_t i = 0; i < workers; i++) {
        ck_assert(held[i] == holdings[i].count && held[i] + given[i] > 0);
        fewest = given[i] < fewest ? given[i] : fewest;
        most = given[i] > most ? given[i] : most;
    }
    ck_assert(next == subtasks && most - fewest <= 1);
}

/* Each worker computes its pieces in order, until the next loss stops it. */
static void work(uint64_t *random, struct salvage_holding *holdings,
                 const struct salvage_piece *pieces, uint32_t count)
{
    bool has_stopped[MOST_WORKERS] = {false};
    for (const struct salvage_piece *piece = pieces; piece < pieces + count; piece++) {
        struct salvage_holding *holding = &holdings[piece->worker];
        if (piece->is_held || has_stopped[piece->worker])
            continue;
        uint32_t done = below(random, 2) ? piece->range.count : below(random, piece->range.count);
        has_stopped[piece->worker] = done < piece->range.count;
        ck_assert(holding->count < SALVAGE_MOST_RANGES);
        if (done > 0)
            holding->ranges[holding->count++] = (struct lineup_range){piece->range.first, done};
    }
}

START_TEST(plans_hold_through_series_of_losses)
{
    uint32_t first_losses = 0, first_plans = 0;
    for (uint64_t seed = 1; seed <= 1000; seed++) {
        uint64_t random = seed * 0x9e3779b97f4a7c15u;
        uint32_t workers = 2 + below(&random, MOST_WORKERS - 1), count = 0;
        uint32_t subtasks = 2 * workers + below(&random, seed % 2 ? 60 : 3000);
        struct salvage_holding holdings[MOST_WORKERS];
        struct salvage_piece pieces[MOST_PIECES];
        while (workers > 1) {
            bool is_first = count == 0;
            for (; is_first && count < workers; count++) {
                pieces[count] =
                    (struct salvage_piece){lineup_split(subtasks, workers, count), count, false};
                holdings[count].count = 0;
            }
            work(&random, holdings, pieces, count);
            uint32_t lost = below(&random, workers--);
            holdings[lost] = holdings[workers];
            count = salvage_plan(holdings, workers, subtasks, pieces);
            if (count > 0)
                check_plan(holdings, workers, subtasks, pieces, count);
            first_losses += is_first;
            first_plans += is_first && count > 0;
        }
    }
    ck_assert_uint_ge(first_plans * 10, first_losses * 9);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core salvage");
    TCase *cases = tcase_create("salvage");
    tcase_set_timeout(cases, 120);
    tcase_add_test(cases, workers_go_on_where_they_stopped);
    tcase_add_loop_test(cases, has_no_plan_for_odd_holdings, 0, 6);
    tcase_add_test(cases, plans_hold_through_series_of_losses);
    suite_add_tcase(suite, cases);
    return run_suite(suite);
}
