/* test_child.c - what a child gets from its plan, and which processes a kill spares. */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/process.h"
#include "base/process/captured_command.h"
#include "base/process/child.h"
#include "run_suite.h"

static struct child shell(struct child_plan plan, const char *script)
{
    struct child child;
    struct error error;
    char *const arguments[] = {(char *)"sh", (char *)"-c", (char *)script, NULL};
    plan.arguments = arguments;
    ck_assert_msg(child_launch(&child, &plan, &error) == ONWARD_OK, "%s", script);
    return child;
}

static const struct child_plan piped = {
    .input = CHILD_PIPE, .output = CHILD_PIPE, .error_output = CHILD_TO_OUTPUT};

/* Returns the next line, without its end. */
static const char *line_of(int fd)
{
    static char text[256];
    size_t size = 0;
    struct pollfd source = {fd, POLLIN, 0};
    while (size < sizeof text - 1 && poll(&source, 1, 10000) == 1 &&
           read(fd, text + size, 1) == 1 && text[size] != '\n')
        size++;
    text[size] = '\0';
    return text;
}

static int status_of(pid_t pid)
{
    int status;
    ck_assert_int_eq(waitpid(pid, &status, 0), pid);
    return status;
}

START_TEST(streams_directory_and_environment)
{
    char *const environment[] = {(char *)"WORD=given", NULL};
    struct child_plan plan = piped;
    plan.directory = "/proc";
    plan.environment = environment;
    struct child child = shell(plan, "read x; echo $x $WORD $PWD >&2; read x || exit 3");
    ck_assert_int_eq(child.error_output, -1);
    ck_assert(fcntl(child.input, F_GETFL) & fcntl(child.output, F_GETFL) & O_NONBLOCK);
    ck_assert(fcntl(child.input, F_GETFD) & fcntl(child.output, F_GETFD) & FD_CLOEXEC);
    ck_assert_int_eq(write(child.input, "sent\n", 5), 5);
    ck_assert_str_eq(line_of(child.output), "sent given /proc");
    child_close(&child);
    ck_assert_int_eq(WEXITSTATUS(status_of(child.pid)), 3);
}
END_TEST

START_TEST(swapped_standard_descriptors)
{
    int ends[2], saved = dup(STDOUT_FILENO);
    ck_assert_int_eq(pipe(ends), 0);
    dup2(ends[1], STDOUT_FILENO);
    const struct child_plan plan = {
        .input = CHILD_NULL, .output = CHILD_NULL, .error_output = STDOUT_FILENO};
    shell(plan, "echo dropped; echo kept >&2");
    dup2(saved, STDOUT_FILENO);
    ck_assert_str_eq(line_of(ends[0]), "kept");
}
END_TEST

START_TEST(groups_and_sessions)
{
    struct child_plan session = piped, same = piped;
    session.own_session = same.same_group = true;
    pid_t pid = shell(piped, "read x").pid;
    ck_assert(getpgid(pid) == pid && getsid(pid) == getsid(0));
    pid = shell(session, "read x").pid;
    ck_assert_int_eq(getsid(pid), pid);
    ck_assert_int_eq(getpgid(shell(same, "read x").pid), getpgid(0));
}
END_TEST

START_TEST(ignored_and_blocked_signals)
{
    struct child_plan plan = piped;
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGUSR1);
    sigprocmask(SIG_BLOCK, &set, NULL);
    signal(SIGUSR1, SIG_IGN);
    signal(SIGPIPE, SIG_IGN);
    const char *script = "kill -USR1 $$; kill -PIPE $$";
    ck_assert_int_eq(WTERMSIG(status_of(shell(plan, script).pid)), SIGUSR1);
    plan.keeps_ignored_signals = true;
    ck_assert_int_eq(WTERMSIG(status_of(shell(plan, script).pid)), SIGPIPE);
}
END_TEST

