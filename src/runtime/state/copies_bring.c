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
#include "runtime/state/shards.h"
#include "runtime/state/state.h"
#include "store/checkpoint/slab.h"

enum { PIECE_BYTES = OWN_FIRST_ROUND_BYTES }; /* That round is one piece of each part. */

/* A message from a holder to a worker. */
struct piece {
    uint32_t index, wanted;  /* the array, and the receiver's slab of it */
    struct onward_slab slab; /* The bytes are its overlap with that slab, as slab_walk orders it. */
    struct {
        uint64_t rank, length, offset;
    } ragged; /* instead, for a ragged part */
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
    uint64_t awaited;   /* elements still to come from other hosts; a ragged part counts as one */
    uint64_t found;     /* elements that this member got, of all shards and arrays */
    uint32_t failed;    /* copies that could not be used */
    bool has_waited;    /* the pause before a second read is already spent */
    struct error error; /* the error to report, see weight() */
};

static bool shares_host(const struct copies_plan *plan, int a, int b)
{
    return a == b || strcmp(plan->seats->list[a].host, plan->seats->list[b].host) == 0;
}

/* Ranks failures, to choose the one to report. A missing copy ranks lowest, because the member that
 * removed it reports the cause. A mismatch with the program ranks highest, because it ends the
 * task. */
static int weight(int code)
{
    return code == ONWARD_OK              ? 0
           : code == ONWARD_ERR_NOT_FOUND ? 1
           : code == ONWARD_ERR_INPUT     ? 3
                                          : 2;
}

/* Gives up the current copy, and removes it only if it is damaged. After an I/O error, a lack of
 * memory or a mismatch with the program, a later start may still read it. */
