/* snapshot.c - see snapshot.h. */
#include "fixed_ranks/member/snapshot.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "runtime/state/host_room.h"
#include "runtime/state/own_state.h"
#include "store/io/file.h"
#include "store/io/hash.h"

/* Each member learns of all ranks' large blobs. Smaller ones are not worth an entry there. */
enum { LARGE_BYTES = 16384 };

/* A blob of some rank that has a digest. */
struct holding {
    uint64_t digest[2], size; /* size 0: the entry is unused */
    uint64_t index;           /* in its rank's table */
    int32_t rank, is_stored;
    int32_t worker, part; /* that serves the rank, and the rank's place there */
};

/* The holdings of all ranks. Equal blobs are adjacent, in the same order on every member. */
struct holdings {
    struct holding *list;
    size_t count;
};

int snapshot_open(struct snapshot *snapshot, struct onward *ow)
{
    *snapshot = (struct snapshot){.fetched_fd = -1, .count = own_state_shard_count(ow)};
    for (uint32_t i = 0; i < snapshot->count; i++) {
        snapshot->ranks[i].number = (int32_t)own_state_shard(ow, i).index;
        if ((snapshot->ranks[i].roles_fd = memfd_create("onward-roles", MFD_CLOEXEC)) < 0)
            return error_set_errno(&ow->error, ONWARD_ERR_MEMORY, errno,
                                   "the memory for a rank's state");
    }
    return ONWARD_OK;
}

static bool has_same_bytes(const struct holding *one, const struct holding *other)
{
    return one->size == other->size && !memcmp(one->digest, other->digest, sizeof one->digest);
}

static int compare_holdings(const void *left, const void *right)
{
    const struct holding *a = left, *b = right;
    const uint64_t keys[][2] = {{a->digest[0], b->digest[0]},
                                {a->digest[1], b->digest[1]},
                                {a->size, b->size},
                                {(uint64_t)a->rank, (uint64_t)b->rank},
                                {a->index, b->index}};
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        if (keys[i][0] != keys[i][1])
            return keys[i][0] < keys[i][1] ? -1 : 1;
    return 0;
}

static bool has_digest(const struct script_blob *blob)
{
    return blob->size > 0 && (blob->digest[0] || blob->digest[1]);
}

/* Returns the number of this worker's holdings, and writes them unless `list` is NULL. */
static int64_t list_holdings(const struct snapshot *snapshot, int32_t worker, struct holding *list)
{
    int64_t count = 0;
    for (uint32_t part = 0; part < snapshot->count; part++) {
        const struct snapshot_rank *rank = &snapshot->ranks[part];
        for (uint64_t i = 0; i < rank->part->blob_count; i++) {
            const struct script_blob *blob = &rank->part->blobs[i];
            if (list && has_digest(blob))
                list[count] = (struct holding){.digest = {blob->digest[0], blob->digest[1]},
                                               .size = blob->size,
                                               .index = i,
                                               .rank = rank->number,
                                               .is_stored = blob->offset != 0,
                                               .worker = worker,
                                               .part = (int32_t)part};
            count += has_digest(blob);
        }
    }
    return count;
}

/* The caller frees all->list, also after an error. */
static int gather_holdings(const struct snapshot *snapshot, struct onward *ow,
                           const struct team *team, struct holdings *all)
{
    int64_t most = list_holdings(snapshot, ow->role.rank, NULL);
    if (!team_max(team, &most, 1))
        return ONWARD_ERR_LOST;
    struct holding *own =
        most < INT_MAX / (int64_t)sizeof *own ? calloc((size_t)most + 1, sizeof *own) : NULL;
    all->count = (size_t)most * (size_t)ow->role.size;
    all->list = own ? calloc(all->count + 1, sizeof *own) : NULL;
    if (!all->list) {
        free(own);
        return error_set(&ow->error, ONWARD_ERR_MEMORY,
                         "no memory to compare %zu tensors of the ranks", all->count);
    }
    list_holdings(snapshot, ow->role.rank, own);
    bool is_gathered = team_gather_all(team, own, (int)((size_t)most * sizeof *own), all->list);
    free(own);
    qsort(all->list, all->count, sizeof *all->list, compare_holdings);
    return is_gathered ? ONWARD_OK : ONWARD_ERR_LOST;
}

