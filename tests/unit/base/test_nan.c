/* test_nan.c - the search for NaN agrees with the definition, in each format and at each place. */
#include <check.h>
#include <float.h>
#include <math.h>

#include "base/nan.h"
#include "run_suite.h"

START_TEST(every_pattern_of_16_bits_is_judged_right)
{
    for (uint32_t bits = 0; bits <= UINT16_MAX; bits++) {
        uint16_t numbers[3] = {0xfbff, (uint16_t)bits, 0x7bff};
        bool is_half = (bits & 0x7c00) == 0x7c00 && (bits & 0x03ff) != 0;
        bool is_brain = (bits & 0x7f80) == 0x7f80 && (bits & 0x007f) != 0;
        if (nan_is_in(numbers, sizeof numbers, NAN_FLOAT16) != is_half ||
            nan_is_in(numbers, sizeof numbers, NAN_BFLOAT16) != is_brain)
            ck_abort_msg("pattern %#x", bits);
    }
}
END_TEST

START_TEST(a_nan_is_found_at_each_place_and_not_beyond_the_end)
{
    enum { COUNT = 301 };
    float floats[COUNT];
    double doubles[COUNT];
    for (int place = 0; place < COUNT; place++) {
        for (int i = 0; i < COUNT; i++) {
            floats[i] = i == place ? -NAN : i % 2 ? -INFINITY : FLT_MAX;
            doubles[i] = i == place ? NAN : i % 2 ? INFINITY : -DBL_MAX;
        }
        ck_assert(nan_is_in(floats, sizeof floats, NAN_FLOAT32));
        ck_assert(nan_is_in(doubles, sizeof doubles, NAN_FLOAT64));
        ck_assert(!nan_is_in(floats, place * sizeof *floats, NAN_FLOAT32));
        ck_assert(!nan_is_in(doubles, place * sizeof *doubles, NAN_FLOAT64));
    }
}
END_TEST

START_TEST(an_unknown_format_has_none)
{
    const int formats[] = {-1, NAN_NONE, 3, 7, 9};
    for (size_t i = 0; i < sizeof formats / sizeof *formats; i++)
        ck_assert(!nan_is_in(&(int64_t){-1}, sizeof(int64_t), formats[i]));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("nan");
    TCase *tests = tcase_create("nan");
    tcase_add_test(tests, every_pattern_of_16_bits_is_judged_right);
    tcase_add_test(tests, a_nan_is_found_at_each_place_and_not_beyond_the_end);
    tcase_add_test(tests, an_unknown_format_has_none);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
