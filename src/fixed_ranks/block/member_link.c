/* member_link.c - see member_link.h. python/onward/_script/job_step.py does the same for a script.
 */
#include "fixed_ranks/block/member_link.h"

#include <errno.h>
#include <jansson.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define XXH_INLINE_ALL
#include <limits.h>
#include <xxhash.h>

#include "base/clock.h"
#include "base/keeper_call.h"
#include "base/rank_mark.h"
#include "preload/files/files.h"

/* The launcher bounds the roll call, and ends the step if a member does not come. */
static const double member_s = 3600, kill_s = 60, look_s = 2;

void member_link_await_end(void)
{
    for (double end_s = clock_now_s() + kill_s; clock_now_s() < end_s;)
        sleep(1);
    kill(getpid(), SIGKILL);
    _exit(1);
}

static bool await_socket(const struct member_link *link, short event, double end_s)
{
    for (;;) {
        double left_s = end_s - clock_now_s();
        if (poll(&(struct pollfd){link->socket, event, 0}, 1, left_s > 0 ? 1000 : 0) > 0)
            return true;
        if (left_s <= 0)
            return false;
    }
}

static bool receive(struct member_link *link, double end_s)
{
    while (await_socket(link, POLLIN, end_s)) {
        wire_close_fds(&link->message);
        enum wire_result result = wire_receive(link->socket, &link->message);
        if (result == WIRE_CLOSED)
            member_link_await_end();
        if (result == WIRE_RECEIVED)
            return true;
    }
    return false;
}

/* The answer comes when the slowest rank has ended the step. --hang bounds that time, and a member
 * that goes away ends the wait. */
static enum script_message await_answer(struct member_link *link, int64_t step)
{
    while (!receive(link, clock_now_s() + member_s) || link->message.head.a != step)
        continue;
    return link->message.head.kind;
}

void member_link_send(struct member_link *link, struct wire_head head, const void *bytes,
                      size_t size)
{
    if (!await_socket(link, POLLOUT, clock_now_s() + member_s) ||
        !wire_send(link->socket, head, bytes, size, NULL, 0))
        member_link_await_end();
}

void member_link_say(struct member_link *link, struct wire_head head, const char *text)
{
    member_link_send(link, head, text, strnlen(text, SCRIPT_TEXT_BYTES));
}

/* ---- the start ---- */

static json_t *read_plan(struct member_link *link, struct error *error)
{
    char path[PATH_MAX];
    const char *folder = getenv(JOB_STEP_VARIABLE);
    snprintf(path, sizeof path, "%s/plan.json", folder);
    json_t *plan = json_load_file(path, 0, NULL);
    link->start = json_integer_value(json_object_get(plan, "number"));
    snprintf(link->run_directory, sizeof link->run_directory, "%s", folder);
    for (int level = 0; level < 2 && strrchr(link->run_directory, '/'); level++)
        *strrchr(link->run_directory, '/') = '\0';
    if (link->start > 0)
        return plan;
    json_decref(plan);
    error_set(error, ONWARD_ERR_IO, "%.400s: expected the plan of this job step", path);
    return NULL;
}

/* Returns NULL without memory. The rank's name is the same in each start. */
static char *write_report(const struct member_link *link, int rank, int ranks)
{
    char name[32], program[128], file[PATH_MAX] = "";
    const char *own = program_invocation_short_name;
    snprintf(name, sizeof name, "%016llx",
             (unsigned long long)XXH64(own, strlen(own), (XXH64_hash_t)rank));
    snprintf(program, sizeof program, "%s", own);
    for (char *each = program; *each; each++) /* JSON takes no bytes that are not UTF-8. */
        *each = *each >= ' ' && *each <= '~' ? *each : '?';
    json_t *report = json_pack("{s:s, s:I, s:i, s:i, s:s, s:s}", "kind", "rank", "job_step",
                               (json_int_t)link->start, "rank", rank, "ranks", ranks, "name", name,
                               "program", program);
    if (report && readlink("/proc/self/exe", file, sizeof file - 1) > 0)
        json_object_set_new(report, "file", json_string(file));
    char *text = json_dumps(report, JSON_COMPACT);
    json_decref(report);
    return text;
}

/* All hosts have the same plan, and only this host's keeper can be reached. Returns the launcher's
 * answer, or NULL. */
