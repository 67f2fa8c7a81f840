/* keepers.c - see keepers.h. */
#include "launch/hosts/keepers.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/descriptors.h"
#include "base/job_step.h"
#include "base/shield.h"
#include "host/keeper/daemon_agent.h"

enum { FDS_PER_LINK = 3, FDS_PER_HOST = 5, RETRY_MS = 10, MOST_REPEATS = 3 };

static const double kill_limit_s = 5, exit_limit_s = 1;

/* ---- mpirun's agents ----
 * Passes the requests of mpirun's agents to the keepers, and the answers back
 * (host/keeper/daemon_agent.h). */

enum { MAX_CALLERS = 2 * HOSTS_MAX, NO_HOST = HOSTS_MAX };

/* mpirun splits its agent at blanks and colons. A descriptor gives any file a name without them. */
static int name_agent(struct keepers *keepers, struct error *error)
{
    char *agent = keepers->daemon_agent;
    const char *path = keepers->places->keeper;
    int fd = strpbrk(path, " :") ? open(path, O_PATH | O_CLOEXEC) : 0;
    if (fd < 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    if (fd > 0)
        snprintf(agent, sizeof keepers->daemon_agent, "/proc/%ld/fd/%d " DAEMON_AGENT_OPTION,
                 (long)getpid(), fd);
    else
        snprintf(agent, sizeof keepers->daemon_agent, "%s " DAEMON_AGENT_OPTION, path);
    return ONWARD_OK;
}

/* The kernel chooses an abstract name for a socket that is bound without one. */
int keepers_serve_daemons(struct keepers *keepers, struct error *error)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    socklen_t length = sizeof address - 1;
    keepers->callers = calloc(MAX_CALLERS, sizeof *keepers->callers);
    keepers->socket = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (!keepers->callers || keepers->socket < 0 ||
        bind(keepers->socket, (struct sockaddr *)&address, sizeof address.sun_family) != 0 ||
        listen(keepers->socket, HOSTS_MAX) != 0 ||
        getsockname(keepers->socket, (struct sockaddr *)&address, &length) != 0 ||
        setenv(DAEMON_AGENT_VARIABLE, address.sun_path + 1, 1) != 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "no socket for the agents of mpirun");
    return name_agent(keepers, error);
}

static void hang_up(struct keepers *keepers, uint32_t index)
{
    close(keepers->callers[index].fd);
    keepers->callers[index] = keepers->callers[--keepers->caller_count];
}

/* Any user can call an abstract address, and a request runs a command as this user. */
static bool is_of_this_user(int fd)
{
    struct ucred peer;
    socklen_t length = sizeof peer;
    return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &length) == 0 && peer.uid == geteuid();
}

/* Passes a report of preload/guard/lost_daemons.h on. */
static void take_lost_daemon(struct keepers *keepers, const char *report)
{
    char *address;
    int64_t start = strtoll(report, &address, 10);
    const struct place *place = places_find_address(keepers->places, address + (*address == ' '));
    if (place && keepers->listener.lost_daemon)
        keepers->listener.lost_daemon(keepers->listener.context,
                                      (uint32_t)(place - keepers->places->list), start);
}

/* Returns false if the caller is to be hung up on. */
static bool forward(struct keepers *keepers, struct daemon_caller *caller)
{
    static char request[DAEMON_AGENT_REQUEST_BYTES + 1];
    ssize_t got = recv(caller->fd, request, sizeof request - 1, MSG_DONTWAIT);
    if (got <= 0)
        return got < 0 && errno == EAGAIN;
    request[got] = '\0';
    if (!*request) {
        take_lost_daemon(keepers, request + 1);
        return false;
    }
    size_t name_bytes = strlen(request) + 1;
    const struct place *place = places_find(keepers->places, request);
    uint32_t host = place ? (uint32_t)(place - keepers->places->list) : 0;
    if (!place || !keepers->links[host] || name_bytes > (size_t)got)
        return false;
    caller->host = host;
    caller->is_of_step = strstr(request + name_bytes, "'" JOB_STEP_VARIABLE "=") != NULL;
    caller->number = ++keepers->calls;
    link_send(keepers->links[host],
              json_pack("{s:s, s:b, s:I, s:o, s:o}", "order", "daemon", "shield",
                        getenv(SHIELD_VARIABLE) != NULL, "caller", caller->number, "environment",
                        channel_list_variables(), "command",
                        channel_encode(request + name_bytes, (size_t)got - name_bytes)));
    return true;
}

