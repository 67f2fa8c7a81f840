/* test_roll.c - the verdicts of a roll call. */
#include <check.h>

#include "core/roll.h"
#include "run_suite.h"

static struct roll_answer holder(int64_t round, int64_t lineup, int64_t result_lineup)
{
    return (struct roll_answer){.wish = WISH_TOTAL,
                                .bytes = 8,
                                .round = round,
                                .lineup = lineup,
                                .result_lineup = result_lineup};
}

START_TEST(newcomers_do_not_keep_the_holders_from_agreeing)
{
    struct roll_answer answers[] = {{.wish = WISH_STATE}, holder(5, 1, 1), holder(5, 1, 1)};
    struct roll_verdict verdict = roll_judge(answers, 3);
    ck_assert(verdict.is_agreed && verdict.leader == 1 && verdict.stray == -1);
    ck_assert_int_eq(roll_standing(answers, &verdict, 0), ROLL_NEWCOMER);
    verdict = roll_judge(answers, 1);
    ck_assert(!verdict.is_agreed && verdict.leader == -1);
}
END_TEST

START_TEST(only_a_worker_of_the_same_sum_catches_up)
{
    struct roll_answer answers[] = {holder(4, 7, 7), holder(5, 7, 0), holder(5, 7, 7),
                                    holder(4, 6, 6), holder(3, 7, 7)};
    const enum roll_standing expected[] = {ROLL_BEHIND, ROLL_FRONT, ROLL_FRONT, ROLL_OUTDATED,
                                           ROLL_OUTDATED};
    struct roll_verdict verdict = roll_judge(answers, 5);
    ck_assert(!verdict.is_agreed && verdict.leader == 1 && verdict.giver == 2);
    for (uint32_t i = 0; i < 5; i++)
        ck_assert_int_eq(roll_standing(answers, &verdict, i), expected[i]);
    answers[2].result_lineup = -1; /* work done once */
    ck_assert_int_eq(roll_standing(answers, &verdict, 3), ROLL_BEHIND);
    answers[3].wish = WISH_NEXT; /* Worker 3 has not asked for that result. */
    ck_assert_int_eq(roll_standing(answers, &verdict, 3), ROLL_OUTDATED);
    verdict = roll_judge(answers, 2);
    ck_assert_int_eq(roll_standing(answers, &verdict, 0), ROLL_OUTDATED);
}
END_TEST

START_TEST(different_calls_in_one_round_are_found)
{
    struct roll_answer answers[] = {holder(5, 1, 1), holder(5, 1, 1)};
    answers[1].bytes = 16;
    ck_assert_int_eq(roll_judge(answers, 2).stray, 1);
    answers[1].wish = WISH_NEXT; /* It has yet to come to the round. */
    ck_assert(roll_judge(answers, 2).stray == -1 && !roll_judge(answers, 2).is_agreed);
    answers[1].is_finished = true;
    ck_assert_int_eq(roll_judge(answers, 2).stray, 1);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core roll");
    TCase *cases = tcase_create("roll");
    tcase_add_test(cases, newcomers_do_not_keep_the_holders_from_agreeing);
    tcase_add_test(cases, only_a_worker_of_the_same_sum_catches_up);
    tcase_add_test(cases, different_calls_in_one_round_are_found);
    suite_add_tcase(suite, cases);
    return run_suite(suite);
}
