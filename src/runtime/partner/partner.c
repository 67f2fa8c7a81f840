/* partner.c - starts and stops the threads, and passes orders to the sender; see partner.h. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE 1 /* pthread_timedjoin_np */
#endif
#include "runtime/partner/partner.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/background.h"
#include "base/loopback.h"
#include "base/ports.h"
#include "runtime/partner/partner_wire.h"

enum { BACKLOG = 1024, STOP_LIMIT_S = 2 };

/* Collects this host's IPv4 addresses that other hosts may reach. */
static void find_addresses(struct partner_address *address)
{
    struct interface list[INTERFACES_MAX];
    address->count = loopback_is_chosen() ? 0 : (uint16_t)interfaces_find(list);
    for (int i = 0; i < address->count; i++)
        address->hosts[i] = list[i].address;
    if (address->count == 0) /* without a network, all members are on this machine */
        address->hosts[address->count++] = htonl(INADDR_LOOPBACK);
}

static int open_port(struct partner *partner, struct error *error)
{
    uint16_t port;
    if ((partner->listen_fd = ports_listen(loopback_is_chosen(), BACKLOG, &port)) < 0 ||
        fcntl(partner->listen_fd, F_SETFL, O_NONBLOCK) != 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "cannot listen for copies of shards");
    partner->address.port = port;
    find_addresses(&partner->address);
    if (getrandom(&partner->address.token, sizeof partner->address.token, 0) !=
        sizeof partner->address.token)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "no random number to be had");
    return ONWARD_OK;
}

static int add_receiver(struct partner *partner, struct error *error)
{
    struct partner_lane *lane = &partner->lanes[partner->receiver_count];
    int code = background_start(&lane->receiver, partner_receive, lane, error);
    partner->receiver_count += code == ONWARD_OK;
    return code;
}

static int start_threads(struct partner *partner, struct error *error)
{
    int code = add_receiver(partner, error);
    if (code != ONWARD_OK)
        return code;
    code = background_start(&partner->sender, partner_deliver, partner, error);
    if (code != ONWARD_OK) {
        atomic_store(&partner->ended, true);
        pthread_join(partner->lanes[0].receiver, NULL);
    }
    return code;
}

static void release(struct partner *partner)
{
    if (partner->listen_fd >= 0)
        close(partner->listen_fd);
    pthread_cond_destroy(&partner->changed);
    pthread_mutex_destroy(&partner->mutex);
    pthread_mutex_destroy(&partner->placing);
    free(partner->directory);
    free(partner->task);
    free(partner);
}

static int copy_strings(struct partner *partner, const struct saved_place *place,
                        struct error *error)
{
    partner->directory = strdup(place->directory);
    partner->task = strdup(place->task);
    partner->place = (struct saved_place){partner->directory, partner->task, place->run};
    return partner->directory && partner->task
               ? ONWARD_OK
               : error_set(error, ONWARD_ERR_MEMORY, "no memory for the partner level");
}

int partner_start(const struct saved_place *place, int64_t incarnation, struct partner **result,
                  struct error *error)
{
    struct partner *partner = calloc(1, sizeof *partner);
    *result = NULL;
    if (!partner)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory for the partner level");
    partner->listen_fd = -1;
    for (int i = 0; i < BACKGROUND_MOST_THREADS; i++)
        partner->lanes[i] =
            (struct partner_lane){.partner = partner, .send_fd = -1, .receive_fd = -1};
    partner->incarnation = incarnation;
    pthread_mutex_init(&partner->mutex, NULL);
    pthread_mutex_init(&partner->placing, NULL);
    pthread_cond_init(&partner->changed, NULL);
    int code = copy_strings(partner, place, error);
    if (code == ONWARD_OK)
        code = open_port(partner, error);
    if (code == ONWARD_OK)
        code = start_threads(partner, error);
    if (code == ONWARD_OK)
        *result = partner;
    else
        release(partner);
    return code;
}

void partner_end(struct partner *partner)
{
    if (!partner)
        return;
    pthread_mutex_lock(&partner->placing);
    atomic_store(&partner->ended, true);
    pthread_mutex_unlock(&partner->placing);
    partner_cancel(partner);
    pthread_mutex_lock(&partner->mutex);
    for (int i = 0; i < BACKGROUND_MOST_THREADS; i++)
        if (partner->lanes[i].receive_fd >= 0)
            shutdown(partner->lanes[i].receive_fd, SHUT_RDWR);
    pthread_mutex_unlock(&partner->mutex);
}