/* Accepts new callers, and forwards the requests that have arrived. */
static void daemon_calls_take(struct keepers *keepers)
{
    for (int fd; (fd = accept4(keepers->socket, NULL, NULL, SOCK_CLOEXEC)) >= 0;) {
        if (keepers->caller_count < MAX_CALLERS && is_of_this_user(fd))
            keepers->callers[keepers->caller_count++] =
                (struct daemon_caller){fd, NO_HOST, 0, false};
        else
            close(fd);
    }
    for (uint32_t i = keepers->caller_count; i-- > 0;)
        if (keepers->callers[i].host == NO_HOST && !forward(keepers, &keepers->callers[i]))
            hang_up(keepers, i);
}

/* Passes a keeper's report of a daemon's exit status to the caller that waits for it. */
static void daemon_calls_answer(struct keepers *keepers, uint32_t host, const json_t *message)
{
    json_int_t number = json_integer_value(json_object_get(message, "daemon"));
    unsigned char status = (unsigned char)json_integer_value(json_object_get(message, "status"));
    for (uint32_t i = keepers->caller_count; i-- > 0;) {
        if (keepers->callers[i].host != host || keepers->callers[i].number != number)
            continue;
        send(keepers->callers[i].fd, &status, 1, MSG_DONTWAIT | MSG_NOSIGNAL);
        hang_up(keepers, i);
    }
}

static bool serves_running_step(const struct daemon_caller *caller)
{
    return caller->is_of_step && recv(caller->fd, &(char){0}, 1, MSG_DONTWAIT | MSG_PEEK) != 0;
}

/* Hangs up on the callers for one host, whose mpirun is gone or must learn of the loss. */
static void daemon_calls_forget(struct keepers *keepers, uint32_t host, bool keeps_newest,
                                bool keeps_step)
{
    json_int_t newest = 0;
    for (uint32_t i = 0; keeps_newest && i < keepers->caller_count; i++)
        if (keepers->callers[i].host == host && keepers->callers[i].number > newest)
            newest = keepers->callers[i].number;
    for (uint32_t i = keepers->caller_count; i-- > 0;)
        if (keepers->callers[i].host == host && keepers->callers[i].number != newest &&
            !(keeps_step && serves_running_step(&keepers->callers[i])))
            hang_up(keepers, i);
}

void keepers_detach_agents(struct keepers *keepers)
{
    for (uint32_t i = keepers->caller_count; i-- > 0;) {
        if (keepers->callers[i].host == NO_HOST)
            continue;
        send(keepers->callers[i].fd, "\0", 2, MSG_DONTWAIT | MSG_NOSIGNAL);
        hang_up(keepers, i);
    }
}

/* ---- the keepers ---- */

int keepers_open(struct keepers *keepers, struct places *places,
                 const struct keepers_listener *listener, double detect_s, struct error *error)
{
    *keepers = (struct keepers){.places = places,
                                .listener = *listener,
                                .detect_s = detect_s,
                                .links = calloc(HOSTS_MAX, sizeof *keepers->links),
                                .socket = -1};
    return keepers->links ? ONWARD_OK : error_set(error, ONWARD_ERR_MEMORY, "hosts: out of memory");
}

