/* part.c - see part.h. */
#include "fixed_ranks/block/part.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/checkpoint/script_part.h"

#define MANIFEST_HEAD "{\"block\": 1, \"program\": \""

enum { ITEMS_BLOB = SCRIPT_FIRST_DATA_BLOB, BLOB_COUNT };
enum { PREAMBLE_FD = 1 };               /* of a SCRIPT_WELCOME */
enum { PART_FD, ROLES_FD, FETCHED_FD }; /* of a SCRIPT_STATE */
enum { TABLE_BYTES = 2 * SCRIPT_PART_ALIGNMENT, MANIFEST_BYTES = 64, FIRST_GAP_BYTES = 4096 };
enum { PIECE_BYTES = 16 << 20 };

_Static_assert(sizeof(struct script_part) + BLOB_COUNT * sizeof(struct script_blob) == TABLE_BYTES,
               "the table ends where the first blob begins");

static uint64_t align(uint64_t size)
{
    return (size + SCRIPT_PART_ALIGNMENT - 1) / SCRIPT_PART_ALIGNMENT * SCRIPT_PART_ALIGNMENT;
}

void part_begin(struct part_writer *writer, struct wire_message *save)
{
    uint64_t gap_bytes = writer->gap_bytes ? writer->gap_bytes : FIRST_GAP_BYTES;
    *writer = (struct part_writer){
        .fd = wire_take_fd(save, 0), .gap_bytes = gap_bytes, .end = TABLE_BYTES + gap_bytes};
    memcpy(&writer->target, save->bytes, sizeof writer->target);
    wire_close_fds(save);
}

/* The unsynced pages of a file on a disk count as the job's memory. */
static void write_at(struct part_writer *writer, uint64_t offset, const char *bytes, uint64_t size)
{
    for (uint64_t done = 0; done < size && !writer->error_number;) {
        ssize_t count =
            pwrite(writer->fd, bytes + done, size - done < PIECE_BYTES ? size - done : PIECE_BYTES,
                   (off_t)(writer->target.offset + offset + done));
        if (count <= 0) {
            writer->error_number = count == 0 ? ENOSPC : errno == EINTR ? 0 : errno;
            continue;
        }
        done += (uint64_t)count;
        writer->unsynced_bytes += (uint64_t)count;
        if (writer->target.dirty_bytes && writer->unsynced_bytes >= writer->target.dirty_bytes) {
            writer->error_number = fdatasync(writer->fd) == 0 ? 0 : errno;
            writer->unsynced_bytes = 0;
        }
    }
}

void part_add(struct part_writer *writer, const void *bytes, uint64_t size)
{
    if (align(writer->end + size) <= writer->target.most_bytes)
        write_at(writer, writer->end, bytes, size);
    writer->end += size;
}

bool part_make_room(struct part_writer *writer, size_t record_bytes)
{
    if (MANIFEST_BYTES + align(record_bytes) <= writer->gap_bytes)
        return true;
    writer->gap_bytes = MANIFEST_BYTES + align(2 * record_bytes);
    writer->end = TABLE_BYTES + writer->gap_bytes;
    return false;
}

enum script_saved part_end(struct part_writer *writer, uint64_t program_digest, const void *record,
                           size_t record_bytes)
{
    static const char padding[SCRIPT_PART_ALIGNMENT];
    uint64_t items_at = TABLE_BYTES + writer->gap_bytes, record_at = items_at - align(record_bytes);
    bool fits = align(writer->end) <= writer->target.most_bytes;
    struct script_part *part = calloc(1, items_at);
    if (part) {
        char *manifest = (char *)part + TABLE_BYTES;
        *part = (struct script_part){SCRIPT_PART_MAGIC, fits ? align(writer->end) : TABLE_BYTES,
                                     BLOB_COUNT};
        part->blobs[SCRIPT_MANIFEST_BLOB] =
            (struct script_blob){.offset = fits * TABLE_BYTES, .size = record_at - TABLE_BYTES};
        part->blobs[SCRIPT_FILES_BLOB] =
            (struct script_blob){.offset = fits * record_at, .size = record_bytes};
        part->blobs[ITEMS_BLOB] =
            (struct script_blob){.offset = fits * items_at, .size = writer->end - items_at};
        int length = sprintf(manifest, MANIFEST_HEAD "%016" PRIx64 "\"}", program_digest);
        memset(manifest + length, ' ', record_at - TABLE_BYTES - (size_t)length);
        if (record)
            memcpy((char *)part + record_at, record, record_bytes);
        write_at(writer, writer->end, padding, fits ? align(writer->end) - writer->end : 0);
        write_at(writer, 0, (const char *)part, fits ? items_at : TABLE_BYTES);
    } else {
        writer->error_number = ENOMEM;
    }
    free(part);
    wire_close(&writer->fd);
    return writer->error_number ? SCRIPT_SAVED_NOTHING
           : fits               ? SCRIPT_SAVED_STATE
                                : SCRIPT_SAVED_TABLE;
}

