/* test_outbox.c - the outbox over a fake MPI, in which the test decides when a message has left. */
#include <stdbool.h>
#include <stdlib.h>

#include "mpi/outbox.h"
#include "onward.h"
#include "run_suite.h"

enum { MANY = 1000 };

static struct sent {
    const int *number;
    bool has_left;
} sent[MANY];
static int sent_count, test_count, send_code;
static struct outbox outbox;

int MPI_Isend(const void *bytes, int count, MPI_Datatype type, int rank, int tag, MPI_Comm comm,
              MPI_Request *request)
{
    (void)count, (void)type, (void)rank, (void)tag, (void)comm;
    if (send_code != MPI_SUCCESS)
        return send_code;
    sent[sent_count] = (struct sent){bytes, false};
    *request = (MPI_Request)&sent[sent_count++];
    return MPI_SUCCESS;
}

int MPI_Test(MPI_Request *request, int *done, MPI_Status *status)
{
    (void)status;
    test_count++;
    *done = ((const struct sent *)*request)->has_left;
    if (*done)
        *request = MPI_REQUEST_NULL;
    return MPI_SUCCESS;
}

int MPI_Wait(MPI_Request *request, MPI_Status *status)
{
    int done;
    ((struct sent *)*request)->has_left = true;
    return MPI_Test(request, &done, status);
}

static int send_number(int number)
{
    return outbox_send(&outbox, MPI_COMM_WORLD, 1, 0, &number, sizeof number);
}

/* Every test begins with a full outbox of two messages. */
static void set_up(void)
{
    sent_count = test_count = 0;
    send_code = MPI_SUCCESS;
    ck_assert_int_eq(outbox_reserve(&outbox, 2), ONWARD_OK);
    ck_assert_int_eq(send_number(0), ONWARD_OK);
    ck_assert_int_eq(send_number(1), ONWARD_OK);
}

static void tear_down(void)
{
    outbox_flush(&outbox);
    ck_assert(sent[sent_count - 1].has_left);
    outbox_release(&outbox);
}

START_TEST(reuses_only_the_slot_of_a_message_that_left)
{
    ck_assert_int_eq(send_number(2), ONWARD_ERR_LIMIT);
    sent[0].has_left = true;
    ck_assert_int_eq(send_number(2), ONWARD_OK);
    ck_assert_int_eq(*sent[1].number, 1);
    ck_assert_int_eq(*sent[2].number, 2);
}
END_TEST

START_TEST(grows_and_sends_to_many_with_few_tests)
{
    ck_assert_int_eq(outbox_reserve(&outbox, MANY), ONWARD_OK);
    for (int i = 2; i < MANY; i++)
        ck_assert_int_eq(send_number(i), ONWARD_OK);
    ck_assert_int_le(test_count, MANY);
    for (int i = 0; i < MANY; i++)
        ck_assert_int_eq(*sent[i].number, i);
}
END_TEST

START_TEST(leaves_the_bytes_of_an_abandoned_message_to_mpi)
{
    sent[0].has_left = true;
    outbox_abandon(&outbox);
    ck_assert_int_eq(send_number(2), ONWARD_OK);
    ck_assert_int_eq(send_number(3), ONWARD_OK);
    ck_assert_int_eq(*sent[1].number, 1);
    free((void *)sent[1].number);
}
END_TEST

START_TEST(reports_a_failed_send_and_keeps_its_slot_free)
{
    sent[0].has_left = true;
    send_code = MPI_ERR_OTHER;
    ck_assert_int_eq(send_number(2), ONWARD_ERR_LOST);
    send_code = MPI_SUCCESS;
    ck_assert_int_eq(send_number(2), ONWARD_OK);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("outbox");
    TCase *test = tcase_create("all");
    tcase_add_checked_fixture(test, set_up, tear_down);
    tcase_add_test(test, reuses_only_the_slot_of_a_message_that_left);
    tcase_add_test(test, grows_and_sends_to_many_with_few_tests);
    tcase_add_test(test, leaves_the_bytes_of_an_abandoned_message_to_mpi);
    tcase_add_test(test, reports_a_failed_send_and_keeps_its_slot_free);
    suite_add_tcase(suite, test);
    return run_suite(suite);
}
