/* test_control.c - which failures of a worker's shard the controller writes into the event log. */
#include "store_fixture.h"

#include "run_suite.h"
#include "runtime/controller/control.h"
#include "runtime/member/options.h"

static struct epoch epoch;
static struct onward ow = {.host = "node0", .dedicated = true, .epoch = &epoch, .role.rank = -1};

/* The controller needs MPI_Init, and Open MPI leaks some of what it allocates there. */
__attribute__((visibility("default"))) const char *__lsan_default_suppressions(void)
{
    return "leak:libmpi\nleak:libpmix\nleak:libopen-\n";
}

static void open_controller(void)
{
    ck_assert_int_eq(setenv("ONWARD_DIR", scratch, 1) | setenv("ONWARD_TASK", "task", 1), 0);
    onward_options_init(&ow.options);
    ow.options.subtask_count = 2;
    ow.options.step_count = 100;
    ck_assert_int_eq(options_own(&ow.options, &ow.error), ONWARD_OK);
    ck_assert_int_eq(transport_start(MPI_COMM_NULL, false, &ow.transport, &ow.error), ONWARD_OK);
    ck_assert_int_eq(control_create(&ow), ONWARD_OK);
}

static bool is_logged(const char *text)
{
    char path[sizeof scratch + 32], events[4096] = "";
    snprintf(path, sizeof path, "%s/task/events.jsonl", scratch);
    FILE *file = fopen(path, "r");
    ck_assert_ptr_nonnull(file);
    ck_assert_uint_gt(fread(events, 1, sizeof events - 1, file), 0);
    fclose(file);
    return strstr(events, text) != NULL;
}

START_TEST(a_failure_of_an_abandoned_checkpoint_is_no_warning)
{
    open_controller();
    ow.control->attempt.number = 2;
    struct message old = {.kind = MESSAGE_FAILED, .attempt = 1, .text = "no such directory"};
    struct message current = {.kind = MESSAGE_FAILED, .attempt = 2, .text = "permission denied"};
    control_take(&ow, &old, sizeof old);
    control_take(&ow, &current, sizeof current);
    ck_assert(is_logged(current.text));
    ck_assert(!is_logged(old.text));
    transport_finish(ow.transport);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("runtime control");
    TCase *cases = tcase_create("failures");
    tcase_set_timeout(cases, 60);
    tcase_add_unchecked_fixture(cases, make_scratch, remove_scratch);
    tcase_add_test(cases, a_failure_of_an_abandoned_checkpoint_is_no_warning);
    suite_add_tcase(suite, cases);
    return run_suite(suite);
}
