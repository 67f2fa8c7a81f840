/* test_channel.c - messages between launcher and keeper survive any bytes, pieces and noise. */
#include <check.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "host/keeper/channel.h"
#include "run_suite.h"

static struct channel channel; /* It talks to itself. */
static int ends[2];

static void set_up(void)
{
    ck_assert_int_eq(pipe2(ends, O_NONBLOCK), 0);
    channel_open(&channel, ends[0], ends[1]);
}

static void tear_down(void)
{
    channel_close(&channel);
}

static void put(const char *text)
{
    ck_assert_int_eq(write(ends[1], text, strlen(text)), (ssize_t)strlen(text));
    channel_receive(&channel);
}

START_TEST(carries_every_byte_in_more_than_a_pipe_holds)
{
    static char bytes[1 << 20];
    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (char)(i * 7);
    channel_send(&channel, json_pack("{s:o}", "output", channel_encode(bytes, sizeof bytes)));
    ck_assert_uint_gt(channel_flush(&channel), 0);
    json_t *message = NULL;
    for (int i = 0; i < 1000 && !message; i++) {
        channel_flush(&channel);
        channel_receive(&channel);
        message = channel_take(&channel, NULL, 0);
    }
    size_t size = 0;
    char *decoded = channel_decode(json_object_get(message, "output"), &size);
    ck_assert_uint_eq(size, sizeof bytes);
    ck_assert_mem_eq(decoded, bytes, sizeof bytes);
    free(decoded);
    json_decref(message);
}
END_TEST

START_TEST(skips_a_login_shell_and_keeps_its_last_line)
{
    char stray[32] = "";
    put("Welcome to {n1}\nquota exceeded\n\nno newline{\"answer\"");
    ck_assert_ptr_null(channel_take(&channel, stray, sizeof stray));
    ck_assert_str_eq(stray, "quota exceeded");
    put(":7}\r\nlast words");
    json_t *message = channel_take(&channel, stray, sizeof stray);
    ck_assert_int_eq(json_integer_value(json_object_get(message, "answer")), 7);
    json_decref(message);
    ck_assert(!channel.is_closed);
    close(ends[1]);
    channel_receive(&channel);
    ck_assert(channel.is_closed);
    ck_assert_ptr_null(channel_take(&channel, stray, sizeof stray));
    ck_assert_str_eq(stray, "last words");
}
END_TEST

START_TEST(outlives_a_peer_that_no_longer_reads)
{
    int unread[2];
    ck_assert_int_eq(pipe2(unread, O_NONBLOCK), 0);
    ck_assert_int_ge(dup2(unread[1], ends[1]), 0);
    close(unread[0]);
    close(unread[1]);
    channel_send(&channel, json_object());
    ck_assert_uint_eq(channel_flush(&channel), 0);
    ck_assert(!channel.is_closed);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("channel");
    TCase *tests = tcase_create("channel");
    tcase_add_checked_fixture(tests, set_up, tear_down);
    tcase_set_timeout(tests, 60);
    tcase_add_test(tests, carries_every_byte_in_more_than_a_pipe_holds);
    tcase_add_test(tests, skips_a_login_shell_and_keeps_its_last_line);
    tcase_add_test(tests, outlives_a_peer_that_no_longer_reads);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
