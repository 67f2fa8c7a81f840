/* calls.c - see calls.h. */
#include "host/keeper/calls.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "base/keeper_call.h"
#include "host/programs/wire.h"

enum { CALLERS_AT_ONCE = 256 };

struct caller {
    struct caller *next;
    int fd;
    json_int_t number;
    json_t *request; /* NULL until it has come */
    bool is_answered;
};

static bool has_text(const json_t *object, const char *key, const char *text)
{
    const char *own = json_string_value(json_object_get(object, key));
    return own && !strcmp(own, text);
}

static const char *key_of(const json_t *request)
{
    const char *key = json_string_value(json_object_get(request, "key"));
    return key ? key : "";
}

static bool is_set(const json_t *object, const char *key)
{
    return json_is_true(json_object_get(object, key));
}

static struct caller *find(const struct calls *calls, const json_t *message)
{
    struct caller *caller = calls->callers;
    while (caller && caller->number != json_integer_value(json_object_get(message, "call")))
        caller = caller->next;
    return caller;
}

/* "own" tells a caller whether the board has the value that it has offered. */
static void answer(struct caller *caller, json_t *value, json_t *error)
{
    json_t *message =
        json_pack("{s:O?, s:b, s:O*}", "value", value, "own",
                  json_equal(value, json_object_get(caller->request, "value")), "error", error);
    char *text = json_dumps(message, JSON_COMPACT);
    if (!text || send(caller->fd, text, strlen(text), MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
        shutdown(caller->fd, SHUT_RDWR);
    caller->is_answered = true;
    free(text);
    json_decref(message);
}

/* A held key has its holder as its value. It is released when that caller has hung up. */
static void release_if_abandoned(const struct calls *calls, const char *key)
{
    json_t *value = json_object_get(calls->board, key);
    if (has_text(value, "keeper", calls->token) && !find(calls, value))
        channel_send(calls->channel,
                     json_pack("{s:s, s:s, s:O}", "kind", "release", "key", key, "value", value));
}

/* A launcher on this host ends the host's ranks itself, so no rank here can be cut off from it.
 * Only the launcher knows whether a minority of the hosts may go on. */
static void take_request(struct calls *calls, struct caller *caller, bool is_launcher_local)
{
    json_t *request = caller->request, *value = json_object_get(calls->board, key_of(request));
    json_object_set_new(request, "call", json_integer(caller->number));
    if (is_set(request, "holds"))
        json_object_set_new(
            request, "value",
            json_pack("{s:s, s:I}", "keeper", calls->token, "call", caller->number));
    if (has_text(request, "kind", "get")) {
        if (value || !is_set(request, "waits"))
            answer(caller, value, NULL);
    } else if (has_text(request, "kind", "put") && json_is_string(value) &&
               !is_set(request, "replaces")) {
        answer(caller, value, NULL);
    } else if (has_text(request, "kind", "confirm") && is_launcher_local &&
               !is_set(request, "minority") && !calls->channel->is_closed) {
        answer(caller, json_true(), NULL);
    } else if (!calls->channel->is_closed) {
        channel_send(calls->channel, json_incref(request));
    }
}

static void hang_up(struct calls *calls, struct caller *caller)
{
    struct caller **link = &calls->callers;
    while (*link != caller)
        link = &(*link)->next;
    *link = caller->next;
    if (!calls->channel->is_closed)
        release_if_abandoned(calls, key_of(caller->request));
    epoll_ctl(calls->epoll, EPOLL_CTL_DEL, caller->fd, NULL); /* A new child may share it. */
    wire_close(&caller->fd);
    json_decref(caller->request);
    free(caller);
}

static void listen_to(struct calls *calls, struct caller *caller, bool is_launcher_local)
{
    static char bytes[KEEPER_CALL_BYTES];
    ssize_t got = recv(caller->fd, bytes, sizeof bytes, MSG_DONTWAIT);
    if (got < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    bool is_first = got > 0 && !caller->request;
    if (is_first)
        caller->request = json_loadb(bytes, (size_t)got, 0, NULL);
    if (is_first && json_is_string(json_object_get(caller->request, "kind")))
        take_request(calls, caller, is_launcher_local);
    else
        hang_up(calls, caller);
}

static bool watch(const struct calls *calls, int fd, struct caller *caller)
{
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = caller};
    return epoll_ctl(calls->epoll, EPOLL_CTL_ADD, fd, &event) == 0;
}

/* epoll reports the callers in the order in which their requests came. So the events of one
 * controller keep their order. */
void calls_turn(struct calls *calls, bool is_launcher_local)
{
    struct epoll_event events[CALLERS_AT_ONCE];
    pid_t pid;
    if (calls->listener < 0)
        return;
    for (int fd; (fd = wire_accept(calls->listener, &pid)) >= 0;) {
        struct caller *caller = malloc(sizeof *caller);
        if (caller && watch(calls, fd, caller)) {
            *caller =
                (struct caller){.next = calls->callers, .fd = fd, .number = ++calls->last_number};
            calls->callers = caller;
        } else {
            wire_close(&fd);
            free(caller);
        }
    }
    int count = epoll_wait(calls->epoll, events, CALLERS_AT_ONCE, 0);
    for (int i = 0; i < count; i++)
        if (events[i].data.ptr)
            listen_to(calls, events[i].data.ptr, is_launcher_local);
}

void calls_take_board(struct calls *calls, const json_t *order)
{
    const char *key;
    json_t *value, *entries = json_object_get(order, "entries");
    if (is_set(order, "whole"))
        json_object_clear(calls->board);
    json_object_foreach(entries, key, value)
    {
        if (json_is_null(value))
            json_object_del(calls->board, key);
        else if (json_object_set(calls->board, key, value) == 0)
            release_if_abandoned(calls, key);
    }
    for (struct caller *caller = calls->callers; caller; caller = caller->next)
        if (!caller->is_answered && has_text(caller->request, "kind", "get") &&
            (value = json_object_get(calls->board, key_of(caller->request))))
            answer(caller, value, NULL);
}

void calls_take_reply(struct calls *calls, const json_t *order)
{
    struct caller *caller = find(calls, order);
    if (caller && !caller->is_answered)
        answer(caller, json_object_get(order, "value"), json_object_get(order, "error"));
}

void calls_repeat(struct calls *calls)
{
    if (json_object_size(calls->board) > 0)
        channel_send(calls->channel,
                     json_pack("{s:s, s:O}", "kind", "replica", "entries", calls->board));
    for (struct caller *caller = calls->callers; caller; caller = caller->next)
        if (caller->request && !caller->is_answered && !has_text(caller->request, "kind", "get"))
            channel_send(calls->channel, json_incref(caller->request));
}

/* The numbers begin with the time, so that a reply to an earlier keeper of this host fits no call.
 */
bool calls_open(struct calls *calls, struct channel *channel, const char *token)
{
    char address[WIRE_ADDRESS_BYTES];
    *calls = (struct calls){.channel = channel,
                            .token = token ? token : "",
                            .listener = -1,
                            .epoll = -1,
                            .board = json_object(),
                            .last_number = clock_ns()};
    if (!token)
        return true;
    snprintf(address, sizeof address, CHANNEL_ADDRESS, token);
    return calls->board && (calls->epoll = epoll_create1(EPOLL_CLOEXEC)) >= 0 &&
           (calls->listener = wire_listen(address)) >= 0 && watch(calls, calls->listener, NULL) &&
           setenv(CHANNEL_VARIABLE, address, 1) == 0;
}

void calls_close(struct calls *calls)
{
    json_object_clear(calls->board); /* The launcher releases what a lost keeper held. */
    while (calls->callers)
        hang_up(calls, calls->callers);
    wire_close(&calls->listener);
    wire_close(&calls->epoll);
    json_decref(calls->board);
}
