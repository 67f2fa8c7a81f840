/* copies_bring.c - redistributes the copies on several hosts to a new lineup; see copies.h.
 *
 * A layout follows from rank and size, so every member can compute what each shard holds and each
 * worker needs. Workers read the copies on their own host. A shard's holder sends workers on other
 * hosts the elements that they need. All holders send at the same time, and a worker takes pieces
 * as they arrive, also while it sends. So no transfer waits for another host's. Three buffers of
 * PIECE_BYTES suffice for any state. */
#include "runtime/state/copies.h"

#include <stdlib.h>
#include <string.h>

#include "base/message.h"
#include "runtime/state/copies_faults.h"
#include "runtime/state/shards.h"
#include "runtime/state/state.h"
#include "store/checkpoint/slab.h"

enum { PIECE_BYTES = 4 << 20 };

/* A message from a holder to a worker. */
struct piece {
    uint32_t index, wanted;  /* the array, and the receiver's slab of it */
    struct onward_slab slab; /* The bytes are its overlap with that slab, as slab_walk orders it. */
    char bytes[];
};

enum { MESSAGE_BYTES = sizeof(struct piece) + PIECE_BYTES };

/* This member's progress in restoring a set. The fields from `id` to `source` describe the current
 * shard. */
struct bringing {
    struct onward *ow;
    const struct copies_plan *plan;
    struct copy_id id;
    int holder;
    bool is_near;     /* its holder is on this host, or is this member */
    bool is_given_up; /* the copy cannot be used */
    struct copy_source *source;
    char *dense; /* a piece as stored */
    struct piece *outgoing;
    struct transport_inbox inbox;
    uint64_t awaited; /* elements still to come from other hosts */
    uint64_t found;   /* elements that this member got, of all shards and arrays */
    bool has_waited;  /* the pause before a second read is already spent */
    struct copies_faults faults;
};

bool copies_plan_shares_host(const struct copies_plan *plan, int a, int b)
{
    return a == b || strcmp(plan->seats->list[a].host, plan->seats->list[b].host) == 0;
}

static void fail_copy(struct bringing *bringing, const struct error *error)
{
    copy_close(bringing->source);
    bringing->source = NULL;
    bringing->is_given_up = true;
    copies_faults_add(&bringing->faults, bringing->ow, &bringing->id, error);
}

static int read_once(struct bringing *bringing, const struct checkpoint_array *array,
                     uint32_t index, const struct onward_slab *part,
                     const struct onward_slab *wanted, void *data, uint64_t *elements,
                     struct error *error)
{
    struct saved_place place = handle_place(bringing->ow);
    int code = ONWARD_OK;
    *elements = 0;
    if (!bringing->source)
        code =
            copy_open(&place, &bringing->id, bringing->ow->array_count, &bringing->source, error);
    if (code == ONWARD_OK)
        code = copy_read(bringing->source, array, index, part, wanted, data, elements, error);
    return code;
}

/* Prepares a second read after an I/O error. Only the first retry pauses, because other members are
 * waiting. */
static void await_second_chance(struct bringing *bringing)
{
    if (!bringing->has_waited)
        handle_await_disk();
    bringing->has_waited = true;
    copy_close(bringing->source);
    bringing->source = NULL;
}

/* Reads into `data` the overlap of `wanted` with the array's part number `index`. Does nothing if
 * the copy was given up. */
static void read_near(struct bringing *bringing, const struct checkpoint_array *array,
                      uint32_t index, const struct onward_slab *part,
                      const struct onward_slab *wanted, void *data, uint64_t *elements)
{
    struct error error = {0};
    uint64_t got = 0;
    if (bringing->is_given_up)
        return;
    int code = read_once(bringing, array, index, part, wanted, data, &got, &error);
    if (code == ONWARD_ERR_IO) {
        await_second_chance(bringing);
        code = read_once(bringing, array, index, part, wanted, data, &got, &error);
    }
    *elements += got;
    if (code != ONWARD_OK)
        fail_copy(bringing, &error);
}

struct packing {
    const char *dense;
    char *data, *packed;
    uint64_t type_bytes;
};