void keepers_drop(struct keepers *keepers, uint32_t host, bool has_parted)
{
    daemon_calls_forget(keepers, host, false, false);
    if (!has_parted || !keepers->links[host]) {
        link_destroy(keepers->links[host], true);
        keepers->links[host] = NULL;
        return;
    }
    /* The link stays until its agent has exited, so that the launcher's end can wait for that. */
    child_close(&keepers->links[host]->agent);
    keepers->links[host]->has_failed = true;
}

/* The local keeper is its own agent. An srun that stayed would end its job step with this job. */
void keepers_leave(struct keepers *keepers)
{
    static const double passing_s = 0.2; /* in which an agent passes the end of its input on */
    for (uint32_t i = 0; i < keepers->places->count; i++) {
        struct link *link = keepers->links[i];
        if (link && link->agent.input >= 0 && close(link->agent.input) == 0)
            link->agent.input = -1;
    }
    sleep_s(passing_s);
    for (uint32_t i = 0; i < keepers->places->count; i++) {
        link_destroy(keepers->links[i],
                     !keepers->places->list[i].is_local || keepers->places->reaches_own_host);
        keepers->links[i] = NULL;
    }
}

void keepers_close(struct keepers *keepers)
{
    if (!keepers->links)
        return;
    for (uint32_t i = 0; i < keepers->places->count; i++)
        keepers_drop(keepers, i, true);
    double deadline_s = clock_now_s() + exit_limit_s;
    for (uint32_t i = 0; i < keepers->places->count; i++) {
        struct link *link = keepers->links[i];
        double left_s = deadline_s - clock_now_s();
        if (link && link->agent.pid > 0 && !link->agent.ended)
            child_await(&link->agent, left_s > 0 ? left_s : 0);
        link_destroy(link, true);
    }
    while (keepers->caller_count > 0)
        close(keepers->callers[--keepers->caller_count].fd);
    if (keepers->socket >= 0)
        close(keepers->socket);
    free(keepers->callers);
    free(keepers->polled);
    free(keepers->links);
    keepers->links = NULL;
}

static void fail(struct keepers *keepers, uint32_t host)
{
    if (keepers->links[host])
        keepers->links[host]->has_failed = true;
    keepers->listener.failed(keepers->listener.context, host);
}

static void start(struct keepers *keepers, uint32_t host)
{
    descriptors_allow((rlim_t)keepers->places->count * FDS_PER_HOST);
    if (!link_start(keepers->links[host], keepers->places, &keepers->places->list[host],
                    keepers->detect_s))
        fail(keepers, host);
}

/* Sends an order that has an answer, to a keeper that is started first if need be. */
static void ask(struct keepers *keepers, uint32_t host, json_t *order, int64_t incarnation,
                bool checks_job)
{
    if (keepers->links[host] && keepers->links[host]->has_failed)
        keepers_drop(keepers, host, false);
    bool is_new = !keepers->links[host];
    if (is_new)
        keepers->links[host] = link_create(incarnation, checks_job);
    struct link *link = keepers->links[host];
    if (!link || !order) {
        places_refuse(&keepers->places->list[host], "it ", "cannot be reached: out of memory");
        json_decref(order);
        fail(keepers, host);
        return;
    }
    const struct place *place = &keepers->places->list[host];
    link->may_detach |= is_new && place->job[0] && !place->is_local && keepers->places->lease[0];
    link->is_parting = json_object_get(order, "copies") != NULL;
    json_object_set_new(order, "serial", json_integer(++link->serial));
    if (is_new && keepers->places->environment && !place->is_local)
        json_object_set(order, "variables", keepers->places->environment);
    bool is_repeatable = is_new || link->is_parting || link->may_detach;
    json_decref(link->repeatable);
    link->repeatable = is_repeatable ? json_incref(order) : NULL;
    link_send(link, order);
    if (is_new)
        start(keepers, host);
}