/* Returns how many entries from `first` on have the same bytes. */
static size_t count_equal(const struct holdings *all, size_t first)
{
    size_t count = 1;
    while (first + count < all->count &&
           has_same_bytes(&all->list[first], &all->list[first + count]))
        count++;
    return count;
}

static uint64_t align(uint64_t offset)
{
    return (offset + SCRIPT_PART_ALIGNMENT - 1) / SCRIPT_PART_ALIGNMENT * SCRIPT_PART_ALIGNMENT;
}

static uint64_t table_end(const struct script_part *part)
{
    return sizeof *part + part->blob_count * sizeof *part->blobs;
}

static void close_gaps(struct script_part *part)
{
    uint64_t end = table_end(part);
    for (struct script_blob *blob = part->blobs; blob < part->blobs + part->blob_count; blob++) {
        if (blob->offset == 0)
            continue;
        if (blob->offset > align(end)) {
            memmove((char *)part + align(end), (char *)part + blob->offset, blob->size);
            blob->offset = align(end);
        }
        end = blob->offset + blob->size;
    }
    part->size = align(end) < part->size ? align(end) : part->size;
}

static bool is_small(const struct script_part *part)
{
    uint64_t bytes = 0;
    for (uint64_t i = 0; i < part->blob_count && bytes < SCRIPT_LARGE_STATE_BYTES; i++)
        bytes += part->blobs[i].size < INT64_MAX ? part->blobs[i].size : INT64_MAX;
    return bytes < SCRIPT_LARGE_STATE_BYTES;
}

static void add_digests(struct script_part *part)
{
    for (struct script_blob *blob = part->blobs; blob < part->blobs + part->blob_count; blob++) {
        if (blob->size < LARGE_BYTES || blob->offset == 0 ||
            blob < part->blobs + SCRIPT_FIRST_DATA_BLOB)
            continue;
        XXH128_hash_t digest = XXH3_128bits((char *)part + blob->offset, blob->size);
        blob->digest[0] = digest.low64;
        blob->digest[1] = digest.high64;
    }
}

/* `what` names the part in an error. */
static int begin_roles(struct snapshot_rank *rank, const char *what, struct error *error)
{
    if (!script_part_is_whole(rank->part, rank->room_bytes))
        return error_set(error, ONWARD_ERR_CORRUPT, "%s of rank %d: expected the format \"%s\"",
                         what, rank->number, SCRIPT_PART_MAGIC);
    if (!(rank->roles = calloc(rank->part->blob_count + 1, sizeof *rank->roles)))
        return error_set(error, ONWARD_ERR_MEMORY, "no memory for the roles of a rank's tensors");
    for (uint64_t i = 0; i < rank->part->blob_count; i++)
        rank->roles[i].size = rank->part->blobs[i].size;
    return ONWARD_OK;
}

static int write_roles(struct snapshot_rank *rank, struct error *error)
{
    const struct script_part *part = rank->part;
    const struct script_blob_role *roles = rank->roles;
    size_t bytes = part->blob_count * sizeof *roles;
    bool writes_all = is_small(part);
    rank->next_bytes = align(table_end(part));
    for (uint64_t i = 0; i < part->blob_count; i++)
        rank->next_bytes += writes_all || roles[i].role != SCRIPT_OMITS ? align(roles[i].size) : 0;
    if (ftruncate(rank->roles_fd, (off_t)bytes) != 0)
        return error_set_errno(error, ONWARD_ERR_MEMORY, errno, "the roles of a rank's tensors");
    return file_write_at(rank->roles_fd, roles, bytes, 0, "the roles of a rank's tensors", error);
}

