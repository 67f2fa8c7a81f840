/* test_watchdog.c - a restore may exceed its limit while any member moves data, and not otherwise.
 */
#include "store_fixture.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>

#include "base/clock.h"
#include "run_suite.h"
#include "runtime/member/watchdog.h"

static const double limit_s = 2;

/* Starts a member whose restore lasts twice the limit. */
static pid_t start_member(const char *task, bool moves_data)
{
    static const _Atomic int64_t never_ns;
    static char piece[1 << 20];
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", scratch, task);
    pid_t pid = fork();
    if (pid != 0)
        return pid;
    int fd = open("/dev/zero", O_RDONLY);
    struct watchdog_busy busy = {.until_ns = &never_ns, .path = path, .limit_s = limit_s};
    watchdog_arm(watchdog_create(&busy), limit_s, WATCHDOG_KILL_UNLESS_MOVING);
    for (int i = 0; i < 100; i++, sleep_s(limit_s / 50))
        if (moves_data && read(fd, piece, sizeof piece) < 0)
            _exit(1);
    _exit(0);
}

static int status_of(pid_t pid)
{
    int status;
    ck_assert_int_gt(pid, 0);
    ck_assert_int_eq(waitpid(pid, &status, 0), pid);
    return status;
}

START_TEST(only_a_restore_that_stands_still_is_ended)
{
    pid_t mover = start_member("slow", true), waiter = start_member("slow", false);
    ck_assert_int_eq(status_of(start_member("stuck", false)), SIGKILL);
    ck_assert_int_eq(status_of(mover), 0);
    ck_assert_int_eq(status_of(waiter), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("watchdog");
    TCase *tests = tcase_create("watchdog");
    tcase_set_timeout(tests, 60);
    tcase_add_checked_fixture(tests, make_scratch_in_memory, remove_scratch);
    tcase_add_test(tests, only_a_restore_that_stands_still_is_ended);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
