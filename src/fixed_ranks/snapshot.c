/* snapshot.c - see snapshot.h. */
#include "fixed_ranks/snapshot.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "fixed_ranks/protocol.h"
#include "runtime/state/host_room.h"
#include "store/io/file.h"
#include "store/io/hash.h"

/* Each rank learns of all ranks' large blobs. Smaller ones are not worth an entry in that list. */
enum { LARGE_BYTES = 16384 };
/* The manifest and the record of the files come before it, and always stay in their part. */
enum { FIRST_DATA_BLOB = 2 };

/* A blob of some rank that has a digest. */
struct holding {
    uint64_t digest[2], size; /* size 0: the entry is unused */
    uint64_t index;           /* in its rank's table */
    int32_t rank, is_stored;
};

/* Those blobs of all ranks. Equal ones are adjacent, in the same order on every rank. */
struct holdings {
    struct holding *list;
    size_t count;
};

int snapshot_open(struct snapshot *snapshot, struct error *error)
{
    *snapshot = (struct snapshot){memfd_create("onward-roles", MFD_CLOEXEC), -1, 0};
    return snapshot->roles_fd >= 0
               ? ONWARD_OK
               : error_set_errno(error, ONWARD_ERR_MEMORY, errno, "the memory for a rank's state");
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

/* The caller frees all->list, also after an error. */
static int gather_holdings(const struct script_part *part, const struct team *team, int rank,
                           int ranks, struct holdings *all, struct error *error)
{
    int64_t most = 0, count = 0;
    for (uint64_t i = 0; i < part->blob_count; i++)
        most += has_digest(&part->blobs[i]);
    if (!team_max(team, &most, 1))
        return ONWARD_ERR_LOST;
    struct holding *own =
        most < INT_MAX / (int64_t)sizeof *own ? calloc((size_t)most + 1, sizeof *own) : NULL;
    all->count = (size_t)most * (size_t)ranks;
    all->list = own ? calloc(all->count + 1, sizeof *own) : NULL;
    if (!all->list) {
        free(own);
        return error_set(error, ONWARD_ERR_MEMORY, "no memory to compare %zu tensors of the ranks",
                         all->count);
    }
    for (uint64_t i = 0; i < part->blob_count; i++) {
        const struct script_blob *blob = &part->blobs[i];
        if (has_digest(blob))
            own[count++] = (struct holding){
                {blob->digest[0], blob->digest[1]}, blob->size, i, rank, blob->offset != 0};
    }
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
        if (blob->size < LARGE_BYTES || blob->offset == 0 || blob < part->blobs + FIRST_DATA_BLOB)
            continue;
        XXH128_hash_t digest = XXH3_128bits((char *)part + blob->offset, blob->size);
        blob->digest[0] = digest.low64;
        blob->digest[1] = digest.high64;
    }
}

/* Returns a role for each blob, or NULL with an error. */
static struct script_blob_role *begin_roles(const struct script_part *part, struct error *error)
{
    struct script_blob_role *roles = calloc(part->blob_count + 1, sizeof *roles);
    if (!roles)
        error_set(error, ONWARD_ERR_MEMORY, "no memory for the roles of a rank's tensors");
    for (uint64_t i = 0; roles && i < part->blob_count; i++)
        roles[i].size = part->blobs[i].size;
    return roles;
}

