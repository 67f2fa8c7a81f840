/* snapshot.c - see snapshot.h. */
#include "apps/torchrun/snapshot.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/io/hash.h"

/* Each rank learns of all ranks' large blobs. Smaller ones are not worth an entry in that list. */
enum { LARGE_BYTES = 16384 };

/* One large blob of some rank. */
struct holding {
    uint64_t digest[2], size; /* size 0: the entry is unused */
    uint64_t index;           /* in its rank's table */
    int32_t rank, is_stored;
};

/* The large blobs of all ranks. Equal ones are adjacent, in the same order on every rank. */
struct holdings {
    struct holding *list;
    size_t count;
};

int snapshot_open(struct snapshot *snapshot, struct error *error)
{
    *snapshot = (struct snapshot){.fd = memfd_create("onward-snapshot", MFD_CLOEXEC)};
    return snapshot->fd >= 0
               ? ONWARD_OK
               : error_set_errno(error, ONWARD_ERR_MEMORY, errno, "the memory for a rank's state");
}

static int map(struct snapshot *snapshot, struct error *error)
{
    struct stat status;
    if (fstat(snapshot->fd, &status) != 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "the memory for a rank's state");
    if ((uint64_t)status.st_size == snapshot->mapped_bytes)
        return ONWARD_OK;
    if (snapshot->bytes)
        munmap(snapshot->bytes, snapshot->mapped_bytes);
    void *bytes =
        mmap(NULL, (size_t)status.st_size, PROT_READ | PROT_WRITE, MAP_SHARED, snapshot->fd, 0);
    snapshot->bytes = bytes == MAP_FAILED ? NULL : bytes;
    snapshot->mapped_bytes = snapshot->bytes ? (uint64_t)status.st_size : 0;
    return snapshot->bytes
               ? ONWARD_OK
               : error_set_errno(error, ONWARD_ERR_MEMORY, errno, "%lld bytes for a rank's state",
                                 (long long)status.st_size);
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

/* The caller frees all->list, also after an error. */
static int gather_holdings(const struct script_part *part, const struct team *team, int rank,
                           int ranks, struct holdings *all, struct error *error)
{
    int64_t most = 0, count = 0;
    for (uint64_t i = 0; i < part->blob_count; i++)
        most += part->blobs[i].size >= LARGE_BYTES;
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
        if (blob->size >= LARGE_BYTES)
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

/* The digest chooses the rank that stores a blob, so all ranks write about equally much. */
int snapshot_reduce(struct snapshot *snapshot, const struct team *team, int rank, int ranks,
                    uint64_t *size, struct error *error)
{
    struct holdings all = {0};
    int code = map(snapshot, error);
    if (code != ONWARD_OK)
        return code;
    struct script_part *part = (struct script_part *)snapshot->bytes;
    if (!script_part_is_whole(part, snapshot->mapped_bytes))
        return error_set(error, ONWARD_ERR_CORRUPT,
                         "the script's state: expected the format \"%s\"", SCRIPT_PART_MAGIC);
    for (struct script_blob *blob = part->blobs; blob < part->blobs + part->blob_count; blob++) {
        if (blob->size < LARGE_BYTES)
            continue;
        XXH128_hash_t digest = XXH3_128bits(snapshot->bytes + blob->offset, blob->size);
        blob->digest[0] = digest.low64;
        blob->digest[1] = digest.high64;
    }
    code = gather_holdings(part, team, rank, ranks, &all, error);
    for (size_t first = 0, count; code == ONWARD_OK && first < all.count; first += count) {
        const struct holding *equal = &all.list[first];
        count = count_equal(&all, first);
        for (size_t i = 0; equal->size > 0 && i < count; i++)
            if (equal[i].rank == rank && i != equal->digest[1] % count)
                part->blobs[equal[i].index].offset = 0;
    }
    free(all.list);
    close_gaps(part);
    *size = part->size;
    return code;
}

/* Gives every blob its room in the snapshot, and copies the bytes that the part has. */
static int spread(struct snapshot *snapshot, const struct script_part *part, struct error *error)
{
    uint64_t end = table_end(part);
    for (uint64_t i = 0; i < part->blob_count && end <= INT64_MAX / 2; i++)
        end = align(end) +
              (part->blobs[i].size < INT64_MAX / 2 ? part->blobs[i].size : INT64_MAX / 2);
    if (ftruncate(snapshot->fd, (off_t)align(end)) != 0)
        return error_set_errno(error, ONWARD_ERR_MEMORY, errno, "the memory for a rank's state");
    int code = map(snapshot, error);
    if (code != ONWARD_OK)
        return code;
    struct script_part *whole = memcpy(snapshot->bytes, part, table_end(part));
    whole->size = align(end);
    end = table_end(part);
    for (uint64_t i = 0; i < part->blob_count; i++) {
        whole->blobs[i].offset = align(end);
        end = align(end) + part->blobs[i].size;
        if (part->blobs[i].offset != 0)
            memcpy(snapshot->bytes + whole->blobs[i].offset,
                   (const char *)part + part->blobs[i].offset, part->blobs[i].size);
    }
    return ONWARD_OK;
}

/* Lists this rank's transfers in one group of equal blobs. Returns false if nobody has the bytes.
 */
static bool plan_transfers(const struct holding *equal, size_t count, int rank, char *bytes,
                           struct team_transfer *transfers, size_t *transfer_count)
{
    const struct script_blob *blobs = ((const struct script_part *)bytes)->blobs;
    const struct holding *source = equal;
    while (source < equal + count && !source->is_stored)
        source++;
    if (source == equal + count)
        return false;
    for (const struct holding *each = equal; each < equal + count; each++) {
        if (!each->is_stored && source->rank == rank)
            transfers[(*transfer_count)++] = (struct team_transfer){
                each->rank, true, bytes + blobs[source->index].offset, each->size};
        if (!each->is_stored && each->rank == rank)
            transfers[(*transfer_count)++] = (struct team_transfer){
                source->rank, false, bytes + blobs[each->index].offset, each->size};
    }
    return true;
}

static int fetch(struct snapshot *snapshot, const struct team *team, int rank,
                 const struct holdings *all, struct error *error)
{
    size_t transfer_count = 0;
    struct team_transfer *transfers = calloc(2 * all->count + 1, sizeof *transfers);
    if (!transfers)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory to fetch the tensors of other ranks");
    int code = ONWARD_OK;
    for (size_t first = 0, count; code == ONWARD_OK && first < all->count; first += count) {
        count = count_equal(all, first);
        if (all->list[first].size > 0 &&
            !plan_transfers(&all->list[first], count, rank, snapshot->bytes, transfers,
                            &transfer_count))
            code = error_set(
                error, ONWARD_ERR_CORRUPT,
                "the saved state lacks a tensor of rank %d: expected it in the part of some rank",
                all->list[first].rank);
    }
    if (code == ONWARD_OK && !team_exchange(team, transfers, transfer_count))
        code = ONWARD_ERR_LOST;
    free(transfers);
    return code;
}

int snapshot_restore(struct snapshot *snapshot, const struct team *team, int rank, int ranks,
                     const void *part, uint64_t size, struct error *error)
{
    struct holdings all = {0};
    if (!script_part_is_whole(part, size))
        return error_set(error, ONWARD_ERR_CORRUPT, "the saved state: expected the format \"%s\"",
                         SCRIPT_PART_MAGIC);
    int code = spread(snapshot, part, error);
    if (code == ONWARD_OK)
        code = gather_holdings(part, team, rank, ranks, &all, error);
    if (code == ONWARD_OK)
        code = fetch(snapshot, team, rank, &all, error);
    free(all.list);
    return code;
}
