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

enum { NO_PEER = -1 };

/* A part that this member sends, receives, or takes from a copy on its host. */
struct delivery {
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

struct deliveries {
    struct onward *ow;
    struct delivery *list;
    struct team_transfer *transfers; /* two for each delivery */
    uint32_t count;
    int (*stage)(struct onward *ow, struct delivery *delivery);
};

static bool receives(const struct delivery *delivery)
{
    return delivery->part && delivery->peer != NO_PEER;
}

static void list_deliveries(struct deliveries *all, const struct copies_plan *plan)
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
        struct delivery *delivery = &all->list[all->count++];
        *delivery = (struct delivery){.id = plan->state,
                                      .peer = is_near ? NO_PEER
                                              : part  ? holder
                                                      : worker,
                                      .part = part};
        delivery->id.shard = shard;
    }
}

/* ---- the stages ---- */

static int measure(struct onward *ow, struct delivery *delivery)
{
    struct saved_place place = handle_place(ow);
    if (receives(delivery) || delivery->source)
        return ONWARD_OK;
    int code = copy_open(&place, &delivery->id, 1, &delivery->source, &delivery->error);
    return code == ONWARD_OK
               ? copy_measure(delivery->source, ow->arrays, &delivery->length, &delivery->error)
               : code;
}

static int read_beginning(const struct onward *ow, struct delivery *delivery, uint64_t bytes,
                          void *data)
{
    struct checkpoint_array array = ow->arrays[0];
    const struct onward_slab whole = slab_whole(1, &delivery->length),
                             wanted = slab_rows(1, &delivery->length, 0, bytes);
    uint64_t got = 0;
    array.dims[0] = delivery->length;
    return copy_read(delivery->source, &array, 0, &whole, &wanted, data, &got, &delivery->error);
}

/* A first round verifies only the bytes that it sends. */
static int prepare_sending(const struct onward *ow, struct delivery *delivery, uint64_t bytes)
{
    int fd = -1;
    bool is_whole = bytes == delivery->length;
    int code = is_whole ? copy_locate(delivery->source, ow->arrays, bytes, &fd, &delivery->offset,
                                      &delivery->error)
                        : ONWARD_OK;
    if (code != ONWARD_OK)
        return code;
    if (!delivery->mapping) {
        delivery->mapped_bytes = delivery->offset + bytes;
        char *mapping = is_whole ? mmap(NULL, delivery->mapped_bytes, PROT_READ, MAP_SHARED, fd, 0)
                                 : mmap(NULL, bytes, PROT_READ | PROT_WRITE,
                                        MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
        if (mapping == MAP_FAILED)
            return error_set_errno(&delivery->error, ONWARD_ERR_MEMORY, errno,
                                   "the copy of rank %u", delivery->id.shard);
        delivery->mapping = mapping;
    }
    return is_whole ? ONWARD_OK : read_beginning(ow, delivery, bytes, delivery->mapping);
}

/* A script reads its state from the copy itself, which takes no further memory. */
static bool map_near(const struct onward *ow, struct delivery *delivery)
{
    struct error error;
    int fd = -1;
    uint64_t offset = 0;
    return copy_locate(delivery->source, ow->arrays, delivery->length, &fd, &offset, &error) ==
               ONWARD_OK &&
           offset % sizeof(uint64_t) == 0 &&
           own_state_map(delivery->part, fd, offset, delivery->length, &error) == ONWARD_OK;
}

static int prepare(struct onward *ow, struct delivery *delivery)
{
    uint64_t bytes = own_state_round_bytes(ow, delivery->length);
    if (bytes == 0)
        return ONWARD_OK;
    if (!delivery->part)
        return prepare_sending(ow, delivery, bytes);
    if (!receives(delivery) && own_state_loan(ow) && bytes == delivery->length &&
        map_near(ow, delivery))
        return ONWARD_OK;
    if (own_state_expect(ow, delivery->part, bytes, &delivery->error) != ONWARD_OK)
        return delivery->error.code =
                   ONWARD_ERR_INPUT; /* A further pass would lack the memory too. */
    return receives(delivery) ? ONWARD_OK
                              : read_beginning(ow, delivery, bytes, delivery->part->incoming);
}

/* One bad copy must not keep the others from their stage, since their peers wait. */
static int take_stage(void *context, uint32_t index, struct error *error)
{
    const struct deliveries *all = context;
    struct delivery *delivery = &all->list[index];
    (void)error;
    if (delivery->error.code != ONWARD_OK)
        return ONWARD_OK;
    int code = all->stage(all->ow, delivery);
    if (code == ONWARD_ERR_IO) {
        handle_await_disk();
        copy_close(delivery->source);
        delivery->source = NULL;
        code = measure(all->ow, delivery);
        code = code == ONWARD_OK ? all->stage(all->ow, delivery) : code;
    }
    delivery->error.code = code;
    delivery->length = code == ONWARD_OK ? delivery->length : 0;
    delivery->is_ready = delivery->length > 0;
    return ONWARD_OK;
}

static void run_stage(struct deliveries *all, int (*stage)(struct onward *, struct delivery *))
{
    all->stage = stage;
    own_state_share_out(all->count, take_stage, all, NULL);
}

/* ---- the messages ---- */

enum content { LENGTH, READINESS, BYTES };

static bool exchange(struct deliveries *all, enum content content)
{
    const struct team members = {transport_candidate_members(all->ow->transport),
                                 team_pause_briefly, NULL};
    struct team_transfer *next = all->transfers;
    for (struct delivery *each = all->list; each < all->list + all->count; each++) {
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

static bool bring_all(struct deliveries *all)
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
    struct deliveries all = {.ow = ow,
                             .list = calloc(most + 1, sizeof *all.list),
                             .transfers = calloc(2 * most + 1, sizeof *all.transfers)};
    if (all.list && all.transfers)
        list_deliveries(&all, plan);
    bool is_done = all.list && all.transfers && bring_all(&all);
    for (uint32_t i = 0; i < all.count; i++) {
        struct delivery *each = &all.list[i];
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
