/* copy.c - copies of shards in the node-local directory; see copy.h. */
#include "store/checkpoint/copy.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/memory.h"
#include "store/checkpoint/checkpoint_internal.h"
#include "store/checkpoint/checkpoint_part.h"
#include "store/checkpoint/slab.h"
#include "store/copies/local_disk.h"
#include "store/io/file.h"
#include "store/io/h5.h"
#include "store/io/image.h"

_Static_assert((int)SAVED_MAX_SHARDS == (int)CHECKPOINT_MAX_SHARDS,
               "a copy is a checkpoint's shard");

enum { LARGE_BYTES = 16 << 20 };

int copy_path(const struct saved_place *place, const struct copy_id *id, char *path,
              struct error *error)
{
    char name[COPY_NAME_BYTES];
    copy_name(name, id);
    return saved_path(place, name, path, error);
}

/* Writes the image under a temporary name and renames it, without a sync. */
static int save(struct image *image, const char *path, uint64_t *bytes, struct error *error)
{
    char temporary[PATH_MAX];
    int fd = -1;
    int code = file_temporary(path, temporary, sizeof temporary, &fd, error);
    if (code != ONWARD_OK)
        return code;
    code = image_store(image, fd, path, error);
    off_t end = lseek(fd, 0, SEEK_END);
    close(fd);
    if (code == ONWARD_OK && rename(temporary, path) != 0)
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "%s: cannot put it in place", path);
    if (code != ONWARD_OK)
        unlink(temporary);
    *bytes = end > 0 ? (uint64_t)end : 0;
    return code;
}

/* Returns the ID that a copy stores in its attributes. */
static struct checkpoint_id state_of(const struct saved_place *place, const struct copy_id *id)
{
    struct checkpoint_id state = {"", id->incarnation, id->epoch, id->step};
    snprintf(state.task, sizeof state.task, "%s", place->task);
    return state;
}

int copy_write_in(const struct saved_place *place, const struct saved_place *home,
                  const struct copy_id *id, const struct checkpoint_array *arrays,
                  uint32_t array_count, uint64_t *bytes, struct error *error)
{
    H5_QUIET;
    char directory[PATH_MAX], path[PATH_MAX];
    struct checkpoint_id whole = state_of(place, id);
    struct image image;
    int code = saved_directory(home, true, directory, error);
    if (code == ONWARD_OK)
        code = copy_path(home, id, path, error);
    if (code == ONWARD_OK)
        code = image_open(&image, IMAGE_BLOCKS, error);
    if (code != ONWARD_OK)
        return code;
    code = checkpoint_fill_shard(&image, &whole, arrays, array_count, id->shard, id->shard_count,
                                 error);
    if (code == ONWARD_OK)
        code = save(&image, path, bytes, error);
    image_close(&image);
    if (code == ONWARD_OK && home->directory != place->directory &&
        (code = copy_show(place, id, path, error)) != ONWARD_OK)
        unlink(path);
    return code;
}

int copy_write(const struct saved_place *place, const struct copy_id *id,
               const struct checkpoint_array *arrays, uint32_t array_count, uint64_t *bytes,
               struct error *error)
{
    return copy_write_in(place, place, id, arrays, array_count, bytes, error);
}

int copy_show(const struct saved_place *place, const struct copy_id *id, const char *path,
              struct error *error)
{
    char shown[PATH_MAX];
    int code = saved_directory(place, true, shown, error);
    if (code == ONWARD_OK)
        code = copy_path(place, id, shown, error);
    if (code != ONWARD_OK || strcmp(shown, path) == 0)
        return code;
    unlink(shown);
    return symlink(path, shown) == 0
               ? ONWARD_OK
               : error_set_errno(error, ONWARD_ERR_IO, errno, "%s: cannot make the link", shown);
}

int copy_adopt(const struct saved_place *place, const struct copy_id *id,
               const struct checkpoint_array *arrays, uint32_t array_count,
               const struct image_place *file, uint64_t *bytes, struct error *error)
{
    H5_QUIET;
    char directory[PATH_MAX], path[PATH_MAX], sum[SUMMED_SUM_BYTES];
    struct checkpoint_id whole = state_of(place, id);
    struct image image;
    snprintf(directory, sizeof directory, "%.*s", (int)(strrchr(file->path, '/') - file->path),
             file->path);
    int code = copy_path(&(struct saved_place){.directory = directory}, id, path, error);
    if (code == ONWARD_OK)
        code = image_open(&image, IMAGE_BLOCKS, error);
    if (code != ONWARD_OK)
        return code;
    code = checkpoint_fill_shard(&image, &whole, arrays, array_count, id->shard, id->shard_count,
                                 error);
    if (code == ONWARD_OK)
        code = image_complete(&image, file, bytes, sum, error);
    image_close(&image);
    if (code == ONWARD_OK && link(file->path, path) != 0)
        return errno == EPERM /* The file system has no hard links. */
                   ? ONWARD_ERR_ARGUMENT
                   : error_set_errno(error, ONWARD_ERR_IO, errno, "%s: cannot put it in place",
                                     path);
    if (code == ONWARD_OK && (code = copy_show(place, id, path, error)) != ONWARD_OK)
        unlink(path);
    return code;
}