START_TEST(failed_starts)
{
    char *const missing[] = {(char *)"no-such-program", NULL}, *const there[] = {(char *)"sh",
                                                                                 NULL};
    struct child child;
    struct error error;
    struct child_plan plan = piped;
    plan.arguments = missing;
    ck_assert_int_eq(child_launch(&child, &plan, &error), ONWARD_ERR_NOT_FOUND);
    ck_assert_int_eq(error.errno_value, ENOENT);
    ck_assert(child.pid == 0 && child.input == -1 && child.output == -1);
    plan.arguments = there;
    plan.directory = "/no/such/place";
    ck_assert_int_eq(child_launch(&child, &plan, &error), ONWARD_ERR_NOT_FOUND);
    ck_assert_ptr_nonnull(strstr(error.text, "sh cannot be started in /no/such/place"));
    ck_assert_int_eq(waitpid(-1, NULL, WNOHANG), -1);
}
END_TEST

START_TEST(ends_with_its_parent)
{
    int ends[2];
    struct error error;
    pid_t pids[2];
    ck_assert_int_eq(child_adopt_orphans(&error), ONWARD_OK);
    ck_assert_int_eq(pipe(ends), 0);
    pid_t parent = fork();
    for (int i = 0; parent == 0 && i < 2; i++) {
        struct child_plan plan = piped;
        plan.outlives_parent = i == 1;
        pids[i] = shell(plan, "exec sleep 60").pid;
    }
    if (parent == 0)
        _exit(write(ends[1], pids, sizeof pids) != sizeof pids);
    ck_assert_int_eq(status_of(parent), 0);
    ck_assert_int_eq(read(ends[0], pids, sizeof pids), sizeof pids);
    ck_assert_int_eq(WTERMSIG(status_of(pids[0])), SIGKILL);
    ck_assert(child_reap());
    kill(pids[1], SIGTERM);
    ck_assert_int_eq(WTERMSIG(status_of(pids[1])), SIGTERM);
}
END_TEST

static bool is_listed(void *context, pid_t child)
{
    const pid_t *pids = context;
    return child == pids[0] || child == pids[1] || child == pids[2];
}

START_TEST(kill_spares_trees_and_statuses)
{
    const char *tree = "setsid sleep 60 & echo $!; wait";
    struct error error;
    siginfo_t info;
    ck_assert_int_eq(child_adopt_orphans(&error), ONWARD_OK);
    struct child spared = shell(piped, tree), doomed = shell(piped, tree);
    struct child ended = shell(piped, "exit 7");
    pid_t below_spared = (pid_t)strtol(line_of(spared.output), NULL, 10);
    pid_t below_doomed = (pid_t)strtol(line_of(doomed.output), NULL, 10);
    pid_t listed[] = {spared.pid, ended.pid, below_doomed}; /* The last is no direct child. */
    ck_assert_int_eq(waitid(P_PID, (id_t)ended.pid, &info, WEXITED | WNOWAIT), 0);
    ck_assert(child_kill_below(is_listed, listed, 10));
    ck_assert_int_eq(kill(doomed.pid, 0), -1);
    ck_assert(kill(spared.pid, 0) == 0 && kill(below_spared, 0) == 0);
    ck_assert(child_await(&ended, 0) && child_exit_code(ended.status) == 7);
    ck_assert(child_await(&doomed, 0) && child_exit_code(doomed.status) == 128 + SIGKILL);
    ck_assert(child_kill_below(NULL, NULL, 10));
    ck_assert(child_await(&spared, 0) && !child_reap());
    ck_assert(kill(below_spared, 0) == -1 && kill(below_doomed, 0) == -1);
}
END_TEST

START_TEST(captured_command_ends_only_its_own)
{
    static struct captured_result result;
    char *const command[] = {(char *)"sh", (char *)"-c", (char *)"setsid sleep 60 & echo $!", NULL};
    struct error error;
    ck_assert_int_eq(child_adopt_orphans(&error), ONWARD_OK);
    struct child running = shell(piped, "read x"), ended = shell(piped, "exit 7");
    ck_assert_str_eq(line_of(ended.output), "");
    ck_assert_int_eq(captured_run(command, 10, &result, &error), ONWARD_OK);
    ck_assert_int_eq(result.exit_status, 0);
    ck_assert_int_eq(kill((pid_t)strtol(result.output, NULL, 10), 0), -1);
    ck_assert(!child_await(&running, 0.01));
    ck_assert(child_await(&ended, 10));
    ck_assert_int_eq(WEXITSTATUS(ended.status), 7);
}
END_TEST