static int pack(void *context, uint64_t from, uint64_t to, uint64_t length)
{
    struct packing *packing = context;
    (void)to;
    memcpy(packing->packed, packing->dense + from * packing->type_bytes,
           length * packing->type_bytes);
    packing->packed += length * packing->type_bytes;
    return ONWARD_OK;
}

static int unpack(void *context, uint64_t from, uint64_t to, uint64_t length)
{
    struct packing *packing = context;
    (void)from;
    memcpy(packing->data + to * packing->type_bytes, packing->packed, length * packing->type_bytes);
    packing->packed += length * packing->type_bytes;
    return ONWARD_OK;
}

static int put_outgoing(struct bringing *bringing, int receiver, uint64_t bytes)
{
    return transport_put(bringing->ow->transport, receiver, bringing->outgoing,
                         (int)(sizeof(struct piece) + bytes), &bringing->inbox);
}

/* Sends the overlap of the outgoing piece and `wanted`, from bringing->dense. */
static int send_overlap(struct bringing *bringing, const struct onward_slab *wanted, int receiver)
{
    struct piece *piece = bringing->outgoing;
    const struct checkpoint_array *array = &bringing->ow->arrays[piece->index];
    struct slab_overlap overlap;
    struct packing packing = {bringing->dense, NULL, piece->bytes, handle_type_bytes(array->type)};
    int code =
        slab_meet(&piece->slab, wanted, array->ndims, array->dims, &overlap, &bringing->ow->error);
    if (code == ONWARD_OK && overlap.elements > 0) {
        slab_walk(&overlap, pack, &packing);
        code = put_outgoing(bringing, receiver, overlap.elements * packing.type_bytes);
    }
    slab_overlap_clear(&overlap);
    return code;
}

/* Finds the slabs of an array that worker `rank` of the new lineup needs. */
static int want(struct onward *ow, uint32_t index, int rank, const struct copies_plan *plan,
                struct array_part *wanted)
{
    const struct checkpoint_array *array = &ow->arrays[index];
    if (array->sharded)
        return shards_ask(ow, index, rank, (int)plan->size, wanted);
    *wanted = (struct array_part){.slab_count = 1};
    wanted->slabs[0] = slab_whole(array->ndims, array->dims);
    return ONWARD_OK;
}

/* One hyperslab of the current shard. It travels in pieces of at most PIECE_BYTES. */
struct portion {
    struct bringing *bringing;
    uint32_t index, number; /* of its array, and of the part in the shard */
    const struct onward_slab *part;
    struct array_part *wanted; /* scratch space for one receiver's slabs */
};

/* Sends each worker on another host the elements that it needs from a piece. Each holder begins
 * behind its own seat, so that the holders do not queue up at one receiver. */
static int send_piece(void *context, const struct onward_slab *piece)
{
    const struct portion *portion = context;
    struct bringing *bringing = portion->bringing;
    struct onward *ow = bringing->ow;
    const struct copies_plan *plan = bringing->plan;
    const struct checkpoint_array *array = &ow->arrays[portion->index];
    struct array_part *wanted = portion->wanted;
    bool is_read = false;
    uint64_t got = 0;
    int code = ONWARD_OK;
    for (uint32_t turn = 1; turn < plan->seats->count && code == ONWARD_OK; turn++) {
        uint32_t i = ((uint32_t)plan->rank + turn) % plan->seats->count;
        if (plan->seats->list[i].rank < 0 || copies_plan_shares_host(plan, plan->rank, (int)i))
            continue;
        if (!is_read) /* receivers wait, so bytes are sent even if the read fails */
            read_near(bringing, array, portion->number, portion->part, piece, bringing->dense,
                      &got);
        is_read = true;
        code = want(ow, portion->index, plan->seats->list[i].rank, plan, wanted);
        for (uint32_t k = 0; k < wanted->slab_count && code == ONWARD_OK; k++) {
            *bringing->outgoing =
                (struct piece){.index = portion->index, .wanted = k, .slab = *piece};
            code = send_overlap(bringing, &wanted->slabs[k], (int)i);
        }
    }
    return code;
}

