/* test_nearest.c - which name a mistyped word is answered with. */
#include <check.h>

#include "cli/base/nearest.h"
#include "run_suite.h"

START_TEST(finds_the_nearest_name)
{
    static const struct {
        const char *word, *nearest;
    } cases[] = {{"statsu", "status"}, {"stp", "stop"},      {"check", "checkpoint"},
                 {"zzz", NULL},        {"helicopter", NULL}, {"ckeckpoint", "checkpoint"}};
    static const char *const names[] = {"status", "stop", "scale", "checkpoint"};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct nearest nearest = nearest_start(cases[i].word);
        for (size_t k = 0; k < sizeof names / sizeof *names; k++)
            nearest_look(&nearest, names[k]);
        ck_assert_pstr_eq(nearest.found, cases[i].nearest);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("nearest");
    TCase *tests = tcase_create("nearest");
    tcase_add_test(tests, finds_the_nearest_name);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