static int write_roles(struct snapshot *snapshot, const struct script_part *part,
                       const struct script_blob_role *roles, struct error *error)
{
    size_t bytes = part->blob_count * sizeof *roles;
    bool writes_all = is_small(part);
    snapshot->next_bytes = align(table_end(part));
    for (uint64_t i = 0; i < part->blob_count; i++)
        snapshot->next_bytes +=
            writes_all || roles[i].role != SCRIPT_OMITS ? align(roles[i].size) : 0;
    if (ftruncate(snapshot->roles_fd, (off_t)bytes) != 0)
        return error_set_errno(error, ONWARD_ERR_MEMORY, errno, "the roles of a rank's tensors");
    return file_write_at(snapshot->roles_fd, roles, bytes, 0, "the roles of a rank's tensors",
                         error);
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
static void give_roles(const struct holding *equal, size_t count, int rank, bool is_whole,
                       uint64_t *loads, struct script_blob_role *roles)
{
    const struct holding *chosen = equal;
    for (const struct holding *each = equal; each < equal + count; each++)
        if (each->is_stored != chosen->is_stored ? each->is_stored
                                                 : loads[each->rank] < loads[chosen->rank])
            chosen = each;
    loads[chosen->rank] += chosen->size;
    for (const struct holding *each = equal; count > 1 && each < equal + count; each++)
        if (each->rank == rank)
            roles[each->index].role =
                each == chosen || (each->is_stored && !is_whole) ? SCRIPT_STORES : SCRIPT_OMITS;
}

static void drop_omitted(struct script_part *part, const struct script_blob_role *roles)
{
    for (uint64_t i = 0; i < part->blob_count; i++)
        if (roles[i].role == SCRIPT_OMITS)
            part->blobs[i].offset = 0;
        else if (roles[i].role == SCRIPT_OWNS)
            memset(part->blobs[i].digest, 0, sizeof part->blobs[i].digest);
    close_gaps(part);
}

int snapshot_reduce(struct snapshot *snapshot, struct onward *ow, const struct team *team,
                    struct script_part *part, uint64_t room_bytes, bool *is_whole)
{
    struct holdings all = {0};
    if (!script_part_is_whole(part, room_bytes))
        return error_set(&ow->error, ONWARD_ERR_CORRUPT,
                         "the script's state: expected the format \"%s\"", SCRIPT_PART_MAGIC);
    if (is_small(part))
        add_digests(part);
    uint64_t *loads = calloc((size_t)ow->role.size, sizeof *loads);
    struct script_blob_role *roles = begin_roles(part, &ow->error);
    int code = roles && loads
                   ? gather_holdings(part, team, ow->role.rank, ow->role.size, &all, &ow->error)
                   : error_set(&ow->error, ONWARD_ERR_MEMORY, "no memory to compare the ranks");
    *is_whole = *is_whole && code == ONWARD_OK && !lacks_any(&all);
    for (size_t first = 0, count; code == ONWARD_OK && first < all.count; first += count) {
        count = count_equal(&all, first);
        if (all.list[first].size > 0)
            give_roles(&all.list[first], count, ow->role.rank, *is_whole, loads, roles);
    }
    if (*is_whole)
        drop_omitted(part, roles);
    if (code == ONWARD_OK)
        code = write_roles(snapshot, part, roles, &ow->error);
    free(all.list);
    free(roles);
    free(loads);
    return code;
}

/* ---- a restore ---- */

struct fetching {
    struct onward *ow;
    const struct script_part *part;
    struct holdings all;
    struct script_blob_role *roles;
    int32_t *heads; /* for each rank, the first rank of its host */
    size_t *served; /* for each such rank, one more than the last group that it has been given */
    char *fetched;  /* NULL while only the sizes are summed */
    uint64_t bytes; /* of the fetched blobs so far */
    int32_t *route; /* for one group: the rank that stores the blob, and then its receivers */
    size_t reach;   /* So many ranks of each route have their blob before this round. */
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

/* Each rank that has the blob passes it to one more. If the source served all hosts itself, its
 * connections and its time would grow with the hosts. */
static void plan_round(struct fetching *fetching, const struct holding *source, size_t length)
{
    const int32_t *route = fetching->route;
    int rank = fetching->ow->role.rank;
    char *fetched = fetching->fetched + fetching->bytes;
    for (size_t from = 0, to = fetching->reach; from < fetching->reach && to < length;
         from++, to++) {
        if (route[from] == rank)
            fetching->transfers[fetching->transfer_count++] = (struct team_transfer){
                route[to], true,
                from > 0 ? fetched
                         : (char *)fetching->part + fetching->part->blobs[source->index].offset,
                source->size};
        if (route[to] == rank)
            fetching->transfers[fetching->transfer_count++] =
                (struct team_transfer){route[from], false, fetched, source->size};
    }
}

/* Plans one group of equal blobs. Of each host, one rank that lacks the blob receives it. A route
 * begins behind its source, so that all hosts share the sending. */
static void plan_group(struct fetching *fetching, size_t first, size_t count)
{
    const struct holding *equal = &fetching->all.list[first], *source = find_stored(equal, count);
    int rank = fetching->ow->role.rank;
    size_t length = 1;
    fetching->route[0] = source->rank;
    for (size_t i = 0; i < count; i++) {
        const struct holding *each = &equal[((size_t)(source - equal) + i) % count];
        int32_t head = fetching->heads[each->rank];
        if (each->rank == rank)
            fetching->roles[each->index] = (struct script_blob_role){each->size,
                                                                     !each->is_stored ? SCRIPT_OMITS
                                                                     : count > 1 ? SCRIPT_STORES
                                                                                 : SCRIPT_OWNS,
                                                                     fetching->bytes};
        if (each->is_stored || fetching->served[head] == first + 1)
            continue;
        fetching->served[head] = first + 1;
        fetching->route[length++] = each->rank;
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

/* The first rank of a host makes the file, which has no name. The others open it through /proc. */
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
                               "%s: expected the restored state of rank %d", path, (int)head);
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
    /* A script also reads the blobs that other ranks of its host receive. */
    is_done = is_done && team_max(team, &nothing, 1);
    munmap(fetching->fetched, bytes);
    return is_done ? write_roles(snapshot, fetching->part, fetching->roles, &ow->error)
                   : ONWARD_ERR_LOST;
}

int snapshot_restore(struct snapshot *snapshot, struct onward *ow, const struct team *team,
                     const struct script_part *part, uint64_t room_bytes)
{
    struct fetching fetching = {.ow = ow, .part = part};
    if (!script_part_is_whole(part, room_bytes))
        return error_set(&ow->error, ONWARD_ERR_CORRUPT,
                         "the saved state: expected the format \"%s\"", SCRIPT_PART_MAGIC);
    int code = gather_holdings(part, team, ow->role.rank, ow->role.size, &fetching.all, &ow->error);
    if (code == ONWARD_OK && lacks_any(&fetching.all))
        code = error_set(&ow->error, ONWARD_ERR_CORRUPT,
                         "the saved state lacks a tensor: expected it in the part of some rank");
    fetching.roles = begin_roles(part, NULL);
    fetching.heads = calloc((size_t)ow->role.size, sizeof *fetching.heads);
    fetching.served = calloc((size_t)ow->role.size, sizeof *fetching.served);
    fetching.route = calloc((size_t)ow->role.size + 1, sizeof *fetching.route);
    fetching.transfers = calloc(2 * fetching.all.count + 1, sizeof *fetching.transfers);
    if (code == ONWARD_OK)
        code = fetching.roles && fetching.heads && fetching.served && fetching.route &&
                       fetching.transfers
                   ? fetch(snapshot, &fetching, team)
                   : error_set(&ow->error, ONWARD_ERR_MEMORY,
                               "no memory to fetch the tensors of other ranks");
    free(fetching.all.list);
    free(fetching.roles);
    free(fetching.heads);
    free(fetching.served);
    free(fetching.route);
    free(fetching.transfers);
    return code;
}

void snapshot_end_restore(struct snapshot *snapshot)
{
    if (snapshot->fetched_fd >= 0)
        close(snapshot->fetched_fd);
    snapshot->fetched_fd = -1;
}