/* Describes the slabs that this worker needs, and their buffer. For a replicated array the result
 * points to `whole`. */
static struct checkpoint_array incoming_array(struct onward *ow, uint32_t index,
                                              struct onward_slab *whole)
{
    struct checkpoint_array array = ow->arrays[index];
    *whole = slab_whole(array.ndims, array.dims);
    if (array.sharded) {
        shards_want(ow, index, &array);
    } else {
        array.slabs = whole;
        array.slab_count = 1;
        array.data = slots_incoming(ow, index);
    }
    return array;
}

static uint64_t slab_bytes(const struct checkpoint_array *array, uint32_t number)
{
    return slab_elements(&array->slabs[number], array->ndims, array->dims) *
           handle_type_bytes(array->type);
}

static int take_piece(void *context)
{
    struct bringing *bringing = context;
    struct piece *piece = bringing->inbox.buffer;
    struct onward_slab whole;
    struct slab_overlap overlap;
    struct checkpoint_array array = incoming_array(bringing->ow, piece->index, &whole);
    struct packing packing = {NULL, array.data, piece->bytes, handle_type_bytes(array.type)};
    if (piece->wanted >= array.slab_count) /* The sender's program has another layout. */
        return ONWARD_ERR_LOST;
    for (uint32_t i = 0; i < piece->wanted; i++)
        packing.data += slab_bytes(&array, i);
    int code = slab_meet(&piece->slab, &array.slabs[piece->wanted], array.ndims, array.dims,
                         &overlap, &bringing->ow->error);
    if (code == ONWARD_OK) {
        slab_walk(&overlap, unpack, &packing);
        bringing->found += overlap.elements;
        bringing->awaited -= overlap.elements;
    }
    slab_overlap_clear(&overlap);
    return code;
}

/* Counts the elements of a part that another host will send to this worker. */
static int await_part(struct portion *portion)
{
    struct bringing *bringing = portion->bringing;
    struct onward_slab whole;
    if (bringing->plan->lineup_rank < 0 || bringing->is_near)
        return ONWARD_OK;
    struct checkpoint_array array = incoming_array(bringing->ow, portion->index, &whole);
    int code = ONWARD_OK;
    for (uint32_t i = 0; i < array.slab_count && code == ONWARD_OK; i++) {
        struct slab_overlap overlap;
        code = slab_meet(portion->part, &array.slabs[i], array.ndims, array.dims, &overlap,
                         &bringing->ow->error);
        bringing->awaited += overlap.elements;
        slab_overlap_clear(&overlap);
    }
    return code;
}

static void read_part(const struct portion *portion)
{
    struct bringing *bringing = portion->bringing;
    struct onward_slab whole;
    struct checkpoint_array array = incoming_array(bringing->ow, portion->index, &whole);
    char *data = array.data;
    for (uint32_t i = 0; i < array.slab_count; data += slab_bytes(&array, i++))
        read_near(bringing, &array, portion->number, portion->part, &array.slabs[i], data,
                  &bringing->found);
}

/* Distributes a part that lies on this host. */
static int bring_part(struct portion *portion)
{
    const struct bringing *bringing = portion->bringing;
    const struct checkpoint_array *array = &bringing->ow->arrays[portion->index];
    int code = ONWARD_OK;
    if (bringing->holder == bringing->plan->rank)
        code = slab_cut(portion->part, array->ndims, array->dims,
                        PIECE_BYTES / handle_type_bytes(array->type), send_piece, portion);
    if (code == ONWARD_OK && bringing->plan->lineup_rank >= 0 && bringing->is_near)
        read_part(portion);
    return code;
}

/* Visits the current shard's parts of one array. */
static int walk_array(struct bringing *bringing, uint32_t index, struct array_part *held,
                      struct array_part *scratch, int (*visit)(struct portion *))
{
    struct onward *ow = bringing->ow;
    const struct checkpoint_array *array = &ow->arrays[index];
    const struct copy_id *id = &bringing->id;
    uint64_t first = 0, count = 0;
    int code = ONWARD_OK;
    if (array->sharded) {
        code = shards_ask(ow, index, (int)id->shard, (int)id->shard_count, held);
    } else {
        checkpoint_rows(array->dims[0], id->shard_count, id->shard, &first, &count);
        held->slab_count = count > 0;
        held->slabs[0] = slab_rows(array->ndims, array->dims, first, count);
    }
    for (uint32_t k = 0; k < held->slab_count && code == ONWARD_OK; k++) {
        struct portion portion = {bringing, index, k, &held->slabs[k], scratch};
        code = visit(&portion);
    }
    return code;
}

