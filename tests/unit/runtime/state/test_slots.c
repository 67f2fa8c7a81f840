/* test_slots.c - the state in the program's own memory while a change of the lineup brings a newer
 * one: whole as it was until the change is agreed to, then the new one. */
#include <check.h>

#include "run_suite.h"
#include "runtime/state/state.h"
#include "runtime/worker/worker.h"

enum { LENGTH = 3 };
static float weights[LENGTH];
static struct state state;
static struct worker worker;
static struct onward handle;

static void protect(void)
{
    for (int i = 0; i < LENGTH; i++)
        weights[i] = 1;
    state = (struct state){.refusals = NULL};
    handle =
        (struct onward){.array_count = 1, .complete_step = 7, .state = &state, .worker = &worker};
    handle.arrays[0].data = weights;
    state.protected[0] = (struct protected_array){.bytes = sizeof weights,
                                                  .flags = ONWARD_REPLICATED | ONWARD_ATOMIC};
    handle.options.task = "slots";
    ck_assert_int_eq(slots_create(&handle), ONWARD_OK);
}

static void release(void)
{
    slots_release(&handle);
}

static void bring(float value, int count)
{
    float *incoming = slots_incoming(&handle, 0);
    for (int i = 0; i < count; i++)
        incoming[i] = value;
}

START_TEST(a_change_that_is_cut_leaves_the_state_whole)
{
    ck_assert(slots_keep_state(&handle));
    bring(2, 1);
    ck_assert_float_eq(weights[0], 1);
    slots_discard(&handle);
    slots_commit(&handle);
    ck_assert_float_eq(weights[0], 1);
}
END_TEST

START_TEST(a_change_that_is_agreed_to_brings_all)
{
    ck_assert(slots_keep_state(&handle));
    bring(2, LENGTH);
    slots_commit(&handle);
    for (int i = 0; i < LENGTH; i++)
        ck_assert_float_eq(weights[i], 2);
    ck_assert_ptr_eq(slots_incoming(&handle, 0), weights);
}
END_TEST

START_TEST(without_room_the_bits_go_to_the_programs_memory)
{
    state.protected[0].bytes = UINT64_MAX / 2;
    ck_assert(!slots_keep_state(&handle));
    state.protected[0].bytes = sizeof weights;
    ck_assert_ptr_eq(slots_incoming(&handle, 0), weights);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("slots");
    TCase *tests = tcase_create("slots");
    tcase_add_checked_fixture(tests, protect, release);
    tcase_add_test(tests, a_change_that_is_cut_leaves_the_state_whole);
    tcase_add_test(tests, a_change_that_is_agreed_to_brings_all);
    tcase_add_test(tests, without_room_the_bits_go_to_the_programs_memory);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
