/* transport_spawn.c - spawns newcomers and tracks them until they are ready to join.
 *
 *     controller                        newcomers
 *     MPI_Comm_spawn, merge: bridge     MPI_Init, merge: bridge
 *     news, record of the setup ------> run directory, incarnation ...
 *     (the team works on)               the setup: open data, protect arrays
 *     <------------------------- ready  sleep
 *     a change begins: transport_join.c
 *
 * Only the controller takes part in a spawn, so a slow or hanging spawn does not block the team.
 * After a loss on the bridge, all its newcomers are dismissed. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "base/message.h"
#include "base/spawned.h"
#include "mpi/pmix_calls.h"
#include "mpi/setup_record.h"
#include "mpi/transport_internal.h"
#include "mpi/ulfm.h"

enum { PAUSE_NS = 1000000, NEWS_LIMIT_S = 30, RECORD_PART_BYTES = 1 << 24 };

/* The first message to a newcomer. The news and the record follow. */
struct greeting {
    int32_t rank, size; /* of the world of its setup */
    uint64_t news_bytes, record_bytes;
};

/* What a newcomer gets in MPI_Init, which the program may call long before onward_open. */
static struct {
    bool has_met;
    struct transport transport; /* has only `own` and `bridge` */
    struct greeting greeting;
    void *news;
    struct error error;
} spawner;

bool transport_bridge_is_broken(const struct transport *transport)
{
    return ulfm_is_revoked(transport->bridge) || ulfm_failed_count(transport->bridge) > 0;
}

/* Sleeps between probes, because a blocking receive would spin and has no time limit. */
static int await_message(struct transport *transport, int from, int tag, double limit_s)
{
    double deadline_s = clock_now_s() + limit_s;
    for (;;) {
        int arrived = 0;
        if (MPI_Iprobe(from, tag, transport->bridge, &arrived, MPI_STATUS_IGNORE) != MPI_SUCCESS)
            return ONWARD_ERR_LOST;
        if (arrived)
            return ONWARD_OK;
        if (transport_bridge_is_broken(transport))
            return ONWARD_ERR_LOST;
        if (clock_now_s() > deadline_s)
            return ONWARD_ERR_TIMEOUT;
        nanosleep(&(struct timespec){0, PAUSE_NS}, NULL);
    }
}

int transport_bridge_receive(struct transport *transport, int from, int tag, void *bytes,
                             size_t size, double limit_s)
{
    int code = await_message(transport, from, tag, limit_s);
    if (code != ONWARD_OK)
        return code;
    code = MPI_Recv(bytes, (int)size, MPI_BYTE, from, tag, transport->bridge, MPI_STATUS_IGNORE);
    return code == MPI_SUCCESS ? ONWARD_OK : ONWARD_ERR_LOST;
}

int transport_tell_newcomers(struct transport *transport, int tag, const void *bytes, size_t size)
{
    int code = MPI_SUCCESS;
    for (uint32_t i = 1; i <= transport->newcomer_count && code == MPI_SUCCESS; i++)
        code = MPI_Send(bytes, (int)size, MPI_BYTE, (int)i, tag, transport->bridge);
    return code == MPI_SUCCESS ? ONWARD_OK : ONWARD_ERR_LOST;
}

static int build_bridge(struct transport *transport, MPI_Comm inter, bool high, struct error *error)
{
    MPI_Comm_set_errhandler(inter, MPI_ERRORS_RETURN);
    int code = MPI_Intercomm_merge(inter, high, &transport->bridge);
    if (code != MPI_SUCCESS)
        return transport_fail_mpi(error, "MPI_Intercomm_merge", code);
    MPI_Comm_set_errhandler(transport->bridge, MPI_ERRORS_RETURN);
    return ONWARD_OK;
}

static size_t measure_part(uint64_t offset, uint64_t record_bytes)
{
    return record_bytes - offset < RECORD_PART_BYTES ? (size_t)(record_bytes - offset)
                                                     : RECORD_PART_BYTES;
}

static bool receive_news(void *bytes, size_t size)
{
    return bytes && transport_bridge_receive(&spawner.transport, 0, BRIDGE_NEWS, bytes, size,
                                             NEWS_LIMIT_S) == ONWARD_OK;
}