/* Reading the control groups would slow down small copies that follow each step. */
bool copy_has_room(const struct saved_place *place, uint64_t bytes)
{
    struct statvfs status;
    if (bytes >= LARGE_BYTES && local_is_in_memory(place->directory) &&
        bytes > memory_available_bytes(""))
        return false;
    return statvfs(place->directory, &status) != 0 || status.f_blocks == 0 ||
           bytes <= (uint64_t)status.f_bavail * status.f_frsize;
}

int copy_check(const char *path)
{
    struct summed_file summed;
    int code = summed_file_open(&summed, path, NULL, NULL, NULL);
    if (code != ONWARD_OK)
        return code;
    code = summed_file_check(&summed, NULL);
    summed_file_close(&summed);
    return code;
}

void copy_remove(const struct saved_place *place, const struct copy_id *id)
{
    struct copy_id either = *id;
    char path[PATH_MAX];
    for (either.is_partner = 0; either.is_partner <= 1; either.is_partner++)
        if (copy_path(place, &either, path, NULL) == ONWARD_OK)
            saved_unlink(path);
}

struct copy_source {
    struct checkpoint_source source;
};

static int find(const struct saved_place *place, const struct copy_id *id, char *path,
                struct error *error)
{
    struct copy_id either = *id;
    int code = ONWARD_OK;
    for (either.is_partner = 0; either.is_partner <= 1 && code == ONWARD_OK; either.is_partner++) {
        code = copy_path(place, &either, path, error);
        if (code == ONWARD_OK && access(path, F_OK) == 0)
            break;
    }
    return code;
}

void copy_close(struct copy_source *source)
{
    if (source)
        checkpoint_source_close(&source->source);
    free(source);
}

int copy_open(const struct saved_place *place, const struct copy_id *id, uint32_t array_count,
              struct copy_source **source, struct error *error)
{
    H5_QUIET;
    char path[PATH_MAX];
    *source = NULL;
    int code = find(place, id, path, error);
    if (code != ONWARD_OK)
        return code;
    struct copy_source *opened = calloc(1, sizeof *opened);
    if (!opened)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it", path);
    code = checkpoint_source_open(&opened->source, path, NULL, error);
    if (code != ONWARD_OK) {
        free(opened);
        return code;
    }
    const struct checkpoint_id state = state_of(place, id);
    code = checkpoint_source_check_id(&opened->source, &state, id->shard, id->shard_count, error);
    if (code == ONWARD_OK)
        code = checkpoint_source_check_count(&opened->source, array_count, error);
    if (code == ONWARD_OK)
        *source = opened;
    else
        copy_close(opened);
    return code;
}

int copy_measure(struct copy_source *source, const struct checkpoint_array *array, uint64_t *length,
                 struct error *error)
{
    H5_QUIET;
    return checkpoint_source_measure(&source->source, array, length, error);
}

int copy_locate(struct copy_source *source, const struct checkpoint_array *array, uint64_t length,
                int *fd, uint64_t *offset, struct error *error)
{
    H5_QUIET;
    struct checkpoint_array measured = *array;
    const struct checkpoint_part whole = {0, slab_whole(1, &length)};
    struct summed_file *summed = &source->source.summed;
    measured.dims[0] = length;
    *fd = summed->fd;
    int code = checkpoint_source_locate(&source->source, &measured, &whole, offset, error);
    if (code == ONWARD_OK && (*offset > summed->bytes || length > summed->bytes - *offset))
        code = error_set(error, ONWARD_ERR_CORRUPT, "%s: is shorter than expected", summed->path);
    return code == ONWARD_OK ? summed_file_check(summed, error) : code;
}

int copy_read(struct copy_source *source, const struct checkpoint_array *array, uint32_t index,
              const struct onward_slab *part, const struct onward_slab *wanted, void *data,
              uint64_t *elements, struct error *error)
{
    H5_QUIET;
    struct checkpoint_part whole = {index, *part};
    return checkpoint_source_read(&source->source, array, &whole, wanted, data, elements, error);
}