void keepers_sweep(struct keepers *keepers, uint32_t host, struct keepers_sweep sweep)
{
    char directory[PATH_MAX];
    json_t *order = json_pack("{s:s, s:I, s:b}", "order", "sweep", "before",
                              (json_int_t)sweep.before, "standby", sweep.spares_standby);
    if (sweep.health_check)
        json_object_set_new(order, "check",
                            channel_encode(sweep.health_check, strlen(sweep.health_check)));
    if (sweep.health_check && getcwd(directory, sizeof directory))
        json_object_set_new(order, "directory", channel_encode(directory, strlen(directory)));
    daemon_calls_forget(keepers, host, sweep.spares_standby, true);
    ask(keepers, host, order, sweep.before, sweep.checks_job);
}

void keepers_part(struct keepers *keepers, uint32_t host, int64_t before, bool removes_copies)
{
    ask(keepers, host,
        json_pack("{s:s, s:I, s:b}", "order", "part", "before", (json_int_t)before, "copies",
                  removes_copies),
        before, false);
}

static bool is_fit(struct keepers *keepers, uint32_t host, const json_t *answer)
{
    const struct keepers_listener *listener = &keepers->listener;
    struct place *place = &keepers->places->list[host];
    struct link *link = keepers->links[host];
    if (link->is_parting)
        return json_is_true(json_object_get(answer, "clean"));
    const char *token = json_string_value(json_object_get(answer, "token"));
    if (token)
        snprintf(link->token, sizeof link->token, "%s", token);
    link->programs = (uint32_t)json_integer_value(json_object_get(answer, "programs"));
    keepers->has_new_names = true;
    if (places_take_facts(keepers->places, place, answer, true))
        return true;
    return listener->blames_directory && !listener->blames_directory(listener->context) &&
           places_take_facts(keepers->places, place, answer, false);
}

/* An srun that ends with the launcher's job cancels its step, also in another job. So the launcher
 * kills the srun that has started a keeper there, and adopts that keeper through a second step. */
static void take_answer(struct keepers *keepers, uint32_t host, const json_t *answer)
{
    struct link *link = keepers->links[host];
    const char *token = json_string_value(json_object_get(answer, "token"));
    bool detaches = link->may_detach && token && !strcmp(token, link->token);
    bool fits = is_fit(keepers, host, answer);
    if (detaches && fits) {
        json_object_del(link->repeatable, "check");
        link->is_detaching = true;
        return;
    }
    json_decref(link->repeatable);
    link->repeatable = NULL;
    link->may_detach = false;
    if (fits)
        keepers->listener.answered(keepers->listener.context, host);
    else
        fail(keepers, host);
}

static void take_message(struct keepers *keepers, uint32_t host, const json_t *message)
{
    const struct keepers_listener *listener = &keepers->listener;
    const json_t *answer = json_object_get(message, "answer");
    if (answer && json_integer_value(answer) != keepers->links[host]->serial)
        return;
    if (answer) {
        take_answer(keepers, host, message);
    } else if (json_object_get(message, "daemon")) {
        daemon_calls_answer(keepers, host, message);
    } else if (json_object_get(message, "killed")) {
        keepers->killed_pid = (int32_t)json_integer_value(json_object_get(message, "killed"));
        keepers->is_killed = json_is_true(json_object_get(message, "clean"));
    } else if (json_object_size(message) > 0 && listener->message) {
        listener->message(listener->context, host, message);
    }
}

/* The next turn starts another agent, with the same order. */
static bool repeat(struct keepers *keepers, uint32_t host)
{
    struct link *old = keepers->links[host], *link;
    if (!old->repeatable || old->repeats == MOST_REPEATS ||
        !(link = link_create(old->incarnation, old->checks_job)))
        return false;
    link->serial = old->serial;
    link->is_parting = old->is_parting;
    link->repeats = old->repeats + 1;
    link->repeatable = json_incref(old->repeatable);
    link_send(link, json_incref(link->repeatable));
    keepers_drop(keepers, host, false);
    keepers->links[host] = link;
    return true;
}