static uint64_t expected_elements(const struct onward *ow)
{
    uint64_t expected = 0;
    for (uint32_t i = 0; i < ow->array_count; i++)
        expected += ow->arrays[i].sharded
                        ? shards_incoming_elements(ow, i)
                        : state_array_bytes(ow, i) / handle_type_bytes(ow->arrays[i].type);
    return expected;
}

static int walk_shards(struct bringing *bringing, struct array_part *scratch,
                       int (*visit_part)(struct portion *))
{
    const struct copies_plan *plan = bringing->plan;
    int code = ONWARD_OK;
    for (uint32_t shard = 0; shard < plan->state.shard_count && code == ONWARD_OK; shard++) {
        bringing->id.shard = shard;
        bringing->holder = plan->holders[shard];
        bringing->is_near = copies_plan_shares_host(plan, plan->rank, bringing->holder);
        bringing->is_given_up = false;
        bringing->source = NULL;
        for (uint32_t i = 0; i < bringing->ow->array_count && code == ONWARD_OK; i++)
            code = walk_array(bringing, i, &scratch[0], &scratch[1], visit_part);
        copy_close(bringing->source);
    }
    return code;
}

/* The first walk sends nothing, so every member meets a bad layout before anybody waits for it. The
 * change's watchdog bounds the wait. */
static int bring_shards(struct bringing *bringing, struct array_part *scratch)
{
    int code = walk_shards(bringing, scratch, await_part);
    if (code == ONWARD_OK)
        code = walk_shards(bringing, scratch, bring_part);
    while (code == ONWARD_OK && bringing->awaited > 0)
        code = transport_take(bringing->ow->transport, &bringing->inbox);
    transport_close_inbox(bringing->ow->transport, &bringing->inbox);
    return code;
}

/* Returns ONWARD_OK if this member got all its elements, or else the reason. If every copy was
 * readable, missing elements mean that the program's layout for the old lineup has gaps. */
static int judge(struct onward *ow, const struct bringing *bringing)
{
    int code = copies_faults_report(&bringing->faults, ow);
    if (code != ONWARD_OK)
        return code;
    if (bringing->plan->lineup_rank >= 0 && bringing->found != expected_elements(ow))
        return error_set(&ow->error, ONWARD_ERR_INPUT,
                         "local copies of step %lld: the parts that the program describes for %u "
                         "%ss lack elements; %s",
                         (long long)bringing->plan->state.step, bringing->plan->state.shard_count,
                         message_text(MESSAGE_WORKER_NOUN), copies_faults_advice);
    return ONWARD_OK;
}

int copies_bring(struct onward *ow, const struct copies_plan *plan)
{
    struct bringing bringing = {.ow = ow, .plan = plan, .id = plan->state};
    struct array_part *scratch = calloc(2, sizeof *scratch);
    bringing.dense = calloc(1, PIECE_BYTES);
    bringing.outgoing = calloc(1, MESSAGE_BYTES);
    bringing.inbox = (struct transport_inbox){.buffer = malloc(MESSAGE_BYTES),
                                              .room_bytes = MESSAGE_BYTES,
                                              .take = take_piece,
                                              .context = &bringing};
    bool has_room = scratch && bringing.dense && bringing.outgoing && bringing.inbox.buffer;
    int code = has_room ? bring_shards(&bringing, scratch) : ONWARD_ERR_MEMORY;
    free(bringing.dense);
    free(bringing.outgoing);
    free(bringing.inbox.buffer);
    free(scratch);
    if (code == ONWARD_ERR_INPUT) /* all members meet the same bad layout, so none waits */
        return code;
    return code == ONWARD_OK ? judge(ow, &bringing) : ONWARD_ERR_LOST;
}
