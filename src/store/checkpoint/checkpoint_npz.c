/* checkpoint_npz.c - writes a checkpoint as an .npz file, which numpy.load reads.
 *
 * An .npz file is a ZIP archive of .npy files. They are uncompressed, so each array is read from
 * the shards straight into a mapping of the file. All sizes and offsets are in ZIP64's fields, as
 * numpy writes them; a field of padding brings each array to a multiple of 64 bytes. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include <zlib.h>

#include "store/checkpoint/checkpoint_frozen.h"
#include "store/checkpoint/checkpoint_internal.h"
#include "store/io/file.h"
#include "store/io/h5.h"

enum {
    ALIGNMENT = 64,
    NPY_BYTES = 256, /* the .npy header, with room for 8 extents */
    LOCAL_BYTES = 30,
    CENTRAL_BYTES = 46,
    SIZES_BYTES = 20, /* the ZIP64 extra field with both sizes */
    PLACE_BYTES = 28, /* the ZIP64 extra field with both sizes and the entry's offset */
    PADDING_BYTES = 4,
    END_BYTES = 56 + 20 + 22, /* the ZIP64 end record, its locator, and the classic end record */
    VERSION_ZIP64 = 45,
    ENTRY_NAME_BYTES = CHECKPOINT_NAME_BYTES + 4
};

struct entry {
    char name[ENTRY_NAME_BYTES];
    uint64_t offset, content, size; /* the entry's offset, then its .npy file's offset and size */
    uint64_t padding;
    uint32_t crc;
};

static void put(unsigned char **at, uint64_t value, int bytes)
{
    for (int i = 0; i < bytes; i++)
        *(*at)++ = (unsigned char)(value >> (8 * i));
}

/* The header reads {'descr': '<f4', 'fortran_order': False, 'shape': (3, 4), }, padded with blanks
 * and ended by a newline. */
static void write_npy_head(const struct checkpoint_array *array, char *head)
{
    static const char *const types[] = {
        [ONWARD_FLOAT] = "<f4", [ONWARD_DOUBLE] = "<f8", [ONWARD_INT32] = "<i4",
        [ONWARD_INT64] = "<i8", [ONWARD_UINT64] = "<u8", [ONWARD_BYTE] = "|u1"};
    enum { BEFORE = 10 };
    const uint16_t length = NPY_BYTES - BEFORE;
    size_t used = BEFORE;
    memcpy(head, "\x93NUMPY\x01\x00", 8);
    head[8] = (char)(length & 0xff);
    head[9] = (char)(length >> 8);
    used +=
        (size_t)snprintf(head + used, NPY_BYTES - used,
                         "{'descr': '%s', 'fortran_order': False, 'shape': (", types[array->type]);
    for (int i = 0; i < array->ndims; i++)
        used += (size_t)snprintf(head + used, NPY_BYTES - used, "%" PRIu64 ", ", array->dims[i]);
    used += (size_t)snprintf(head + used, NPY_BYTES - used, "), }");
    memset(head + used, ' ', NPY_BYTES - used);
    head[NPY_BYTES - 1] = '\n';
}

/* Assigns the offsets of all entries, and returns the offset of the central directory. */
static uint64_t lay_out(const struct checkpoint_array *arrays, uint32_t count,
                        struct entry *entries)
{
    uint64_t at = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct entry *entry = &entries[i];
        uint64_t bytes = 0;
        snprintf(entry->name, sizeof entry->name, "%s.npy", arrays[i].name);
        h5_array_bytes(arrays[i].type, arrays[i].ndims, arrays[i].dims, &bytes);
        uint64_t head = LOCAL_BYTES + strlen(entry->name) + SIZES_BYTES + PADDING_BYTES;
        entry->offset = at;
        entry->padding = (ALIGNMENT - (at + head) % ALIGNMENT) % ALIGNMENT;
        entry->content = at + head + entry->padding;
        entry->size = NPY_BYTES + bytes;
        at = entry->content + entry->size;
    }
    return at;
}

/* Writes the fields that a ZIP entry's local header and its directory record share. */
static void put_entry(unsigned char **at, const struct entry *entry)
{
    put(at, VERSION_ZIP64, 2);
    put(at, 0, 4);          /* no flags, no compression */
    put(at, 0x00210000, 4); /* 1980-01-01, so that the bytes depend on the arrays alone */
    put(at, entry->crc, 4);
    put(at, 0xffffffffffffffff, 8); /* both sizes are in the field of ZIP64 */
    put(at, strlen(entry->name), 2);
}