static void read_link(struct keepers *keepers, uint32_t host)
{
    struct link *link = keepers->links[host];
    json_t *message;
    bool has_heard = false;
    channel_flush(&link->channel);
    channel_receive(&link->complaints);
    while ((message = channel_take(&link->complaints, link->last_line, sizeof link->last_line)))
        json_decref(message);
    channel_receive(&link->channel);
    while (!link->has_failed &&
           (message = channel_take(&link->channel, link->last_line, sizeof link->last_line))) {
        if (!link->has_spoken) /* A login shell's greeting explains no later failure. */
            link->last_line[0] = '\0';
        has_heard = link->has_spoken = true;
        take_message(keepers, host, message);
        json_decref(message);
    }
    if (has_heard && keepers->listener.heard)
        keepers->listener.heard(keepers->listener.context, host);
    if (link->has_failed || !(link->channel.is_closed || link->is_detaching))
        return;
    if (!link->is_detaching && (!link->is_parting || link->repeatable))
        link_explain(link, &keepers->places->list[host]);
    /* A keeper that is killed over its first or last order held nothing that the task needs, and
     * says nothing about its host. */
    if (!(link->is_detaching || link_was_killed(link)) || !repeat(keepers, host))
        fail(keepers, host);
}

/* Shows the keepers that the launcher is alive, and starts the agents that had to wait. Returns
 * whether one still waits. */
static bool tend(struct keepers *keepers)
{
    bool beats = clock_now_s() >= keepers->beat_s, waits = false;
    if (beats)
        keepers->beat_s = clock_now_s() + keepers->detect_s / 2;
    for (uint32_t i = 0; i < keepers->places->count; i++) {
        struct link *link = keepers->links[i];
        if (!link || link->has_failed)
            continue;
        if (link->agent.pid == 0)
            start(keepers, i);
        else if (beats && channel_flush(&link->channel) == 0)
            link_send(link, json_object());
        waits |= link->agent.pid == 0;
    }
    return waits;
}

static void fill_link(struct link *link, struct pollfd *fds)
{
    bool is_open = link && !link->has_failed && link->agent.pid > 0;
    bool has_unsent = is_open && link->channel.unsent.begin < link->channel.unsent.end;
    fds[0] = (struct pollfd){is_open ? link->agent.output : -1, POLLIN, 0};
    fds[1] = (struct pollfd){has_unsent ? link->agent.input : -1, POLLOUT, 0};
    fds[2] = (struct pollfd){is_open && !link->complaints.is_closed ? link->agent.error_output : -1,
                             POLLIN, 0};
}

/* Returns the number of descriptors in keepers->polled, or 0 if out of memory. */
static size_t fill(struct keepers *keepers, const struct pollfd *others, uint32_t other_count)
{
    size_t count = (size_t)keepers->places->count * FDS_PER_LINK;
    size_t most = count + keepers->caller_count + other_count + 1;
    if (most > keepers->polled_room) {
        struct pollfd *grown = realloc(keepers->polled, most * sizeof *grown);
        if (!grown)
            return 0;
        keepers->polled = grown;
        keepers->polled_room = most;
    }
    for (uint32_t i = 0; i < keepers->places->count; i++)
        fill_link(keepers->links[i], &keepers->polled[(size_t)i * FDS_PER_LINK]);
    for (uint32_t i = 0; i < keepers->caller_count; i++)
        if (keepers->callers[i].host == HOSTS_MAX)
            keepers->polled[count++] = (struct pollfd){keepers->callers[i].fd, POLLIN, 0};
    for (uint32_t i = 0; i < other_count; i++)
        keepers->polled[count++] = others[i];
    keepers->polled[count++] = (struct pollfd){keepers->socket, POLLIN, 0};
    return count;
}

