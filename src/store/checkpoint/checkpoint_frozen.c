/* checkpoint_frozen.c - see checkpoint_frozen.h. */
#include "store/checkpoint/checkpoint_frozen.h"

#include <endian.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#include "store/checkpoint/checkpoint_text.h"
#include "store/io/file.h"
#include "store/io/h5.h"

enum { NAME_DIGITS = 32, PIECE_BYTES = 1 << 16 };
static const char prefix[] = "kept.frozen/";

static int read_file(FILE *file, const char *path, uint64_t bytes, frozen_take *take, void *context,
                     struct error *error)
{
    unsigned char piece[PIECE_BYTES];
    uint32_t checksum = 0, stored = 0;
    for (uint64_t at = 0; at < bytes && !feof(file) && !ferror(file); at += sizeof piece) {
        size_t size = fread(piece, 1, bytes - at < sizeof piece ? bytes - at : sizeof piece, file);
        checksum = (uint32_t)crc32_z(checksum, piece, size);
        int code = take ? take(context, piece, size, at) : ONWARD_OK;
        if (code != ONWARD_OK)
            return code;
    }
    bool is_whole = fread(&stored, sizeof stored, 1, file) == 1 && le32toh(stored) == checksum &&
                    getc(file) == EOF;
    if (ferror(file))
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s: cannot read", path);
    return is_whole ? ONWARD_OK
                    : error_set(error, ONWARD_ERR_CORRUPT,
                                "%.600s: these frozen weights are damaged. Delete the file: a "
                                "program that has the same weights writes it again",
                                path);
}

int frozen_read(const char *run, const char *name, uint64_t bytes, frozen_take *take, void *context,
                struct error *error)
{
    char path[PATH_MAX], relative[NAME_DIGITS + 16];
    if (strlen(name) != NAME_DIGITS || strspn(name, "0123456789abcdef") != NAME_DIGITS)
        return error_set(error, ONWARD_ERR_CORRUPT,
                         "%s: a checkpoint has frozen weights without a usable name", run);
    snprintf(relative, sizeof relative, "ckpt/frozen/%.32s", name);
    int code = file_join(path, sizeof path, run, relative, error);
    if (code != ONWARD_OK)
        return code;
    FILE *file = fopen(path, "re");
    if (!file)
        return error_set_errno(error, errno == ENOENT ? ONWARD_ERR_CORRUPT : ONWARD_ERR_IO, errno,
                               "%s: expected frozen weights", path);
    code = read_file(file, path, bytes, take, context, error);
    fclose(file);
    return code;
}

/* Equal tensors share a file, which is listed once. Returns the new count. */
static uint32_t append(struct checkpoint_array *arrays, uint32_t count, const json_t *place)
{
    const char *name = json_string_value(json_object_get(place, "frozen"));
    if (!name)
        return count;
    arrays[count] = (struct checkpoint_array){
        .type = ONWARD_BYTE,
        .ndims = 1,
        .dims = {kept_text_count(json_object_get(place, "frozen_bytes"))}};
    snprintf(arrays[count].name, sizeof arrays[count].name, "%s%.40s", prefix, name);
    for (uint32_t i = 0; i < count; i++)
        if (strcmp(arrays[i].name, arrays[count].name) == 0)
            return count;
    return count + 1;
}

int frozen_describe_all(const char *run, int64_t step, struct checkpoint_array **arrays,
                        uint32_t *count, struct error *error)
{
    H5_QUIET;
    struct kept_text kept;
    int code = kept_text_open(&kept, run, step, error);
    if (code != ONWARD_OK)
        return code;
    const json_t *places = json_object_get(kept.head, "tensors");
    *arrays = calloc(kept.master.array_count + json_array_size(places) + 1, sizeof **arrays);
    if (*arrays) {
        *count = kept.master.array_count;
        memcpy(*arrays, kept.master.arrays, *count * sizeof **arrays);
        for (size_t i = 0; i < json_array_size(places); i++)
            *count = append(*arrays, *count, json_array_get(places, i));
    }
    kept_text_close(&kept);
    return *arrays ? ONWARD_OK
                   : error_set(error, ONWARD_ERR_MEMORY, "no memory to list a checkpoint's arrays");
}

static int copy_piece(void *context, const void *piece, size_t bytes, uint64_t at)
{
    memcpy((char *)context + at, piece, bytes);
    return ONWARD_OK;
}

/* Reads the files at the end of the list, or only verifies those without `data`. Leaves the number
 * of the other arrays in *count. */
static int read_files(const char *run, const struct checkpoint_array *arrays, uint32_t *count,
                      struct error *error)
{
    int code = ONWARD_OK;
    while (code == ONWARD_OK && *count > 0 &&
           strncmp(arrays[*count - 1].name, prefix, strlen(prefix)) == 0) {
        const struct checkpoint_array *array = &arrays[--*count];
        code = frozen_read(run, array->name + strlen(prefix), array->dims[0],
                           array->data ? copy_piece : NULL, array->data, error);
    }
    return code;
}

int frozen_read_all(const char *run, int64_t step, const struct checkpoint_array *arrays,
                    uint32_t count, struct error *error)
{
    int code = read_files(run, arrays, &count, error);
    return code == ONWARD_OK ? checkpoint_read(run, step, arrays, count, error) : code;
}

int frozen_verify(const char *run, int64_t step, struct error *error)
{
    struct checkpoint_array *arrays = NULL;
    uint32_t count = 0;
    int code = frozen_describe_all(run, step, &arrays, &count, error);
    if (code == ONWARD_OK)
        code = read_files(run, arrays, &count, error);
    free(arrays);
    return code;
}