static void put_name(unsigned char **at, const struct entry *entry)
{
    memcpy(*at, entry->name, strlen(entry->name));
    *at += strlen(entry->name);
}

static void put_local(unsigned char *at, const struct entry *entry)
{
    put(&at, 0x04034b50, 4);
    put_entry(&at, entry);
    put(&at, SIZES_BYTES + PADDING_BYTES + entry->padding, 2);
    put_name(&at, entry);
    put(&at, 1, 2);
    put(&at, SIZES_BYTES - 4, 2);
    put(&at, entry->size, 8);
    put(&at, entry->size, 8);
    put(&at, 0xd935, 2); /* the ID of a padding field, which readers skip */
    put(&at, entry->padding, 2);
}

static void put_central(unsigned char **at, const struct entry *entry)
{
    put(at, 0x02014b50, 4);
    put(at, VERSION_ZIP64, 2);
    put_entry(at, entry);
    put(at, PLACE_BYTES, 2);
    put(at, 0, 2 + 2 + 2);
    put(at, 0, 4);
    put(at, 0xffffffff, 4);
    put_name(at, entry);
    put(at, 1, 2);
    put(at, PLACE_BYTES - 4, 2);
    put(at, entry->size, 8);
    put(at, entry->size, 8);
    put(at, entry->offset, 8);
}

static void put_end(unsigned char *at, uint64_t begin, uint64_t end, uint32_t count)
{
    put(&at, 0x06064b50, 4);
    put(&at, 56 - 12, 8);
    put(&at, VERSION_ZIP64, 2);
    put(&at, VERSION_ZIP64, 2);
    put(&at, 0, 8);
    put(&at, count, 8);
    put(&at, count, 8);
    put(&at, end - begin, 8);
    put(&at, begin, 8);
    put(&at, 0x07064b50, 4);
    put(&at, 0, 4);
    put(&at, end, 8);
    put(&at, 1, 4);
    put(&at, 0x06054b50, 4);
    put(&at, 0, 4);
    put(&at, 0xffffffffffffffff, 8); /* the real counts and sizes are in the ZIP64 end record */
    put(&at, 0xffffffff, 4);
    put(&at, 0, 2);
}

static int fill(const char *run, int64_t step, struct checkpoint_array *arrays, uint32_t count,
                struct entry *entries, unsigned char *bytes, struct error *error)
{
    for (uint32_t i = 0; i < count; i++) {
        arrays[i].data = bytes + entries[i].content + NPY_BYTES;
        arrays[i].sharded = false; /* read the whole array */
    }
    int code = frozen_read_all(run, step, arrays, count, error);
    for (uint32_t i = 0; i < count && code == ONWARD_OK; i++) {
        struct entry *entry = &entries[i];
        write_npy_head(&arrays[i], (char *)bytes + entry->content);
        entry->crc = (uint32_t)crc32_z(0, bytes + entry->content, entry->size);
        put_local(bytes + entry->offset, entry);
    }
    return code;
}

int checkpoint_write_npz(const char *run, int64_t step, struct checkpoint_array *arrays,
                         uint32_t array_count, int fd, const char *path, struct error *error)
{
    struct entry *entries = calloc((size_t)array_count + 1, sizeof *entries);
    char *bytes = NULL;
    size_t size = 0;
    if (!entries)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to write it", path);
    uint64_t begin = lay_out(arrays, array_count, entries), end = begin;
    for (uint32_t i = 0; i < array_count; i++)
        end += CENTRAL_BYTES + strlen(entries[i].name) + PLACE_BYTES;
    int code = ftruncate(fd, (off_t)(end + END_BYTES)) == 0
                   ? file_map_reserved(fd, path, &bytes, &size, error)
                   : error_set(error, ONWARD_ERR_IO, "%s: cannot write: %m", path);
    if (code == ONWARD_OK) {
        code = fill(run, step, arrays, array_count, entries, (unsigned char *)bytes, error);
        unsigned char *at = (unsigned char *)bytes + begin;
        for (uint32_t i = 0; i < array_count && code == ONWARD_OK; i++)
            put_central(&at, &entries[i]);
        put_end((unsigned char *)bytes + end, begin, end, array_count);
        munmap(bytes, size);
    }
    free(entries);
    return code;
}