/* Frees the roles, and writes them first unless `code` is an error. Returns the first error. */
static int end_roles(struct snapshot *snapshot, int code, struct error *error)
{
    for (struct snapshot_rank *rank = snapshot->ranks; rank < snapshot->ranks + snapshot->count;
         rank++) {
        if (code == ONWARD_OK)
            code = write_roles(rank, error);
        free(rank->roles);
        rank->roles = NULL;
    }
    return code;
}

/* Returns the first of some equal blobs whose bytes a rank has, or NULL. */
static const struct holding *find_stored(const struct holding *equal, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (equal[i].is_stored)
            return &equal[i];
    return NULL;
}

static bool lacks_any(const struct holdings *all)
{
    for (size_t first = 0, count; first < all->count; first += count) {
        count = count_equal(all, first);
        if (all->list[first].size > 0 && !find_stored(&all->list[first], count))
            return true;
    }
    return false;
}

/* A stored blob stays where it is, so the parts keep their sizes. Among equal candidates the rank
 * with the lightest load stores it. After a snapshot that was not whole no stored blob is given up,
 * so that a few attempts always lead to a whole one. */
static void give_roles(const struct holding *equal, size_t count, int worker, bool is_whole,
                       uint64_t *loads, struct snapshot *snapshot)
{
    const struct holding *chosen = equal;
    for (const struct holding *each = equal; each < equal + count; each++)
        if (each->is_stored != chosen->is_stored ? each->is_stored
                                                 : loads[each->rank] < loads[chosen->rank])
            chosen = each;
    loads[chosen->rank] += chosen->size;
    for (const struct holding *each = equal; count > 1 && each < equal + count; each++)
        if (each->worker == worker)
            snapshot->ranks[each->part].roles[each->index].role =
                each == chosen || (each->is_stored && !is_whole) ? SCRIPT_STORES : SCRIPT_OMITS;
}

static int digest_part(void *ranks, uint32_t index, struct error *error)
{
    struct snapshot_rank *rank = (struct snapshot_rank *)ranks + index;
    int code = begin_roles(rank, "the state", error);
    if (code == ONWARD_OK && is_small(rank->part))
        add_digests(rank->part);
    return code;
}

static int drop_omitted(void *ranks, uint32_t index, struct error *error)
{
    const struct snapshot_rank *rank = (struct snapshot_rank *)ranks + index;
    const struct script_blob_role *roles = rank->roles;
    struct script_part *part = rank->part;
    (void)error;
    for (uint64_t i = 0; i < part->blob_count; i++)
        if (roles[i].role == SCRIPT_OMITS)
            part->blobs[i].offset = 0;
        else if (roles[i].role == SCRIPT_OWNS)
            memset(part->blobs[i].digest, 0, sizeof part->blobs[i].digest);
    close_gaps(part);
    return ONWARD_OK;
}

int snapshot_reduce(struct snapshot *snapshot, struct onward *ow, const struct team *team,
                    bool *is_whole)
{
    struct holdings all = {0};
    uint64_t *loads = calloc(served_total(&ow->served, (uint32_t)ow->role.size), sizeof *loads);
    if (!loads)
        return error_set(&ow->error, ONWARD_ERR_MEMORY, "no memory to compare the ranks");
    int code = background_for_each(snapshot->count, digest_part, snapshot->ranks, &ow->error);
    if (code == ONWARD_OK)
        code = gather_holdings(snapshot, ow, team, &all);
    *is_whole = *is_whole && code == ONWARD_OK && !lacks_any(&all);
    for (size_t first = 0, count; code == ONWARD_OK && first < all.count; first += count) {
        count = count_equal(&all, first);
        if (all.list[first].size > 0)
            give_roles(&all.list[first], count, ow->role.rank, *is_whole, loads, snapshot);
    }
    if (*is_whole)
        code = background_for_each(snapshot->count, drop_omitted, snapshot->ranks, &ow->error);
    free(all.list);
    free(loads);
    return end_roles(snapshot, code, &ow->error);
}

/* ---- a restore ---- */

