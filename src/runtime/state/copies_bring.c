/* copies_bring.c - redistributes the copies on several hosts to a new lineup; see copies.h.
 *
 * A layout follows from rank and size, so every member can compute what each shard holds and each
 * worker needs. Workers read the copies on their own host. A shard's holder sends workers on other
 * hosts the elements that they need. All members take the shards in the same order, which prevents
 * deadlock. Data travels in pieces, so two buffers of PIECE_BYTES suffice for any state. */
#include "runtime/state/copies.h"

#include <stdlib.h>
#include <string.h>

#include "runtime/state/shards.h"
#include "runtime/state/state.h"
#include "store/checkpoint/slab.h"

enum { PIECE_BYTES = 4 << 20 };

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
    char *dense, *packed; /* a piece as stored, and the elements that one worker needs */
    uint64_t found;       /* elements that this member got, of all shards and arrays */
    uint32_t failed;      /* copies that could not be used */
    bool has_waited;      /* the pause before a second read is already spent */
    struct error error;   /* the error to report, see weight() */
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

/* Transfers the overlap of `piece` and `wanted` between hosts, in the order of slab_walk. Sends
 * from bringing->dense if data is NULL, and otherwise receives into data. */
static int exchange(struct bringing *bringing, const struct checkpoint_array *array,
                    const struct onward_slab *piece, const struct onward_slab *wanted, int peer,
                    void *data)
{
    struct transport *transport = bringing->ow->transport;
    struct slab_overlap overlap;
    struct packing packing = {bringing->dense, data, bringing->packed,
                              handle_type_bytes(array->type)};
    int code = slab_meet(piece, wanted, array->ndims, array->dims, &overlap, &bringing->ow->error);
    uint64_t bytes = overlap.elements * packing.type_bytes;
    if (code == ONWARD_OK && bytes > 0 && !data) {
        slab_walk(&overlap, pack, &packing);
        code = transport_put(transport, peer, bringing->packed, bytes);
    } else if (code == ONWARD_OK && bytes > 0) {
        code = transport_take(transport, peer, bringing->packed, bytes);
        slab_walk(&overlap, unpack, &packing);
        bringing->found += overlap.elements;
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

/* Sends each worker on another host the elements that it needs from a piece. */
static int send_piece(const struct portion *portion, const struct onward_slab *piece)
{
    struct bringing *bringing = portion->bringing;
    struct onward *ow = bringing->ow;
    const struct copies_plan *plan = bringing->plan;
    const struct checkpoint_array *array = &ow->arrays[portion->index];
    struct array_part *wanted = portion->wanted;
    bool is_read = false;
    uint64_t got = 0;
    int code = ONWARD_OK;
    for (uint32_t i = 0; i < plan->seats->count && code == ONWARD_OK; i++) {
        if (plan->seats->list[i].rank < 0 || shares_host(plan, plan->rank, (int)i))
            continue;
        if (!is_read) /* receivers wait, so bytes are sent even if the read fails */
            read_near(bringing, array, portion->number, portion->part, piece, bringing->dense,
                      &got);
        is_read = true;
        code = want(ow, portion->index, plan->seats->list[i].rank, plan, wanted);
        for (uint32_t k = 0; k < wanted->slab_count && code == ONWARD_OK; k++)
            code = exchange(bringing, array, piece, &wanted->slabs[k], (int)i, NULL);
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

/* Receives this worker's elements of a piece from another host. If piece is NULL, reads them from
 * the part on this host. */
static int take(const struct portion *portion, const struct onward_slab *piece)
{
    struct bringing *bringing = portion->bringing;
    struct onward_slab whole;
    struct checkpoint_array array = incoming_array(bringing->ow, portion->index, &whole);
    char *data = array.data;
    int code = ONWARD_OK;
    for (uint32_t i = 0; i < array.slab_count && code == ONWARD_OK; i++) {
        const struct onward_slab *wanted = &array.slabs[i];
        if (piece)
            code = exchange(bringing, &array, piece, wanted, bringing->holder, data);
        else
            read_near(bringing, &array, portion->number, portion->part, wanted, data,
                      &bringing->found);
        data += slab_elements(wanted, array.ndims, array.dims) * handle_type_bytes(array.type);
    }
    return code;
}

static int bring_piece(void *context, const struct onward_slab *piece)
{
    const struct portion *portion = context;
    const struct bringing *bringing = portion->bringing;
    return bringing->holder == bringing->plan->rank ? send_piece(portion, piece)
                                                    : take(portion, piece);
}

static int bring_part(struct portion *portion)
{
    const struct bringing *bringing = portion->bringing;
    const struct checkpoint_array *array = &bringing->ow->arrays[portion->index];
    bool is_holder = bringing->holder == bringing->plan->rank;
    bool takes = bringing->plan->lineup_rank >= 0;
    int code = ONWARD_OK;
    if (is_holder || (takes && !bringing->is_near))
        code = slab_cut(portion->part, array->ndims, array->dims,
                        PIECE_BYTES / handle_type_bytes(array->type), bring_piece, portion);
    if (code == ONWARD_OK && takes && bringing->is_near)
        code = take(portion, NULL);
    return code;
}

/* Distributes a shard's parts of one array to the workers that need them. */
static int bring_array(struct bringing *bringing, uint32_t index, struct array_part *held,
                       struct array_part *scratch)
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
        code = bring_part(&portion);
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

/* A script reads its state from the copy itself, which takes no further memory. Returns false if
 * the part has to be read, which also reports whatever has gone wrong here. */
static bool map_near(struct bringing *bringing, uint64_t length)
{
    struct onward *ow = bringing->ow;
    struct error error = {0};
    uint64_t offset = 0;
    int fd = -1;
    if (copy_locate(bringing->source, ow->arrays, length, &fd, &offset, &error) != ONWARD_OK ||
        offset % sizeof(uint64_t) != 0 ||
        own_state_map(ow, fd, offset, length, &error) != ONWARD_OK)
        return false;
    bringing->found = length;
    return true;
}

/* Moves a ragged part. `data` is NULL for a sender, and for a receiver without memory. */
static int move_ragged(struct bringing *bringing, uint64_t length, char *data, int receiver)
{
    struct onward *ow = bringing->ow;
    struct checkpoint_array array = ow->arrays[0];
    const struct onward_slab whole = slab_whole(1, &length);
    int code = ONWARD_OK;
    array.dims[0] = length;
    for (uint64_t done = 0, got = 0; done < length && code == ONWARD_OK; done += PIECE_BYTES) {
        uint64_t size = length - done < PIECE_BYTES ? length - done : PIECE_BYTES;
        const struct onward_slab piece = slab_rows(1, &length, done, size);
        char *buffer = data ? data + done : bringing->dense;
        if (bringing->is_near)
            read_near(bringing, &array, 0, &whole, &piece, buffer, &got);
        else
            code = transport_take(ow->transport, bringing->holder, buffer, size);
        if (receiver != bringing->plan->rank)
            code = transport_put(ow->transport, receiver, buffer, size);
    }
    return code;
}

/* A rank's own state goes to that rank as it is, with its length ahead of it. */
static int bring_ragged(struct bringing *bringing)
{
    struct onward *ow = bringing->ow;
    const struct copies_plan *plan = bringing->plan;
    if (plan->state.shard_count != plan->size)
        return error_set(&ow->error, ONWARD_ERR_INPUT,
                         "the local copies are of %u ranks, expected %u", plan->state.shard_count,
                         plan->size);
    bool takes = plan->lineup_rank == (int)bringing->id.shard;
    if (!takes && bringing->holder != plan->rank)
        return ONWARD_OK;
    int receiver = (int)(seats_of_rank(plan->seats, (int)bringing->id.shard) - plan->seats->list);
    if (!takes && shares_host(plan, plan->rank, receiver))
        return ONWARD_OK;
    uint64_t length = bringing->is_near ? measure_near(bringing) : 0;
    int code = !takes ? transport_put(ow->transport, receiver, &length, sizeof length)
               : bringing->is_near
                   ? ONWARD_OK
                   : transport_take(ow->transport, bringing->holder, &length, sizeof length);
    if (code != ONWARD_OK)
        return code;
    if (takes && length > 0 && bringing->is_near && own_state_loan(ow) &&
        map_near(bringing, length))
        return ONWARD_OK;
    uint32_t ranks_on_host = seats_count_workers(plan->seats, ow->host);
    char *data =
        takes && length > 0 ? own_state_expect(ow, length, ranks_on_host, &bringing->error) : NULL;
    if (takes) /* The reader reports a copy that it could not use. */
        bringing->found = shards_incoming_elements(ow, 0);
    if (takes && length > 0 && !data) /* A further pass would lack the memory too. */
        bringing->error.code = ONWARD_ERR_INPUT;
    return move_ragged(bringing, length, data, receiver);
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

static int bring_shards(struct bringing *bringing, struct array_part *scratch)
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
                       ? bring_ragged(bringing)
                       : bring_array(bringing, i, &scratch[0], &scratch[1]);
        copy_close(bringing->source);
    }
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
    if (bringing->plan->lineup_rank >= 0 && bringing->found != expected_elements(ow))
        return error_set(&ow->error, ONWARD_ERR_INPUT,
                         "local copies of step %lld: the parts that the program describes for %u "
                         "workers lack elements; %s",
                         (long long)bringing->plan->state.step, bringing->plan->state.shard_count,
                         advice);
    return ONWARD_OK;
}

int copies_bring(struct onward *ow, const struct copies_plan *plan)
{
    struct bringing bringing = {.ow = ow, .plan = plan, .id = plan->state};
    struct array_part *scratch = calloc(2, sizeof *scratch);
    bringing.dense = calloc(1, PIECE_BYTES);
    bringing.packed = malloc(PIECE_BYTES);
    bool has_room = scratch && bringing.dense && bringing.packed;
    int code = has_room ? bring_shards(&bringing, scratch) : ONWARD_ERR_MEMORY;
    free(bringing.dense);
    free(bringing.packed);
    free(scratch);
    if (code == ONWARD_ERR_INPUT) /* all members meet the same bad layout, so none waits */
        return code;
    return code == ONWARD_OK ? judge(ow, &bringing) : ONWARD_ERR_LOST;
}
