/* test_read_queue.c - announced ranges come back with the bytes of the file. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "run_suite.h"
#include "store/io/read_queue.h"

enum { FILE_BYTES = 1000003, MOST_BYTES = 5000, RANGES = 3000, SKIPPED = 77 };

static unsigned char bytes[FILE_BYTES], found[3 * MOST_BYTES];
static int descriptor;

static uint64_t offset_of(uint64_t number)
{
    return number * 7919 % (FILE_BYTES - MOST_BYTES);
}

/* The reader takes every range, drops a few, or drops more than the queue has slots. */
START_TEST(ranges_come_in_order)
{
    static const uint64_t strides[] = {1, 3, 700};
    struct read_queue *queue = read_queue_open(descriptor, MOST_BYTES);
    for (uint64_t i = 0; i < RANGES; i++)
        read_queue_add(queue, offset_of(i), MOST_BYTES - i);
    for (uint64_t i = 0; i < RANGES; i += strides[_i]) {
        ck_assert(read_queue_take(queue, offset_of(i), MOST_BYTES - i, found));
        ck_assert_mem_eq(found, bytes + offset_of(i), MOST_BYTES - i);
        ck_assert(!read_queue_take(queue, offset_of(i), 1, found));
    }
    read_queue_close(queue);
}
END_TEST

START_TEST(bytes_that_were_not_read_are_refused)
{
    struct read_queue *queue = read_queue_open(descriptor, MOST_BYTES);
    read_queue_add(queue, 1, MOST_BYTES + 1);
    read_queue_add(queue, 2, 10);
    read_queue_add(queue, FILE_BYTES - 9, 10);
    read_queue_add(queue, FILE_BYTES - 5, 10);
    ck_assert(!read_queue_take(queue, 1, 1, found));
    ck_assert(!read_queue_take(queue, 2, sizeof found, found));
    ck_assert(!read_queue_take(queue, FILE_BYTES - 9, 10, found));
    ck_assert(read_queue_take(queue, FILE_BYTES - 5, 5, found));
    ck_assert_mem_eq(found, bytes + FILE_BYTES - 5, 5);
    read_queue_close(queue);
}
END_TEST

int main(void)
{
    char path[] = "read-queue-XXXXXX";
    for (size_t i = 0; i < FILE_BYTES; i++)
        bytes[i] = (unsigned char)(i * 2654435761U >> 13);
    descriptor = mkstemp(path);
    if (unlink(path) != 0 || write(descriptor, bytes, FILE_BYTES) != FILE_BYTES)
        return 1;
    struct read_queue *queue = read_queue_open(descriptor, MOST_BYTES);
    if (!queue) {
        puts("this file system has no asynchronous reads with O_DIRECT");
        return SKIPPED;
    }
    read_queue_close(queue);
    Suite *suite = suite_create("read queue");
    TCase *cases = tcase_create("ranges");
    tcase_set_timeout(cases, 120);
    tcase_add_loop_test(cases, ranges_come_in_order, 0, 3);
    tcase_add_test(cases, bytes_that_were_not_read_are_refused);
    suite_add_tcase(suite, cases);
    return run_suite(suite);
}