struct fetching {
    struct onward *ow;
    struct snapshot_rank *ranks;
    struct holdings all;
    int32_t *heads; /* for each worker, the first worker of its host */
    size_t *served; /* for each such worker, one more than the last group that it has been given */
    char *fetched;  /* NULL while only the sizes are summed */
    uint64_t bytes; /* of the fetched blobs so far */
    int32_t *route; /* for one group: the worker that stores the blob, and then its receivers */
    size_t reach;   /* So many workers of each route have their blob before this round. */
    size_t longest_route;
    struct team_transfer *transfers;
    size_t transfer_count;
};

static void find_heads(const struct onward *ow, int32_t *heads)
{
    const struct seat *before = NULL;
    for (int32_t rank = 0; rank < ow->role.size; rank++) {
        const struct seat *seat = seats_of_rank(&ow->seats, rank);
        heads[rank] = before && !strcmp(before->host, seat->host) ? heads[rank - 1] : rank;
        before = seat;
    }
}

/* Each worker that has the blob passes it to one more. If the source served all hosts itself, its
 * connections and its time would grow with the hosts. */
static void plan_round(struct fetching *fetching, const struct holding *source, size_t length)
{
    const int32_t *route = fetching->route;
    int rank = fetching->ow->role.rank;
    char *fetched = fetching->fetched + fetching->bytes;
    struct script_part *part = fetching->ranks[source->part].part; /* if this is the source */
    for (size_t from = 0, to = fetching->reach; from < fetching->reach && to < length;
         from++, to++) {
        if (route[from] == rank)
            fetching->transfers[fetching->transfer_count++] = (struct team_transfer){
                route[to], true,
                from > 0 ? fetched : (char *)part + part->blobs[source->index].offset,
                source->size};
        if (route[to] == rank)
            fetching->transfers[fetching->transfer_count++] =
                (struct team_transfer){route[from], false, fetched, source->size};
    }
}

/* Plans one group of equal blobs. Of each host, one worker that lacks the blob receives it. A route
 * begins behind its source, so that all hosts share the sending. */
static void plan_group(struct fetching *fetching, size_t first, size_t count)
{
    const struct holding *equal = &fetching->all.list[first], *source = find_stored(equal, count);
    int rank = fetching->ow->role.rank;
    size_t length = 1;
    fetching->route[0] = source->worker;
    for (size_t i = 0; i < count; i++) {
        const struct holding *each = &equal[((size_t)(source - equal) + i) % count];
        int32_t head = fetching->heads[each->worker];
        if (each->worker == rank)
            fetching->ranks[each->part].roles[each->index] =
                (struct script_blob_role){each->size,
                                          !each->is_stored ? SCRIPT_OMITS
                                          : count > 1      ? SCRIPT_STORES
                                                           : SCRIPT_OWNS,
                                          fetching->bytes};
        if (each->is_stored || fetching->served[head] == first + 1)
            continue;
        fetching->served[head] = first + 1;
        fetching->route[length++] = each->worker;
    }
    if (length > fetching->longest_route)
        fetching->longest_route = length;
    if (fetching->fetched)
        plan_round(fetching, source, length);
    if (fetching->served[fetching->heads[rank]] == first + 1)
        fetching->bytes += align(equal->size);
}

static void plan_fetching(struct fetching *fetching)
{
    fetching->bytes = fetching->transfer_count = 0;
    memset(fetching->served, 0, (size_t)fetching->ow->role.size * sizeof *fetching->served);
    for (size_t first = 0, count; first < fetching->all.count; first += count) {
        count = count_equal(&fetching->all, first);
        if (fetching->all.list[first].size > 0)
            plan_group(fetching, first, count);
    }
}

