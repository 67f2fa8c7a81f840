/* copies_bring_own.c - brings each rank's own state from its copy to its worker; see copies.h.
 *
 * A part goes to one worker as it is, so it needs no pieces and no buffers:
 *
 *     the holder                      the worker on another host
 *     tells the part's length
 *     verifies and maps the copy      makes the part's memory
 *     each tells the other whether it is ready
 *     sends from the mapping          receives into that memory
 *
 * All parts of a host take each stage together, in several threads or in messages that are under
 * way at once. */
#include "runtime/state/copies.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "mpi/team_calls.h"
#include "runtime/state/copies_faults.h"
#include "runtime/state/state.h"
#include "store/checkpoint/slab.h"

enum { PAUSE_NS = 100000, NO_PEER = -1 };

/* A part that this member sends, receives, or takes from a copy on its host. */
struct passage {
    struct copy_id id;
    int peer;              /* in the candidate */
    struct own_part *part; /* NULL: this member sends */
    struct copy_source *source;
    uint64_t length; /* of the whole part; 0 if its copy cannot be used */
    char *mapping;   /* of a sender */
    uint64_t offset, mapped_bytes;
    int32_t is_ready, is_peer_ready;
    struct error error;
};

struct passages {
    struct onward *ow;
    struct passage *list;
    struct team_transfer *transfers; /* two for each passage */
    uint32_t count;
    int (*stage)(struct onward *ow, struct passage *passage);
};

static bool receives(const struct passage *passage)
{
    return passage->part && passage->peer != NO_PEER;
}

static void list_passages(struct passages *all, const struct copies_plan *plan)
{
    for (uint32_t shard = 0; shard < plan->state.shard_count; shard++) {
        struct own_part *part = plan->lineup_rank >= 0 ? own_state_find(all->ow, shard) : NULL;
        int holder = plan->holders[shard];
        if (!part && holder != plan->rank)
            continue;
        int worker = (int)(seats_of_rank(plan->seats, served_worker(&all->ow->served, shard)) -
                           plan->seats->list);
        bool is_near = copies_plan_shares_host(plan, holder, worker);
        if (!part && is_near)
            continue;
        struct passage *passage = &all->list[all->count++];
        *passage = (struct passage){.id = plan->state,
                                    .peer = is_near ? NO_PEER
                                            : part  ? holder
                                                    : worker,
                                    .part = part};
        passage->id.shard = shard;
    }
}

/* ---- the stages ---- */

static int measure(struct onward *ow, struct passage *passage)
{
    struct saved_place place = handle_place(ow);
    if (receives(passage) || passage->source)
        return ONWARD_OK;
    int code = copy_open(&place, &passage->id, 1, &passage->source, &passage->error);
    return code == ONWARD_OK
               ? copy_measure(passage->source, ow->arrays, &passage->length, &passage->error)
               : code;
}

static int read_beginning(const struct onward *ow, struct passage *passage, uint64_t bytes,
                          void *data)
{
    struct checkpoint_array array = ow->arrays[0];
    const struct onward_slab whole = slab_whole(1, &passage->length),
                             wanted = slab_rows(1, &passage->length, 0, bytes);
    uint64_t got = 0;
    array.dims[0] = passage->length;
    return copy_read(passage->source, &array, 0, &whole, &wanted, data, &got, &passage->error);
}