void keepers_wait(struct keepers *keepers, const struct pollfd *others, uint32_t other_count,
                  int limit_ms)
{
    if (tend(keepers) && limit_ms > RETRY_MS)
        limit_ms = RETRY_MS;
    size_t count = fill(keepers, others, other_count);
    if (poll(keepers->polled, count, limit_ms) <= 0)
        return;
    for (uint32_t i = 0; i < keepers->places->count; i++) {
        const struct pollfd *fds = &keepers->polled[(size_t)i * FDS_PER_LINK];
        if (fds[0].revents || fds[1].revents || fds[2].revents)
            read_link(keepers, i);
    }
    if (keepers->has_new_names)
        places_settle_names(keepers->places);
    keepers->has_new_names = false;
    if (keepers->socket >= 0)
        daemon_calls_take(keepers);
}

bool keepers_kill(struct keepers *keepers, uint32_t host, int32_t pid)
{
    struct link *link = keepers->links[host];
    double deadline_s = clock_now_s() + kill_limit_s;
    if (!link || !link->has_spoken || link->has_failed || link->repeatable)
        return false;
    keepers->killed_pid = 0;
    link_send(link, json_pack("{s:s, s:i}", "order", "kill", "pid", (int)pid));
    while (keepers->killed_pid != pid && !link->has_failed && clock_now_s() < deadline_s)
        keepers_wait(keepers, NULL, 0, RETRY_MS);
    return keepers->killed_pid == pid && keepers->is_killed;
}

bool keepers_tell(struct keepers *keepers, uint32_t host, json_t *order)
{
    struct link *link = keepers->links[host];
    bool hears = link && link->has_spoken && !link->has_failed;
    if (hears)
        link_send(link, order);
    else
        json_decref(order);
    return hears;
}

void keepers_tell_all(struct keepers *keepers, json_t *order)
{
    for (uint32_t i = 0; i < keepers->places->count; i++)
        keepers_tell(keepers, i, json_copy(order));
    json_decref(order);
}

static void reply(struct keepers *keepers, struct keepers_call call, json_t *value,
                  const char *error)
{
    struct link *link = call.number ? keepers->links[call.host] : NULL;
    if (link && link->has_spoken && !link->has_failed)
        link_send(link, json_pack("{s:s, s:I, s:O*, s:s*}", "order", "reply", "call", call.number,
                                  "value", value, "error", error));
    json_decref(value);
}

void keepers_reply(struct keepers *keepers, struct keepers_call call, json_t *value)
{
    reply(keepers, call, value, NULL);
}

void keepers_refuse(struct keepers *keepers, struct keepers_call call, const char *error)
{
    reply(keepers, call, NULL, error);
}

struct visit {
    struct keepers keepers;
    uint32_t left;
};

static void note_failure(void *context, uint32_t host)
{
    struct visit *visit = context;
    visit->left -= !visit->keepers.places->list[host].usable;
}

static void note_answer(void *context, uint32_t host)
{
    struct visit *visit = context;
    visit->keepers.places->list[host].usable = true;
    visit->left--;
}

int keepers_visit(struct places *places, bool parts, double limit_s, struct error *error)
{
    struct visit visit = {.left = places->count};
    struct keepers_listener listener = {
        .context = &visit, .answered = note_answer, .failed = note_failure};
    double deadline_s = clock_now_s() + limit_s;
    int code = keepers_open(&visit.keepers, places, &listener, limit_s, error);
    for (uint32_t i = 0; code == ONWARD_OK && i < places->count; i++) {
        places->list[i].usable = false;
        places_refuse(&places->list[i], "it ", "does not answer");
        if (parts)
            keepers_part(&visit.keepers, i, 0, true);
        else
            keepers_sweep(&visit.keepers, i, (struct keepers_sweep){.before = 1});
    }
    while (code == ONWARD_OK && visit.left > 0 && clock_now_s() < deadline_s)
        keepers_wait(&visit.keepers, NULL, 0, RETRY_MS);
    for (uint32_t i = 0; code == ONWARD_OK && i < places->count; i++) {
        places->list[i].share = places->list[i].usable ? places->list[i].host.slots : 0;
        keepers_drop(&visit.keepers, i, places->list[i].usable);
    }
    keepers_close(&visit.keepers);
    return code;
}