void partner_stop(struct partner *partner)
{
    struct timespec until;
    if (!partner)
        return;
    partner_end(partner);
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += STOP_LIMIT_S;
    bool has_received = true;
    for (uint32_t i = 0; i < partner->receiver_count; i++)
        has_received &= pthread_timedjoin_np(partner->lanes[i].receiver, NULL, &until) == 0;
    bool has_sent = pthread_timedjoin_np(partner->sender, NULL, &until) == 0;
    if (has_received && has_sent)
        release(partner);
}

void partner_see_epoch(struct partner *partner, int64_t epoch)
{
    if (partner)
        atomic_store(&partner->newest_epoch, epoch);
}

void partner_own_address(const struct partner *partner, struct partner_address *address)
{
    *address = partner ? partner->address : (struct partner_address){0};
}

/* If a thread cannot be started, the other receivers do its share. */
void partner_name_shards(struct partner *partner, const uint32_t *shards, uint32_t count)
{
    partner->shards.count = count;
    memcpy(partner->shards.list, shards, count * sizeof *shards);
    while (partner->receiver_count < background_count_threads(count) &&
           add_receiver(partner, NULL) == ONWARD_OK)
        continue;
}

/* Aborts the transfer in progress. The caller holds the mutex. */
static void give_up(struct partner *partner)
{
    partner->order.number++;
    partner->has_order = partner->sends = false;
    for (int i = 0; i < BACKGROUND_MOST_THREADS; i++)
        if (partner->lanes[i].send_fd >= 0)
            shutdown(partner->lanes[i].send_fd, SHUT_RDWR);
    pthread_cond_broadcast(&partner->changed);
}

void partner_send(struct partner *partner, const struct partner_address *to, uint32_t to_count,
                  const struct copy_id *id, int64_t drop_below, struct partner_turn turn)
{
    pthread_mutex_lock(&partner->mutex);
    give_up(partner);
    partner->order = (struct partner_order){.to_count = to_count,
                                            .id = *id,
                                            .drop_below = drop_below,
                                            .turn = turn,
                                            .number = partner->order.number};
    partner->order.shards =
        partner->shards.count > 0 ? partner->shards : (struct partner_shards){{id->shard}, 1};
    memcpy(partner->order.to, to, to_count * sizeof *to);
    partner->has_order = partner->sends = true;
    partner->has_failed = false;
    pthread_mutex_unlock(&partner->mutex);
}

void partner_cancel(struct partner *partner)
{
    pthread_mutex_lock(&partner->mutex);
    give_up(partner);
    partner->has_failed = false;
    pthread_mutex_unlock(&partner->mutex);
}

enum partner_state partner_look(struct partner *partner, char *text)
{
    pthread_mutex_lock(&partner->mutex);
    enum partner_state state = partner->sends        ? PARTNER_SENDS
                               : partner->has_failed ? PARTNER_FAILED
                                                     : PARTNER_IDLE;
    memcpy(text, partner->text, sizeof partner->text);
    pthread_mutex_unlock(&partner->mutex);
    return state;
}

int64_t partner_transfer_ns(struct partner *partner)
{
    if (!partner)
        return 0;
    pthread_mutex_lock(&partner->mutex);
    int64_t transfer_ns = partner->transfer_ns;
    pthread_mutex_unlock(&partner->mutex);
    return transfer_ns;
}

static int64_t processor_ns(pthread_t thread)
{
    clockid_t clock;
    struct timespec used;
    if (pthread_getcpuclockid(thread, &clock) != 0 || clock_gettime(clock, &used) != 0)
        return 0;
    return (int64_t)used.tv_sec * 1000000000 + used.tv_nsec;
}

int64_t partner_processor_ns(const struct partner *partner)
{
    if (!partner)
        return 0;
    int64_t used_ns = processor_ns(partner->sender) + partner->helpers_ns;
    for (uint32_t i = 0; i < partner->receiver_count; i++)
        used_ns += processor_ns(partner->lanes[i].receiver);
    return used_ns;
}
