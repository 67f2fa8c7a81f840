/* test_sumplan.c - the groups and slices of a sum, for more workers than a test can start. */
#include "core/sumplan.h"
#include "run_suite.h"

static const struct {
    uint32_t workers, rounds;
} sizes[] = {{1, 0}, {2, 1}, {8, 1}, {9, 2}, {64, 2}, {65, 3}, {1000, 4}, {10000, 5}};
enum { SIZE_COUNT = sizeof sizes / sizeof *sizes };

static struct sumplan plan_for(uint32_t workers, size_t length)
{
    return (struct sumplan){length, sizeof(float), 3 * workers + 1, workers, .radix = 8};
}

static uint32_t count_owners(const struct sumplan *plan, struct lineup_range group,
                             struct sumplan_slice slice)
{
    if (slice.begin == slice.end)
        return 0;
    return sumplan_owner(plan, group, slice.end - 1) - sumplan_owner(plan, group, slice.begin) + 1;
}

/* The workers that this one sends to or receives from in the round of groups[0]. */
static uint32_t count_peers(const struct sumplan *plan, const struct lineup_range *groups,
                            uint32_t rank)
{
    uint32_t peers = count_owners(plan, groups[0], sumplan_slice(plan, groups[1], rank));
    for (uint32_t i = 0; i < sumplan_subgroup_count(plan, groups[0]); i++)
        peers += count_owners(plan, sumplan_subgroup(plan, groups[0], i),
                              sumplan_slice(plan, groups[0], rank));
    return peers;
}

START_TEST(a_worker_has_few_peers_in_few_rounds)
{
    struct sumplan plan = plan_for(sizes[_i].workers, 100000007);
    struct lineup_range groups[SUMPLAN_MAX_ROUNDS + 1];
    uint32_t most_rounds = 0, most_peers = 0;
    for (uint32_t rank = 0; rank < plan.worker_count; rank++) {
        uint32_t rounds = sumplan_groups(&plan, rank, groups);
        ck_assert_uint_eq(groups[rounds].first, rank);
        most_rounds = rounds > most_rounds ? rounds : most_rounds;
        for (uint32_t level = 0; level < rounds; level++) {
            uint32_t peers = count_peers(&plan, &groups[level], rank);
            most_peers = peers > most_peers ? peers : most_peers;
        }
    }
    ck_assert_uint_eq(most_rounds, sizes[_i].rounds);
    ck_assert_uint_le(most_peers, 27);
}
END_TEST

START_TEST(slices_cover_the_vector_once)
{
    static const size_t lengths[] = {0, 1, 4097, 100000007};
    struct sumplan plan = plan_for(sizes[_i / 4].workers, lengths[_i % 4]);
    struct lineup_range all = {0, plan.worker_count};
    size_t covered = 0;
    for (uint32_t rank = 0; rank < plan.worker_count; rank++) {
        struct sumplan_slice slice = sumplan_slice(&plan, all, rank);
        ck_assert_uint_eq(slice.begin, covered);
        covered = slice.end;
    }
    ck_assert_uint_eq(covered, plan.length);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core sumplan");
    TCase *cases = tcase_create("sumplan");
    tcase_set_timeout(cases, 120);
    tcase_add_loop_test(cases, a_worker_has_few_peers_in_few_rounds, 0, SIZE_COUNT);
    tcase_add_loop_test(cases, slices_cover_the_vector_once, 0, 4 * SIZE_COUNT);
    suite_add_tcase(suite, cases);
    return run_suite(suite);
}