/* ---- a restore ---- */

/* Returns the `size` bytes at `offset` of the file, or NULL. *left_bytes follow from there on. */
static const char *map(struct restored_part *restored, int index, int fd, uint64_t offset,
                       uint64_t *left_bytes)
{
    struct stat status;
    if (fstat(fd, &status) != 0 || (uint64_t)status.st_size <= offset)
        return NULL;
    char *base = mmap(NULL, (size_t)status.st_size, PROT_READ, MAP_SHARED, fd, 0);
    if (base == MAP_FAILED)
        return NULL;
    restored->mappings[index].base = base;
    restored->mappings[index].size = (size_t)status.st_size;
    *left_bytes = (uint64_t)status.st_size - offset;
    return base + offset;
}

/* Items that are equal on several ranks are stored once, and the member has fetched them. */
static const char *find_fetched(struct restored_part *restored, const struct wire_message *state,
                                uint64_t size)
{
    struct script_blob_role role;
    uint64_t left_bytes = 0;
    if (pread(state->fds[ROLES_FD], &role, sizeof role, ITEMS_BLOB * sizeof role) != sizeof role)
        return NULL;
    const char *items = map(restored, 2, state->fds[FETCHED_FD], role.fetched_offset, &left_bytes);
    return left_bytes >= size ? items : NULL;
}

int part_read_preamble(struct restored_part *restored, const struct wire_message *welcome,
                       struct error *error)
{
    uint64_t size = 0;
    char digest[17] = "";
    *restored = (struct restored_part){.is_restored = welcome->fds[PREAMBLE_FD] >= 0};
    if (!restored->is_restored)
        return ONWARD_OK;
    const char *bytes = map(restored, 0, welcome->fds[PREAMBLE_FD], 0, &size);
    const struct script_part *part = (const void *)bytes;
    if (!bytes)
        return error_set_errno(error, ONWARD_ERR_MEMORY, errno, "the saved state");
    if (script_part_preamble_bytes(part, size) == 0 || part->blob_count != BLOB_COUNT ||
        part->blobs[SCRIPT_MANIFEST_BLOB].size < MANIFEST_BYTES ||
        memcmp(bytes + part->blobs[SCRIPT_MANIFEST_BLOB].offset, MANIFEST_HEAD,
               strlen(MANIFEST_HEAD)) != 0)
        return error_set(error, ONWARD_ERR_CORRUPT,
                         "the saved state: expected that of a program with ONWARD_STATE");
    const struct script_blob *files = &part->blobs[SCRIPT_FILES_BLOB];
    memcpy(digest, bytes + part->blobs[SCRIPT_MANIFEST_BLOB].offset + strlen(MANIFEST_HEAD), 16);
    restored->program_digest = strtoull(digest, NULL, 16);
    restored->record = files->size ? bytes + files->offset : NULL;
    restored->record_bytes = files->size;
    return ONWARD_OK;
}

/* The member has checked that the part is whole, and begins with the preamble. */
int part_find_items(struct restored_part *restored, const struct wire_message *state,
                    struct error *error)
{
    uint64_t size = 0;
    const char *bytes = map(restored, 1, state->fds[PART_FD], (uint64_t)state->head.b, &size);
    if (!bytes)
        return error_set_errno(error, ONWARD_ERR_MEMORY, errno, "the saved state");
    const struct script_blob *items = &((const struct script_part *)bytes)->blobs[ITEMS_BLOB];
    restored->items = (struct items){items->offset ? bytes + items->offset
                                                   : find_fetched(restored, state, items->size),
                                     items->size};
    return restored->items.next ? ONWARD_OK
                                : error_set(error, ONWARD_ERR_CORRUPT,
                                            "the saved state: expected the items of another rank");
}

void part_release(struct restored_part *restored)
{
    for (size_t i = 0; i < sizeof restored->mappings / sizeof *restored->mappings; i++)
        if (restored->mappings[i].base)
            munmap(restored->mappings[i].base, restored->mappings[i].size);
    *restored = (struct restored_part){.record = NULL};
}