/* A first round verifies only the bytes that it sends. */
static int prepare_sending(const struct onward *ow, struct passage *passage, uint64_t bytes)
{
    int fd = -1;
    bool is_whole = bytes == passage->length;
    int code = is_whole ? copy_locate(passage->source, ow->arrays, bytes, &fd, &passage->offset,
                                      &passage->error)
                        : ONWARD_OK;
    if (code != ONWARD_OK)
        return code;
    if (!passage->mapping) {
        passage->mapped_bytes = passage->offset + bytes;
        char *mapping = is_whole ? mmap(NULL, passage->mapped_bytes, PROT_READ, MAP_SHARED, fd, 0)
                                 : mmap(NULL, bytes, PROT_READ | PROT_WRITE,
                                        MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
        if (mapping == MAP_FAILED)
            return error_set_errno(&passage->error, ONWARD_ERR_MEMORY, errno, "the copy of rank %u",
                                   passage->id.shard);
        passage->mapping = mapping;
    }
    return is_whole ? ONWARD_OK : read_beginning(ow, passage, bytes, passage->mapping);
}

/* A script reads its state from the copy itself, which takes no further memory. */
static bool map_near(const struct onward *ow, struct passage *passage)
{
    struct error error;
    int fd = -1;
    uint64_t offset = 0;
    return copy_locate(passage->source, ow->arrays, passage->length, &fd, &offset, &error) ==
               ONWARD_OK &&
           offset % sizeof(uint64_t) == 0 &&
           own_state_map(passage->part, fd, offset, passage->length, &error) == ONWARD_OK;
}

static int prepare(struct onward *ow, struct passage *passage)
{
    uint64_t bytes = own_state_round_bytes(ow, passage->length);
    if (bytes == 0)
        return ONWARD_OK;
    if (!passage->part)
        return prepare_sending(ow, passage, bytes);
    if (!receives(passage) && own_state_loan(ow) && bytes == passage->length &&
        map_near(ow, passage))
        return ONWARD_OK;
    if (own_state_expect(ow, passage->part, bytes, &passage->error) != ONWARD_OK)
        return passage->error.code =
                   ONWARD_ERR_INPUT; /* A further pass would lack the memory too. */
    return receives(passage) ? ONWARD_OK
                             : read_beginning(ow, passage, bytes, passage->part->incoming);
}

/* One bad copy must not keep the others from their stage, since their peers wait. */
static int take_stage(void *context, uint32_t index, struct error *error)
{
    const struct passages *all = context;
    struct passage *passage = &all->list[index];
    (void)error;
    if (passage->error.code != ONWARD_OK)
        return ONWARD_OK;
    int code = all->stage(all->ow, passage);
    if (code == ONWARD_ERR_IO) {
        handle_await_disk();
        copy_close(passage->source);
        passage->source = NULL;
        code = measure(all->ow, passage);
        code = code == ONWARD_OK ? all->stage(all->ow, passage) : code;
    }
    passage->error.code = code;
    passage->length = code == ONWARD_OK ? passage->length : 0;
    passage->is_ready = passage->length > 0;
    return ONWARD_OK;
}

static void run_stage(struct passages *all, int (*stage)(struct onward *, struct passage *))
{
    all->stage = stage;
    own_state_share_out(all->count, take_stage, all, NULL);
}

/* ---- the messages ---- */

/* The change's watchdog bounds the wait. */
static bool pause_briefly(void *context, uint32_t turn)
{
    (void)context;
    (void)turn;
    sleep_ns(PAUSE_NS);
    return true;
}

enum content { LENGTH, READINESS, BYTES };

static bool exchange(struct passages *all, enum content content)
{
    const struct team members = {transport_candidate_members(all->ow->transport), pause_briefly,
                                 NULL};
    struct team_transfer *next = all->transfers;
    for (struct passage *each = all->list; each < all->list + all->count; each++) {
        bool sends = !each->part;
        if (each->peer == NO_PEER)
            continue;
        if (content == LENGTH) {
            *next++ = (struct team_transfer){each->peer, sends, &each->length, sizeof each->length};
        } else if (content == READINESS) {
            *next++ =
                (struct team_transfer){each->peer, true, &each->is_ready, sizeof each->is_ready};
            *next++ = (struct team_transfer){each->peer, false, &each->is_peer_ready,
                                             sizeof each->is_peer_ready};
        } else if (each->is_ready && each->is_peer_ready) {
            *next++ = (struct team_transfer){
                each->peer, sends, sends ? each->mapping + each->offset : each->part->incoming,
                own_state_round_bytes(all->ow, each->length)};
        }
    }
    return team_exchange(&members, all->transfers, (size_t)(next - all->transfers));
}

static bool bring_all(struct passages *all)
{
    run_stage(all, measure);
    if (!exchange(all, LENGTH))
        return false;
    run_stage(all, prepare);
    return exchange(all, READINESS) && exchange(all, BYTES);
}

/* A worker that gets no bytes says nothing: the copy's holder reports the cause. */
int copies_bring_own(struct onward *ow, const struct copies_plan *plan)
{
    struct copies_faults faults = {0};
    uint32_t ranks = served_total(&ow->served, plan->size),
             most = plan->lineup_rank >= 0 ? own_state_shard_count(ow) : 0;
    if (plan->state.shard_count != ranks) /* All members find this, so none waits. */
        return error_set(&ow->error, ONWARD_ERR_INPUT,
                         "the local copies are of %u ranks, expected %u", plan->state.shard_count,
                         ranks);
    for (uint32_t shard = 0; shard < ranks; shard++)
        most += plan->holders[shard] == plan->rank;
    struct passages all = {.ow = ow,
                           .list = calloc(most + 1, sizeof *all.list),
                           .transfers = calloc(2 * most + 1, sizeof *all.transfers)};
    if (all.list && all.transfers)
        list_passages(&all, plan);
    bool is_done = all.list && all.transfers && bring_all(&all);
    for (uint32_t i = 0; i < all.count; i++) {
        struct passage *each = &all.list[i];
        copy_close(each->source);
        if (each->mapping && is_done) /* Otherwise MPI may still read it. */
            munmap(each->mapping, each->mapped_bytes);
        if (each->error.code != ONWARD_OK)
            copies_faults_add(&faults, ow, &each->id, &each->error);
    }
    free(all.list);
    free(all.transfers);
    return is_done ? copies_faults_report(&faults, ow) : ONWARD_ERR_LOST;
}