static bool receive_greeting(void)
{
    const struct greeting *greeting = &spawner.greeting;
    if (!receive_news(&spawner.greeting, sizeof spawner.greeting))
        return false;
    setup_begin_replay(greeting->rank, greeting->size);
    spawner.news = malloc(greeting->news_bytes);
    char *part = malloc(measure_part(0, greeting->record_bytes) + 1);
    bool is_fine = receive_news(spawner.news, greeting->news_bytes);
    for (uint64_t offset = 0; is_fine && offset < greeting->record_bytes;
         offset += RECORD_PART_BYTES) {
        size_t size = measure_part(offset, greeting->record_bytes);
        is_fine = receive_news(part, size) && setup_append_record(part, size);
    }
    free(part);
    return is_fine;
}

static void meet_spawner(void)
{
    MPI_Comm parent = MPI_COMM_NULL;
    struct error *error = &spawner.error;
    MPI_Comm_get_parent(&parent);
    if (spawner.has_met || parent == MPI_COMM_NULL)
        return;
    spawner.has_met = true;
    transport_forbid_finalize(); /* It would wait for the parent processes. */
    setup_suspend();
    int code = MPI_Comm_dup(MPI_COMM_WORLD, &spawner.transport.own);
    setup_resume();
    if (code != MPI_SUCCESS)
        transport_fail_mpi(error, "MPI_Comm_dup", code);
    else if (build_bridge(&spawner.transport, parent, true, error) == ONWARD_OK &&
             !receive_greeting())
        error_set(error, ONWARD_ERR_LOST, "%s", message_text(MESSAGE_NO_ANSWER_AT_OPEN));
}

int transport_after_init(int code)
{
    if (code == MPI_SUCCESS && getenv(SPAWNED_VARIABLE))
        meet_spawner();
    return code;
}

int transport_greet(struct transport *transport, struct error *error)
{
    meet_spawner();
    if (!spawner.has_met)
        return error_set(error, ONWARD_ERR_ORDER,
                         "ONWARD_SPAWNED is set, but this process was not spawned");
    if (spawner.error.code != ONWARD_OK)
        return (*error = spawner.error).code;
    transport->rank = -1;
    transport->mpi_rank = spawner.greeting.rank;
    transport->ever_changed = true;
    transport->own = spawner.transport.own;
    transport->bridge = spawner.transport.bridge;
    MPI_Comm_set_errhandler(transport->own, transport->handler);
    return ONWARD_OK;
}

static int make_own(struct transport *transport, struct error *error)
{
    if (transport->own != MPI_COMM_NULL)
        return ONWARD_OK;
    int code = MPI_Comm_dup(MPI_COMM_SELF, &transport->own);
    if (code != MPI_SUCCESS)
        return transport_fail_mpi(error, "MPI_Comm_dup", code);
    MPI_Comm_set_errhandler(transport->own, MPI_ERRORS_RETURN);
    return ONWARD_OK;
}

static MPI_Info describe_spawn(const struct transport_spawn *spawn)
{
    MPI_Info info;
    assert(strlen(spawn->environment) < TRANSPORT_INFO_BYTES);
    assert(!spawn->host_file || strlen(spawn->host_file) < TRANSPORT_INFO_BYTES);
    MPI_Info_create(&info);
    MPI_Info_set(info, "PMIX_ENVAR", spawn->environment);
    if (spawn->host_file) { /* mpirun still counts the slots of dead processes as taken. */
        MPI_Info_set(info, "hostfile", spawn->host_file);
        MPI_Info_set(info, "map_by", "seq:OVERSUBSCRIBE");
    }
    return info;
}