static void fail_copy(struct bringing *bringing, const struct error *error)
{
    struct saved_place place = handle_place(bringing->ow);
    bool is_news = error->code != ONWARD_ERR_NOT_FOUND;
    bringing->failed += is_news;
    if (weight(error->code) > weight(bringing->error.code))
        bringing->error = *error;
    copy_close(bringing->source);
    bringing->source = NULL;
    bringing->is_given_up = true;
    if (error->code == ONWARD_ERR_CORRUPT)
        copy_remove(&place, &bringing->id);
    else if (is_news && error->code != ONWARD_ERR_INPUT &&
             unread_note_copy(bringing->ow, &bringing->id, error->text) != ONWARD_OK)
        bringing->error.code = ONWARD_ERR_MEMORY; /* an unnoted copy is retried for ever */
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
        if (plan->seats->list[i].rank < 0 || shares_host(plan, plan->rank, (int)i))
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

static int take_overlap(struct bringing *bringing, struct piece *piece)
{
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

/* Returns the length of the current shard's ragged part, or 0 if the copy was given up. */
static uint64_t measure_near(struct bringing *bringing)
{
    struct saved_place place = handle_place(bringing->ow);
    struct error error = {0};
    uint64_t length = 0;
    if (copy_open(&place, &bringing->id, 1, &bringing->source, &error) == ONWARD_OK &&
        copy_measure(bringing->source, bringing->ow->arrays, &length, &error) == ONWARD_OK)
        return length;
    fail_copy(bringing, &error);
    return 0;
}

/* A script reads its state from the copy itself, which takes no further memory. After a failure
 * the part is read instead, which also reports whatever has gone wrong here. */
static int map_near(void *context, uint32_t index, struct error *error)
{
    const struct bringing *bringing = context;
    const struct copies_plan *plan = bringing->plan;
    struct onward *ow = bringing->ow;
    struct saved_place place = handle_place(ow);
    struct copy_source *source = NULL;
    struct copy_id id = plan->state;
    uint64_t length = 0, offset = 0;
    int fd = -1;
    id.shard = own_state_shard(ow, index).index;
    if (shares_host(plan, plan->rank, plan->holders[id.shard]) &&
        copy_open(&place, &id, 1, &source, error) == ONWARD_OK &&
        copy_measure(source, ow->arrays, &length, error) == ONWARD_OK && length > 0 &&
        copy_locate(source, ow->arrays, length, &fd, &offset, error) == ONWARD_OK &&
        offset % sizeof(uint64_t) == 0)
        own_state_map(own_state_find(ow, id.shard), fd, offset, length, error);
    copy_close(source);
    return ONWARD_OK;
}

static uint64_t ragged_piece_bytes(uint64_t length, uint64_t offset)
{
    return length - offset < PIECE_BYTES ? length - offset : PIECE_BYTES;
}

static void read_ragged(struct bringing *bringing, uint64_t length, uint64_t offset, char *data)
{
    struct checkpoint_array array = bringing->ow->arrays[0];
    const struct onward_slab whole = slab_whole(1, &length);
    const struct onward_slab piece =
        slab_rows(1, &length, offset, ragged_piece_bytes(length, offset));
    uint64_t got = 0;
    array.dims[0] = length;
    read_near(bringing, &array, 0, &whole, &piece, data, &got);
}

/* The receiver waits, so even a part without bytes takes one message. */
static int send_ragged(struct bringing *bringing, int receiver)
{
    uint64_t length = measure_near(bringing), sent = own_state_round_bytes(bringing->ow, length);
    int code = ONWARD_OK;
    for (uint64_t offset = 0; (offset == 0 || offset < sent) && code == ONWARD_OK;
         offset += PIECE_BYTES) {
        if (length > 0)
            read_ragged(bringing, length, offset, bringing->outgoing->bytes);
        if (offset == 0 && bringing->is_given_up) /* No rank may start from damaged bytes. */
            sent = 0;
        *bringing->outgoing = (struct piece){.ragged = {bringing->id.shard, sent, offset}};
        code = put_outgoing(bringing, receiver, ragged_piece_bytes(sent, offset));
    }
    return code;
}

/* A length of 0 stands for a copy that could not be used, which its reader reports. */
static void allocate_ragged(struct bringing *bringing, struct own_part *part, uint64_t length)
{
    if (length > 0 && own_state_expect(bringing->ow, part, length, &bringing->error) != ONWARD_OK)
        bringing->error.code = ONWARD_ERR_INPUT; /* A further pass would lack the memory too. */
}

static int take_piece(void *context)
{
    struct bringing *bringing = context;
    struct piece *piece = bringing->inbox.buffer;
    if (!bringing->ow->arrays[piece->index].is_ragged)
        return take_overlap(bringing, piece);
    uint64_t length = piece->ragged.length, offset = piece->ragged.offset;
    struct own_part *part = own_state_find(bringing->ow, (uint32_t)piece->ragged.rank);
    if (!part)
        return ONWARD_ERR_LOST;
    if (offset == 0)
        allocate_ragged(bringing, part, length);
    if (part->incoming)
        memcpy((char *)part->incoming + offset, piece->bytes, ragged_piece_bytes(length, offset));
    bringing->awaited -= length - offset <= PIECE_BYTES;
    return ONWARD_OK;
}

static int await_ragged(struct bringing *bringing)
{
    const struct copies_plan *plan = bringing->plan;
    const struct served_ranks *served = &bringing->ow->served;
    if (plan->state.shard_count != served_total(served, plan->size))
        return error_set(&bringing->ow->error, ONWARD_ERR_INPUT,
                         "the local copies are of %u ranks, expected %u", plan->state.shard_count,
                         served_total(served, plan->size));
    bringing->awaited +=
        plan->lineup_rank == served_worker(served, bringing->id.shard) && !bringing->is_near;
    return ONWARD_OK;
}

/* A rank's own state goes to that rank's worker as it is. */
static int bring_ragged(struct bringing *bringing)
{
    const struct copies_plan *plan = bringing->plan;
    if (bringing->holder != plan->rank)
        return ONWARD_OK;
    int32_t worker = served_worker(&bringing->ow->served, bringing->id.shard);
    int receiver = (int)(seats_of_rank(plan->seats, worker) - plan->seats->list);
    return shares_host(plan, plan->rank, receiver) ? ONWARD_OK : send_ragged(bringing, receiver);
}

static int read_unmapped(struct bringing *bringing)
{
    struct own_part *part =
        bringing->is_near ? own_state_find(bringing->ow, bringing->id.shard) : NULL;
    if (!part || part->incoming)
        return ONWARD_OK;
    uint64_t length = measure_near(bringing), wanted = own_state_round_bytes(bringing->ow, length);
    allocate_ragged(bringing, part, wanted);
    for (uint64_t offset = 0; part->incoming && offset < wanted; offset += PIECE_BYTES)
        read_ragged(bringing, length, offset, (char *)part->incoming + offset);
    return ONWARD_OK;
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
                       int (*visit_part)(struct portion *), int (*visit_ragged)(struct bringing *))
{
    const struct copies_plan *plan = bringing->plan;
    int code = ONWARD_OK;
    for (uint32_t shard = 0; shard < plan->state.shard_count && code == ONWARD_OK; shard++) {
        bringing->id.shard = shard;
        bringing->holder = plan->holders[shard];
        bringing->is_near = shares_host(plan, plan->rank, bringing->holder);
        bringing->is_given_up = false;
        bringing->source = NULL;
        for (uint32_t i = 0; i < bringing->ow->array_count && code == ONWARD_OK; i++)
            code = bringing->ow->arrays[i].is_ragged
                       ? visit_ragged(bringing)
                       : walk_array(bringing, i, &scratch[0], &scratch[1], visit_part);
        copy_close(bringing->source);
    }
    return code;
}

/* The first walk sends nothing, so every member meets a bad layout before anybody waits for it. The
 * change's watchdog bounds the wait. */
static int bring_shards(struct bringing *bringing, struct array_part *scratch)
{
    int code = walk_shards(bringing, scratch, await_part, await_ragged);
    if (code == ONWARD_OK)
        code = walk_shards(bringing, scratch, bring_part, bring_ragged);
    if (code == ONWARD_OK && own_state_loan(bringing->ow) &&
        !own_state_is_in_first_round(bringing->ow))
        code = own_state_for_each(bringing->ow, map_near, bringing, &(struct error){0});
    if (code == ONWARD_OK && own_state_is_used(bringing->ow))
        code = walk_shards(bringing, scratch, bring_part, read_unmapped);
    while (code == ONWARD_OK && bringing->awaited > 0)
        code = transport_take(bringing->ow->transport, &bringing->inbox);
    transport_close_inbox(bringing->ow->transport, &bringing->inbox);
    return code;
}

/* Returns ONWARD_OK if this member got all its elements, or else the reason. If every copy was
 * readable, missing elements mean that the program's layout for the old lineup has gaps. */
static int judge(struct onward *ow, const struct bringing *bringing)
{
    static const char advice[] = "the copies stay: resume with the program and the arguments of "
                                 "before, or with another --local-dir";
    const struct error *first = &bringing->error;
    if (first->code == ONWARD_ERR_INPUT)
        return error_set(&ow->error, first->code, "%.500s; %s", first->text, advice);
    if (bringing->failed > 1)
        return error_set(&ow->error, first->code,
                         "%u local copies cannot be used, the first: %.400s", bringing->failed,
                         first->text);
    if (first->code != ONWARD_OK)
        return error_set(&ow->error, first->code, "%s", first->text);
    if (bringing->plan->lineup_rank >= 0 && !own_state_is_used(ow) &&
        bringing->found != expected_elements(ow))
        return error_set(&ow->error, ONWARD_ERR_INPUT,
                         "local copies of step %lld: the parts that the program describes for %u "
                         "%ss lack elements; %s",
                         (long long)bringing->plan->state.step, bringing->plan->state.shard_count,
                         message_text(MESSAGE_WORKER_NOUN), advice);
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