/* The first worker of a host makes a file without a name. The others open it through /proc. */
static int share_file(struct snapshot *snapshot, const struct fetching *fetching,
                      const struct team *team)
{
    struct onward *ow = fetching->ow;
    char path[64];
    int32_t head = fetching->heads[ow->role.rank];
    uint64_t bytes = fetching->bytes + 1;
    if (head == ow->role.rank &&
        (snapshot->fetched_fd = host_room_open_scratch(ow, bytes, bytes, &ow->error)) < 0)
        return ONWARD_ERR_MEMORY;
    int32_t own[] = {getpid(), snapshot->fetched_fd};
    int32_t *all = calloc((size_t)ow->role.size, sizeof own);
    if (!all)
        return error_set(&ow->error, ONWARD_ERR_MEMORY, "no memory to restore the ranks");
    int code = team_gather_all(team, own, sizeof own, all) ? ONWARD_OK : ONWARD_ERR_LOST;
    snprintf(path, sizeof path, "/proc/%d/fd/%d", (int)all[2 * head], (int)all[2 * head + 1]);
    free(all);
    if (code == ONWARD_OK && head != ow->role.rank &&
        (snapshot->fetched_fd = open(path, O_RDWR | O_CLOEXEC)) < 0)
        return error_set_errno(&ow->error, ONWARD_ERR_IO, errno,
                               "%s: expected the restored state of rank %d", path,
                               served_next(&ow->served, head, -1));
    return code;
}

static int fetch(struct snapshot *snapshot, struct fetching *fetching, const struct team *team)
{
    struct onward *ow = fetching->ow;
    int64_t nothing = 0;
    find_heads(ow, fetching->heads);
    plan_fetching(fetching);
    uint64_t bytes = fetching->bytes + 1;
    int code = share_file(snapshot, fetching, team);
    if (code != ONWARD_OK)
        return code;
    fetching->fetched =
        mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, snapshot->fetched_fd, 0);
    if (fetching->fetched == MAP_FAILED)
        return error_set_errno(&ow->error, ONWARD_ERR_MEMORY, errno, "the tensors of other ranks");
    bool is_done = true;
    for (fetching->reach = 1; is_done && fetching->reach < fetching->longest_route;
         fetching->reach *= 2) {
        plan_fetching(fetching);
        is_done = team_exchange(team, fetching->transfers, fetching->transfer_count);
    }
    /* A script also reads the blobs that other workers of its host receive. */
    is_done = is_done && team_max(team, &nothing, 1);
    munmap(fetching->fetched, bytes);
    return is_done ? ONWARD_OK : ONWARD_ERR_LOST;
}

int snapshot_restore(struct snapshot *snapshot, struct onward *ow, const struct team *team)
{
    struct fetching fetching = {.ow = ow, .ranks = snapshot->ranks};
    int code = ONWARD_OK;
    for (uint32_t i = 0; i < snapshot->count && code == ONWARD_OK; i++)
        code = begin_roles(&snapshot->ranks[i], "the saved state", &ow->error);
    if (code == ONWARD_OK)
        code = gather_holdings(snapshot, ow, team, &fetching.all);
    if (code == ONWARD_OK && lacks_any(&fetching.all))
        code = error_set(&ow->error, ONWARD_ERR_CORRUPT,
                         "the saved state lacks a tensor: expected it in the part of some rank");
    fetching.heads = calloc((size_t)ow->role.size, sizeof *fetching.heads);
    fetching.served = calloc((size_t)ow->role.size, sizeof *fetching.served);
    fetching.route = calloc((size_t)ow->role.size + 1, sizeof *fetching.route);
    fetching.transfers = calloc(2 * fetching.all.count + 1, sizeof *fetching.transfers);
    if (code == ONWARD_OK)
        code = fetching.heads && fetching.served && fetching.route && fetching.transfers
                   ? fetch(snapshot, &fetching, team)
                   : error_set(&ow->error, ONWARD_ERR_MEMORY,
                               "no memory to fetch the tensors of other ranks");
    free(fetching.all.list);
    free(fetching.heads);
    free(fetching.served);
    free(fetching.route);
    free(fetching.transfers);
    return end_roles(snapshot, code, &ow->error);
}

void snapshot_end_restore(struct snapshot *snapshot)
{
    if (snapshot->fetched_fd >= 0)
        close(snapshot->fetched_fd);
    snapshot->fetched_fd = -1;
}
