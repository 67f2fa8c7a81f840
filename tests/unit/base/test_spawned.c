/* test_spawned.c - a spawned process gets the spawner's environment, but for what MPI set for that
 * one alone; and the library, which reads it from a file, only its own settings. */
#include <check.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/keeper_call.h"
#include "base/spawned.h"
#include "run_suite.h"

START_TEST(hands_down)
{
    char path[] = "/tmp/onward-spawned.XXXXXX";
    close(mkstemp(path));
    setenv("ONWARD_TASK", "two\nlines \xff", 1);
    setenv("OTHER", "spawner", 1);
    setenv("PMIX_RANK", "7", 1);
    char *environment = spawned_encode_environment(0, "the/key");
    ck_assert_ptr_nonnull(strstr(environment, "4f544845523d737061776e657200")); /* OTHER= */
    ck_assert_ptr_null(strstr(environment, "504d49585f52414e4b3d"));            /* PMIX_RANK= */
    ck_assert_int_eq(spawned_write(path, environment, NULL), ONWARD_OK);
    free(environment);
    setenv(SPAWNED_VARIABLE, path, 1);
    setenv("ONWARD_TASK", "own", 1);
    setenv("OTHER", "own", 1);
    spawned_read_settings();
    ck_assert_str_eq(getenv("ONWARD_TASK"), "two\nlines \xff");
    ck_assert_str_eq(getenv("OTHER"), "own");
    ck_assert_str_eq(getenv(SPAWNED_END_VARIABLE), "the/key");
    unlink(path);
}
END_TEST

/* A child stands in for the keeper, and answers one call with `value`. */
static pid_t answer_once(const char *value)
{
    struct sockaddr_un name = {.sun_family = AF_UNIX};
    size_t length = (size_t)sprintf(name.sun_path + 1, "onward-test-spawned.%d", (int)getpid());
    int listener = socket(AF_UNIX, SOCK_SEQPACKET, 0);
    ck_assert_int_eq(bind(listener, (struct sockaddr *)&name,
                          (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + length)),
                     0);
    ck_assert_int_eq(listen(listener, 1), 0);
    setenv(CHANNEL_VARIABLE, name.sun_path + 1, 1);
    pid_t keeper = fork();
    if (keeper == 0) {
        static char text[KEEPER_CALL_BYTES];
        int call = accept(listener, NULL, NULL);
        bool is_asked = recv(call, text, sizeof text - 1, 0) > 0 && strstr(text, "\"the/spawn\"");
        int size = snprintf(text, sizeof text, "{\"value\":\"%s\"}", value);
        _exit(!is_asked || send(call, text, (size_t)size, 0) != size);
    }
    close(listener);
    return keeper;
}

START_TEST(fetches_every_variable_from_the_keeper)
{
    clearenv();
    setenv("OTHER", "two\nlines \xff", 1);
    setenv("PMIX_RANK", "7", 1);
    char *environment = spawned_encode_environment(0, "the/key");
    pid_t keeper = answer_once(environment);
    free(environment);
    setenv(SPAWNED_VARIABLE, "the/spawn", 1);
    setenv("OTHER", "own", 1);
    setenv("PMIX_RANK", "0", 1);
    ck_assert(spawned_fetch_environment());
    ck_assert_str_eq(getenv("OTHER"), "two\nlines \xff");
    ck_assert_str_eq(getenv("PMIX_RANK"), "0");
    ck_assert_str_eq(getenv(SPAWNED_END_VARIABLE), "the/key");
    int status;
    ck_assert_int_eq(waitpid(keeper, &status, 0), keeper);
    ck_assert_int_eq(status, 0);
    ck_assert(!spawned_fetch_environment());
}
END_TEST

/* This process stands in for the daemon, since /proc shows the environment that it began with. */
START_TEST(leaves_out_what_the_daemon_has)
{
    ck_assert_ptr_nonnull(getenv("PATH"));
    setenv("WRAP", "1", 1);
    char *environment = spawned_encode_environment(getpid(), "the/key");
    ck_assert_ptr_nonnull(strstr(environment, "575241503d3100")); /* WRAP=1 */
    ck_assert_ptr_null(strstr(environment, "00504154483d"));      /* PATH= */
    free(environment);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("spawned");
    TCase *tests = tcase_create("environment");
    tcase_add_test(tests, hands_down);
    tcase_add_test(tests, leaves_out_what_the_daemon_has);
    tcase_add_test(tests, fetches_every_variable_from_the_keeper);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
