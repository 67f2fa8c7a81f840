/* checkpoint_npz.c - writes a checkpoint as an .npz file, which numpy.load reads.
 *
 * An .npz file is a ZIP archive of uncompressed .npy files. An array may be larger than memory, so
 * all .npy files are first put together in a mapping of the temporary file. libzip then replaces
 * that file with the archive. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>
#include <zip.h>

#include "base/element.h"
#include "store/checkpoint/checkpoint_frozen.h"
#include "store/checkpoint/checkpoint_internal.h"
#include "store/io/file.h"
#include "store/io/h5.h"

/* The .npy header has room for 8 extents. */
enum { NPY_BYTES = 256, ALIGNMENT_BYTES = 64 };

/* The header reads {'descr': '<f4', 'fortran_order': False, 'shape': (3, 4), }, padded with blanks
 * and ended by a newline. */
static void write_npy_head(const struct checkpoint_array *array, char *head)
{
    enum { BEFORE = 10 };
    const uint16_t length = NPY_BYTES - BEFORE;
    size_t used = BEFORE;
    memcpy(head, "\x93NUMPY\x01\x00", 8);
    head[8] = (char)(length & 0xff);
    head[9] = (char)(length >> 8);
    used += (size_t)snprintf(head + used, NPY_BYTES - used,
                             "{'descr': '%s', 'fortran_order': False, 'shape': (",
                             element_of(array->type)->npy);
    for (int i = 0; i < array->ndims; i++)
        used += (size_t)snprintf(head + used, NPY_BYTES - used, "%" PRIu64 ", ", array->dims[i]);
    used += (size_t)snprintf(head + used, NPY_BYTES - used, "), }");
    memset(head + used, ' ', NPY_BYTES - used);
    head[NPY_BYTES - 1] = '\n';
}

static uint64_t npy_bytes(const struct checkpoint_array *array)
{
    uint64_t bytes = 0;
    h5_array_bytes(array->type, array->ndims, array->dims, &bytes);
    return NPY_BYTES + bytes;
}

static uint64_t aligned_npy_bytes(const struct checkpoint_array *array)
{
    return (npy_bytes(array) + ALIGNMENT_BYTES - 1) / ALIGNMENT_BYTES * ALIGNMENT_BYTES;
}

/* Every entry is of 1980-01-01, so that the archive's bytes depend on the arrays alone. */
static bool add_entry(zip_t *archive, const struct checkpoint_array *array)
{
    char name[CHECKPOINT_NAME_BYTES + sizeof ".npy"];
    time_t date = mktime(&(struct tm){.tm_year = 80, .tm_mday = 1, .tm_isdst = -1});
    snprintf(name, sizeof name, "%s.npy", array->name);
    zip_source_t *source =
        zip_source_buffer(archive, (char *)array->data - NPY_BYTES, npy_bytes(array), 0);
    zip_int64_t index = source ? zip_file_add(archive, name, source, 0) : -1;
    if (index < 0)
        zip_source_free(source);
    return index >= 0 && zip_file_set_mtime(archive, (zip_uint64_t)index, date, 0) == 0 &&
           zip_set_file_compression(archive, (zip_uint64_t)index, ZIP_CM_STORE, 0) == 0;
}

static int fail_archive(zip_error_t *reason, const char *path, struct error *error)
{
    if (zip_error_system_type(reason) == ZIP_ET_SYS)
        return error_set_errno(error, ONWARD_ERR_IO, zip_error_code_system(reason),
                               "%s: cannot write", path);
    return error_set(error, ONWARD_ERR_IO, "%s: cannot write: %s", path,
                     zip_error_strerror(reason));
}

static int write_archive(const struct checkpoint_array *arrays, uint32_t count,
                         const char *temporary, const char *path, struct error *error)
{
    int number = 0;
    zip_t *archive = zip_open(temporary, ZIP_TRUNCATE, &number);
    if (!archive) {
        zip_error_t reason;
        zip_error_init_with_code(&reason, number);
        int code = fail_archive(&reason, path, error);
        zip_error_fini(&reason);
        return code;
    }
    uint32_t added = 0;
    while (added < count && add_entry(archive, &arrays[added]))
        added++;
    if (added == count && zip_close(archive) == 0)
        return ONWARD_OK;
    int code = fail_archive(zip_get_error(archive), path, error);
    zip_discard(archive);
    return code;
}

int checkpoint_write_npz(const char *run, int64_t step, struct checkpoint_array *arrays,
                         uint32_t array_count, int *fd, const char *temporary, const char *path,
                         struct error *error)
{
    char *bytes = NULL;
    size_t size = 0;
    if (array_count == 0) /* libzip writes no empty archive. */
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: step %" PRId64 " has no arrays, expected at least one", path, step);
    for (uint32_t i = 0; i < array_count; i++)
        size += aligned_npy_bytes(&arrays[i]);
    int code = ftruncate(*fd, (off_t)size) == 0
                   ? file_map_reserved(*fd, path, &bytes, &size, error)
                   : error_set_errno(error, ONWARD_ERR_IO, errno, "%s: cannot write", path);
    if (code != ONWARD_OK)
        return code;
    for (size_t i = 0, at = 0; i < array_count; at += aligned_npy_bytes(&arrays[i++])) {
        write_npy_head(&arrays[i], bytes + at);
        arrays[i].data = bytes + at + NPY_BYTES;
        arrays[i].sharded = false; /* read the whole array */
    }
    code = frozen_read_all(run, step, arrays, array_count, error);
    if (code == ONWARD_OK)
        code = write_archive(arrays, array_count, temporary, path, error);
    munmap(bytes, size);
    if (code != ONWARD_OK)
        return code;
    int archive = open(temporary, O_WRONLY | O_CLOEXEC);
    if (archive < 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s: cannot write", path);
    close(*fd);
    *fd = archive;
    return ONWARD_OK;
}