static bool greet_newcomers(struct transport *transport, const struct transport_spawn *spawn,
                            const void *news, size_t news_bytes)
{
    struct greeting greeting = {0, setup_world_size(), news_bytes, setup_record_bytes()};
    char *part = malloc(measure_part(0, greeting.record_bytes) + 1);
    bool is_fine = part != NULL;
    for (uint32_t i = 0; is_fine && i < spawn->count; i++) {
        greeting.rank = spawn->ranks[i];
        is_fine = MPI_Send(&greeting, sizeof greeting, MPI_BYTE, (int)i + 1, BRIDGE_NEWS,
                           transport->bridge) == MPI_SUCCESS;
    }
    is_fine =
        is_fine && transport_tell_newcomers(transport, BRIDGE_NEWS, news, news_bytes) == ONWARD_OK;
    for (uint64_t offset = 0; is_fine && offset < greeting.record_bytes;
         offset += RECORD_PART_BYTES) {
        size_t size = measure_part(offset, greeting.record_bytes);
        is_fine = setup_read_record(offset, part, size) &&
                  transport_tell_newcomers(transport, BRIDGE_NEWS, part, size) == ONWARD_OK;
    }
    free(part);
    return is_fine;
}

int transport_spawn(struct transport *transport, const struct transport_spawn *spawn,
                    const void *news, size_t size, struct error *error)
{
    MPI_Comm inter = MPI_COMM_NULL;
    transport_dismiss(transport);
    if (setup_record_bytes() > 0 && setup_record_file() < 0)
        return error_set(error, ONWARD_ERR_NOT_FOUND,
                         "the controller's host has lost the record of the program's setup");
    int code = make_own(transport, error);
    if (code != ONWARD_OK)
        return code;
    MPI_Info info = describe_spawn(spawn);
    int *codes = calloc(spawn->count, sizeof *codes);
    pmix_skip_connect(true);
    code = codes ? MPI_Comm_spawn(spawn->program, spawn->arguments, (int)spawn->count, info, 0,
                                  transport->own, &inter, codes)
                 : MPI_ERR_NO_MEM;
    pmix_skip_connect(false);
    free(codes);
    MPI_Info_free(&info);
    transport->ever_changed = true;
    if (code != MPI_SUCCESS)
        return transport_fail_mpi(error, "MPI_Comm_spawn", code);
    code = build_bridge(transport, inter, false, error);
    transport->newcomer_count = spawn->count;
    transport->ready_count = 0;
    if (code == ONWARD_OK && !greet_newcomers(transport, spawn, news, size))
        code = error_set(error, ONWARD_ERR_LOST, "a spawned process died as it started");
    if (code != ONWARD_OK)
        transport_dismiss(transport);
    return code;
}

enum transport_newcomers transport_newcomers(struct transport *transport)
{
    int arrived = 1;
    if (transport->newcomer_count == 0)
        return NEWCOMERS_NONE;
    while (arrived && transport->ready_count < transport->newcomer_count) {
        MPI_Status status;
        char ready;
        if (MPI_Iprobe(MPI_ANY_SOURCE, BRIDGE_READY, transport->bridge, &arrived, &status) !=
                MPI_SUCCESS ||
            (arrived && MPI_Recv(&ready, 1, MPI_BYTE, status.MPI_SOURCE, BRIDGE_READY,
                                 transport->bridge, MPI_STATUS_IGNORE) != MPI_SUCCESS))
            return NEWCOMERS_LOST;
        transport->ready_count += arrived != 0;
    }
    if (transport_bridge_is_broken(transport))
        return NEWCOMERS_LOST;
    return transport->ready_count == transport->newcomer_count ? NEWCOMERS_READY
                                                               : NEWCOMERS_PREPARE;
}

/* The bridge is not freed: a revoke can be lost when its communicator is freed at once. */
void transport_dismiss(struct transport *transport)
{
    transport_revoke(transport->bridge);
    transport->bridge = MPI_COMM_NULL;
    transport->newcomer_count = transport->ready_count = 0;
}

int transport_take_news(void *news, size_t size)
{
    bool fits = spawner.news && spawner.greeting.news_bytes == size;
    if (fits)
        memcpy(news, spawner.news, size);
    free(spawner.news);
    spawner.news = NULL;
    return fits ? ONWARD_OK : ONWARD_ERR_LOST;
}

int transport_await_join(struct transport *transport, double limit_s)
{
    char go, ready = 1;
    if (MPI_Send(&ready, 1, MPI_BYTE, 0, BRIDGE_READY, transport->bridge) != MPI_SUCCESS)
        return ONWARD_ERR_LOST;
    return transport_bridge_receive(transport, 0, BRIDGE_GO, &go, 1, limit_s);
}
