/* test_listen.c - which heartbeats the launcher's socket takes. */
#include <arpa/inet.h>
#include <check.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/beat_sender.h"
#include "launch/detect/listen.h"
#include "run_suite.h"

static void send_beat(int fd, const struct sockaddr_in *to, uint64_t token)
{
    unsigned char bytes[BEAT_BYTES];
    struct beat beat = {.incarnation = 2,
                        .epoch = 1,
                        .member = 1,
                        .pid = 100,
                        .rank = -1,
                        .token = token,
                        .host = "a"};
    beat_encode(&beat, bytes);
    ck_assert_int_eq(sendto(fd, bytes, sizeof bytes, 0, (const struct sockaddr *)to, sizeof *to),
                     (ssize_t)sizeof bytes);
}

/* On the loopback a datagram is there when sendto returns. */
START_TEST(hears_its_own_token_alone)
{
    struct listener listener;
    struct beat_target target;
    struct beat beat;
    struct error error;
    int budget = 8;
    ck_assert_int_eq(listen_open(&listener, "localhost", &error), ONWARD_OK);
    ck_assert(beat_target_parse(getenv("ONWARD_BEAT"), &target));
    ck_assert(target.token == listener.token);
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(target.port)};
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    ck_assert_int_ge(fd, 0);
    send_beat(fd, &to, target.token + 1);
    ck_assert_int_eq(sendto(fd, "beat", 4, 0, (struct sockaddr *)&to, sizeof to), 4);
    ck_assert(!listen_take(&listener, &budget, &beat));
    ck_assert_int_eq(budget, 6);
    send_beat(fd, &to, target.token);
    ck_assert(listen_take(&listener, &budget, &beat));
    ck_assert_int_eq(beat.pid, 100);
    close(fd);
    listen_close(&listener);
}
END_TEST

/* Where all members are on this host, nobody else can reach the socket. */
START_TEST(listens_on_the_loopback_alone)
{
    struct listener listener;
    struct beat_target target;
    struct error error;
    struct sockaddr_in bound;
    socklen_t size = sizeof bound;
    ck_assert_int_eq(listen_open(&listener, NULL, &error), ONWARD_OK);
    ck_assert(beat_target_parse(getenv("ONWARD_BEAT"), &target));
    ck_assert_int_eq(target.address_count, 1);
    ck_assert_str_eq(target.addresses[0], "127.0.0.1");
    ck_assert_int_eq(getsockname(listener.fd, (struct sockaddr *)&bound, &size), 0);
    ck_assert_uint_eq(ntohl(bound.sin_addr.s_addr), INADDR_LOOPBACK);
    listen_close(&listener);
}
END_TEST

/* Nor the sockets of the members. */
START_TEST(sends_from_the_loopback_alone)
{
    struct beat_sender sender;
    struct error error;
    struct sockaddr_in bound;
    socklen_t size = sizeof bound;
    ck_assert_int_eq(beat_sender_open(&sender, "127.0.0.1:9:0000000000000001", &error), ONWARD_OK);
    ck_assert_int_eq(getsockname(sender.fd, (struct sockaddr *)&bound, &size), 0);
    ck_assert_uint_eq(ntohl(bound.sin_addr.s_addr), INADDR_LOOPBACK);
    ck_assert_int_eq(sender.fd6, -1);
    beat_sender_close(&sender);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("listen");
    TCase *test = tcase_create("all");
    tcase_add_test(test, hears_its_own_token_alone);
    tcase_add_test(test, listens_on_the_loopback_alone);
    tcase_add_test(test, sends_from_the_loopback_alone);
    suite_add_tcase(suite, test);
    return run_suite(suite);
}