START_TEST(fork_connects_both)
{
    char letter = 0;
    struct child child;
    ck_assert_int_ge(child_fork(&child), 0);
    int socket = child.pid == 0 ? child_detach(child.input) : child.input;
    if (child.pid == 0) /* The child ends once the parent has closed its end. */
        _exit(write(socket, "x", 1) == 1 && read(socket, &letter, 1) == 0 ? 5 : 1);
    ck_assert(read(socket, &letter, 1) == 1 && letter == 'x');
    ck_assert(child_kill_below(NULL, NULL, 10) && getsid(child.pid) == child.pid);
    close(socket);
    ck_assert(child_await(&child, 10));
    ck_assert_int_eq(WEXITSTATUS(child.status), 5);
}
END_TEST

START_TEST(a_terminal_is_heard_to_its_end)
{
    char text[16];
    struct child_plan plan = piped;
    plan.output = CHILD_TERMINAL;
    struct child child = shell(plan, "test -t 1 && echo raw");
    ck_assert(child_finish(&child, 10));
    ck_assert_int_eq(poll(&(struct pollfd){child.output, POLLIN, 0}, 1, 10000), 1);
    ck_assert_uint_eq(child_read(&child.output, text, sizeof text), 4);
    ck_assert_mem_eq(text, "raw\n", 4);
    ck_assert(child_read(&child.output, text, sizeof text) == 0 && child.output == -1);
}
END_TEST

START_TEST(a_session_is_signalled_without_its_daemons)
{
    ck_assert_int_eq(child_adopt_orphans(NULL), ONWARD_OK);
    struct child_plan plan = piped;
    plan.own_session = true;
    struct child daemon = shell(plan, "read x");
    ck_assert(!child_signal_session(0));
    struct child command = shell(piped, "read x");
    ck_assert(child_signal_session(SIGTERM));
    ck_assert(child_await(&command, 10) && WTERMSIG(command.status) == SIGTERM);
    ck_assert(!child_finish(&daemon, 0.01));
    ck_assert(daemon.ended && WTERMSIG(daemon.status) == SIGKILL);
}
END_TEST

START_TEST(a_kill_shows_before_the_child_is_reaped)
{
    siginfo_t info;
    struct child killed = shell(piped, "read line"), ended = shell(piped, "exit 3");
    ck_assert_int_eq(process_killed_status(killed.pid), 0);
    kill(killed.pid, SIGKILL);
    ck_assert_int_eq(waitid(P_PID, (id_t)killed.pid, &info, WEXITED | WNOWAIT), 0);
    ck_assert_int_eq(waitid(P_PID, (id_t)ended.pid, &info, WEXITED | WNOWAIT), 0);
    ck_assert_int_eq(process_killed_status(killed.pid), SIGKILL);
    ck_assert_int_eq(process_killed_status(ended.pid), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("child");
    TCase *tests = tcase_create("plans");
    tcase_set_timeout(tests, 30);
    tcase_add_test(tests, streams_directory_and_environment);
    tcase_add_test(tests, swapped_standard_descriptors);
    tcase_add_test(tests, ignored_and_blocked_signals);
    if (getenv("QEMU_LD_PREFIX")) { /* tests/systems/aarch64 */
        puts("two tests are left out: qemu-user runs vfork as fork, so the parent does not wait");
    } else {
        tcase_add_test(tests, groups_and_sessions);
        tcase_add_test(tests, failed_starts);
    }
    tcase_add_test(tests, ends_with_its_parent);
    tcase_add_test(tests, kill_spares_trees_and_statuses);
    tcase_add_test(tests, captured_command_ends_only_its_own);
    tcase_add_test(tests, fork_connects_both);
    tcase_add_test(tests, a_terminal_is_heard_to_its_end);
    tcase_add_test(tests, a_session_is_signalled_without_its_daemons);
    tcase_add_test(tests, a_kill_shows_before_the_child_is_reaped);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
