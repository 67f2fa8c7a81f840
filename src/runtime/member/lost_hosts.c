/* lost_hosts.c - see lost_hosts.h. */
#include "runtime/member/lost_hosts.h"

#include <errno.h>
#include <jansson.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/background.h"
#include "base/keeper_call.h"
#include "core/place.h"
#include "mpi/pmix_calls.h"

enum { RETRY_MS = 500 }; /* after a call that no keeper has answered */

struct lost_hosts {
    int64_t incarnation;
    const struct bell *bell;
    int stop; /* an eventfd */
    pthread_t thread;
    pthread_mutex_t mutex;
    json_t *names; /* {NAME: true} */
};

static void take_loss(struct lost_hosts *hosts, const char *text)
{
    char name[PLACE_NAME_BYTES], job[256];
    unsigned rank;
    size_t name_bytes = strcspn(text, "\n");
    const char *rest = text + name_bytes;
    snprintf(name, sizeof name, "%.*s", (int)name_bytes, text);
    pthread_mutex_lock(&hosts->mutex);
    json_object_set_new_nocheck(hosts->names, name, json_true());
    pthread_mutex_unlock(&hosts->mutex);
    for (int used; sscanf(rest, "%u %255[^\n]%n", &rank, job, &used) == 2; rest += used)
        pmix_declare_dead(job, rank);
    bell_ring(hosts->bell, (uint32_t)getpid());
}

/* A newcomer hears of the earlier losses too, which does no harm. */
static void *await_losses(void *argument)
{
    struct lost_hosts *hosts = argument;
    struct pollfd fds[] = {{hosts->stop, POLLIN, 0}, {-1, POLLIN, 0}};
    for (unsigned number = 1; !fds[0].revents;) {
        char key[64];
        snprintf(key, sizeof key, LOST_HOST_KEY, (long long)hosts->incarnation, number);
        fds[1].fd = keeper_call_expect(NULL, key);
        poll(fds, 2, fds[1].fd >= 0 ? -1 : 0);
        char *answer = keeper_call_await(&fds[1].fd, 0);
        json_t *root = answer ? json_loads(answer, 0, NULL) : NULL;
        const char *text = json_string_value(json_object_get(root, "value"));
        keeper_call_end(&fds[1].fd);
        if (text)
            take_loss(hosts, text);
        else
            poll(fds, 1, RETRY_MS);
        number += text != NULL;
        json_decref(root);
        free(answer);
    }
    return NULL;
}

static void tell_name(int64_t incarnation, const char *job, const char *rank)
{
    json_t *request = json_pack("{s:s, s:I, s:s++}", "kind", "member", "incarnation",
                                (json_int_t)incarnation, "name", rank, " ", job);
    char *text = json_dumps(request, JSON_COMPACT);
    if (text)
        keeper_call_end(&(int){keeper_call(text)});
    free(text);
    json_decref(request);
}

static void release(struct lost_hosts *hosts)
{
    if (hosts->stop >= 0)
        close(hosts->stop);
    json_decref(hosts->names);
    free(hosts);
}

int lost_hosts_begin(int64_t incarnation, const struct bell *bell, struct lost_hosts **result,
                     struct error *error)
{
    const char *job = getenv("PMIX_NAMESPACE"), *rank = getenv("PMIX_RANK");
    *result = NULL;
    if (!keeper_call_is_possible() || !job || !rank)
        return ONWARD_OK;
    struct lost_hosts *hosts = malloc(sizeof *hosts);
    if (!hosts)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory to listen for lost hosts");
    *hosts = (struct lost_hosts){.incarnation = incarnation,
                                 .bell = bell,
                                 .mutex = PTHREAD_MUTEX_INITIALIZER,
                                 .names = json_object(),
                                 .stop = eventfd(0, EFD_CLOEXEC)};
    int code = hosts->stop >= 0 && hosts->names
                   ? background_start(&hosts->thread, await_losses, hosts, error)
                   : error_set_errno(error, ONWARD_ERR_IO, errno, "cannot listen for lost hosts");
    if (code != ONWARD_OK) {
        release(hosts);
        return code;
    }
    tell_name(incarnation, job, rank);
    *result = hosts;
    return ONWARD_OK;
}

void lost_hosts_end(struct lost_hosts *hosts)
{
    if (!hosts)
        return;
    eventfd_write(hosts->stop, 1);
    pthread_join(hosts->thread, NULL);
    release(hosts);
}

uint32_t lost_hosts_count(struct lost_hosts *hosts)
{
    if (!hosts)
        return 0;
    pthread_mutex_lock(&hosts->mutex);
    size_t count = json_object_size(hosts->names);
    pthread_mutex_unlock(&hosts->mutex);
    return (uint32_t)count;
}

bool lost_hosts_include(struct lost_hosts *hosts, const char *name)
{
    if (!hosts)
        return false;
    pthread_mutex_lock(&hosts->mutex);
    bool is_lost = json_object_get(hosts->names, name) != NULL;
    pthread_mutex_unlock(&hosts->mutex);
    return is_lost;
}