static json_t *call_launcher(struct member_link *link, const json_t *plan, const char *report)
{
    const json_t *keepers = json_object_get(plan, "keepers");
    int call = -1;
    for (size_t i = 0; report && call < 0 && json_is_string(json_array_get(keepers, i)); i++) {
        snprintf(link->keeper, sizeof link->keeper, "%s",
                 json_string_value(json_array_get(keepers, i)));
        if ((call = keeper_call_at(link->keeper, report)) >= 0)
            onward_files_use_keeper(link->keeper);
    }
    bool is_reached = call >= 0;
    char *text = keeper_call_await(&call, member_s);
    json_t *answer = text ? json_loads(text, 0, NULL) : NULL;
    keeper_call_end(&call);
    free(text);
    if (is_reached && !answer)
        member_link_await_end();
    return answer;
}

static int share_counter(struct member_link *link, struct error *error)
{
    int fd = memfd_create("step counter", MFD_CLOEXEC);
    if (fd < 0 || ftruncate(fd, sizeof *link->counter) != 0 ||
        !(link->counter = step_counter_map(fd)))
        error_set_errno(error, ONWARD_ERR_MEMORY, errno, "the counter of steps");
    else if (!wire_send(link->socket, (struct wire_head){.kind = SCRIPT_COUNTER}, NULL, 0, &fd, 1))
        member_link_await_end();
    wire_close(&fd);
    return link->counter ? ONWARD_OK : error->code;
}

static void mark_training(bool is_training)
{
    char mark[PATH_MAX];
    const char *folder = getenv(JOB_STEP_VARIABLE);
    if (folder && rank_mark_path(mark, folder, getpid()) &&
        (is_training ? symlink(".", mark) : unlink(mark)) != 0)
        return; /* The step's shell is then not held after a failure. */
}

/* The rank sleeps at its keeper until the members listen, and looks in case that news is lost. */
static int connect_member(struct member_link *link, const char *members, int rank,
                          struct error *error)
{
    char address[WIRE_ADDRESS_BYTES];
    double end_s = clock_now_s() + member_s;
    snprintf(address, sizeof address, "%.40s/%d", members, rank);
    int call = keeper_call_expect(link->keeper, members);
    while ((link->socket = wire_connect(address)) < 0 && clock_now_s() < end_s)
        if (call >= 0)
            free(keeper_call_await(&call, look_s));
        else
            sleep_s(look_s);
    keeper_call_end(&call);
    if (link->socket < 0 || !receive(link, end_s))
        member_link_await_end();
    if (link->message.head.kind == SCRIPT_WELCOME && link->message.head.code == SCRIPT_VERSION)
        return share_counter(link, error);
    wire_close(&link->socket);
    return error_set(error, ONWARD_ERR_INPUT,
                     "the program's libonward-block is of another release than the launcher");
}

int member_link_open(struct member_link *link, int rank, int ranks, struct error *error)
{
    *link = (struct member_link){.socket = -1};
    memset(link->message.fds, -1, sizeof link->message.fds);
    json_t *plan = read_plan(link, error);
    if (!plan)
        return error->code;
    char *report = write_report(link, rank, ranks);
    json_t *answer = call_launcher(link, plan, report);
    const char *members = json_string_value(json_object_get(answer, "value"));
    int code = members  ? connect_member(link, members, rank, error)
               : answer ? ONWARD_OK
                        : error_set(error, ONWARD_ERR_LOST,
                                    "onward cannot be reached on this host: expected a container "
                                    "that shares the host's network");
    if (link->socket >= 0)
        mark_training(true);
    json_decref(answer);
    json_decref(plan);
    free(report);
    return code;
}

void member_link_await_state(struct member_link *link, int64_t step)
{
    while (await_answer(link, step) != SCRIPT_STATE)
        continue;
}

/* ---- the steps ---- */

bool member_link_may_pass(const struct member_link *link, int64_t step)
{
    return step < atomic_load_explicit(&link->counter->limit, memory_order_relaxed);
}

void member_link_pass_step(struct member_link *link, int64_t step)
{
    atomic_store_explicit(&link->counter->passed, step, memory_order_relaxed);
}

bool member_link_ask(struct member_link *link, int64_t step)
{
    member_link_send(link, (struct wire_head){.kind = SCRIPT_STEP, .code = 1, .a = step}, NULL, 0);
    return await_answer(link, step) == SCRIPT_SAVE;
}

bool member_link_hold(struct member_link *link, int64_t step)
{
    return await_answer(link, step) == SCRIPT_WITNESS;
}

void member_link_close(struct member_link *link)
{
    member_link_send(link, (struct wire_head){.kind = SCRIPT_ENDS}, NULL, 0);
    mark_training(false);
    wire_close(&link->socket);
}
