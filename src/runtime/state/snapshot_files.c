/* snapshot_files.c - see snapshot_files.h. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE 1 /* fallocate */
#endif
#include "runtime/state/snapshot_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/pages.h"
#include "runtime/state/host_room.h"
#include "store/io/file.h"

enum { WINDOW_BYTES = 4 << 20 };
/* A state that grows a little with each copy is not mapped and pinned again each time. */
enum { SLACK_DIVISOR = 128, LEAST_SLACK_BYTES = 1 << 16, MOST_SLACK_BYTES = 16 << 20 };

/* A reboot empties the local directory, and leaves the copies on the disk without their links. */
static bool is_left_over(void *context, const struct saved_file *file)
{
    const struct onward *ow = context;
    struct saved_place place = handle_place(ow);
    char path[PATH_MAX];
    return file->id.incarnation < ow->run.incarnation &&
           (file->level == SAVED_SNAPSHOT ||
            (saved_path(&place, file->name, path, NULL) == ONWARD_OK && access(path, F_OK) != 0 &&
             errno == ENOENT));
}

int snapshot_files_clear(struct onward *ow, uint64_t *offset, struct error *error)
{
    char buffer[PATH_MAX];
    const struct checkpoint_id id = handle_checkpoint_id(ow, ow->role.epoch, ow->complete_step);
    for (enum storage_tier tier = 0; tier < STORAGE_TIER_COUNT; tier++) {
        struct saved_place place = host_room_place(ow, tier, buffer);
        if (place.directory && (tier != STORAGE_NOWHERE || ow->role.rank == 0))
            saved_prune(&place, SAVED_SNAPSHOT | (tier == STORAGE_DISK ? SAVED_COPIES : 0),
                        is_left_over, ow, NULL);
    }
    return checkpoint_find_offset(&id, ow->arrays, offset, error);
}

void snapshot_files_close(struct snapshot_files *files)
{
    for (int i = 0; i < SNAPSHOT_MOST_FILES; i++)
        if (files->list[i].path[0])
            unlink(files->list[i].path);
}

uint32_t snapshot_files_count(const struct snapshot_files *files, enum storage_tier tier)
{
    uint32_t count = 0;
    for (int i = 0; i < SNAPSHOT_MOST_FILES; i++)
        count += files->list[i].path[0] && files->list[i].tier == tier;
    return count;
}

static bool is_free(const struct snapshot_files *files, struct snapshot_file *file, bool waits)
{
    struct stat status;
    struct run_flight saving =
        files->get_saving ? files->get_saving(files->ow) : (struct run_flight){0};
    if (file->is_preparing && (waits || background_is_done(&file->preparing))) {
        background_end(&file->preparing);
        file->is_preparing = false;
    }
    return file->path[0] && !file->is_preparing && !file->is_handed_out &&
           !(saving.bytes > 0 && saving.step == file->step) && fstat(file->fd, &status) == 0 &&
           status.st_nlink <= 1;
}

struct snapshot_file *snapshot_files_find(struct snapshot_files *files, enum storage_tier tier,
                                          bool waits)
{
    for (int i = 0; i < SNAPSHOT_MOST_FILES; i++)
        if (files->list[i].tier == tier && is_free(files, &files->list[i], waits))
            return &files->list[i];
    return NULL;
}

bool snapshot_files_hold(struct snapshot_files *files, int64_t step)
{
    for (int i = 0; i < SNAPSHOT_MOST_FILES; i++)
        if (files->list[i].path[0] && files->list[i].step == step)
            return files->list[i].is_handed_out = true;
    return false;
}

static void unmap(struct snapshot_file *file)
{
    if (file->bytes)
        munmap(file->bytes, file->mapped_bytes);
    file->bytes = NULL;
}

static bool map(struct snapshot_file *file, uint64_t bytes)
{
    unmap(file);
    void *mapped = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, file->fd, 0);
    file->bytes = mapped == MAP_FAILED ? NULL : mapped;
    file->mapped_bytes = bytes;
    return file->bytes != NULL;
}

/* The kernel takes several times as long for a new page as the script for filling it. If there is
 * no room, the script's own attempt says so. The task has no copy meanwhile, so this thread must
 * not starve on busy cores. Mapped pages count towards the peak of the process, which the room for
 * copies goes by. So a file that the caller only writes is mapped a window at a time. */
static void prepare(void *argument)
{
    struct snapshot_file *file = argument;
    if (fallocate(file->fd, 0, 0, (off_t)file->prepared_bytes) != 0 ||
        (file->is_read && !map(file, file->prepared_bytes)))
        return;
    for (uint64_t at = 0; at < file->prepared_bytes && !file->is_given_up; at += WINDOW_BYTES) {
        uint64_t left = file->prepared_bytes - at, size = left < WINDOW_BYTES ? left : WINDOW_BYTES;
        char *window = file->is_read
                           ? file->bytes + at
                           : mmap(NULL, size, PROT_WRITE, MAP_SHARED, file->fd, (off_t)at);
        if (window == MAP_FAILED)
            return;
        pages_touch(window, size);
        if (!file->is_read)
            munmap(window, size);
    }
}

bool snapshot_file_prepare(struct snapshot_file *file, uint64_t bytes, bool reads)
{
    uint64_t slack =
        bytes / SLACK_DIVISOR < MOST_SLACK_BYTES ? bytes / SLACK_DIVISOR : MOST_SLACK_BYTES;
    if (!file->is_in_memory || file->prepared_bytes >= bytes || file->mapped_bytes >= bytes)
        return true;
    file->prepared_bytes = bytes + slack + LEAST_SLACK_BYTES;
    file->is_offered = false;
    file->is_read = reads;
    file->is_preparing =
        background_begin(&file->preparing, BACKGROUND_NORMAL, prepare, file, NULL) == ONWARD_OK;
    return !file->is_preparing;
}

bool snapshot_files_are_preparing(const struct snapshot_files *files)
{
    bool is_found = false;
    for (int i = 0; i < SNAPSHOT_MOST_FILES; i++)
        is_found |= files->list[i].is_preparing;
    return is_found;
}

struct snapshot_file *snapshot_files_add(struct snapshot_files *files, enum storage_tier tier,
                                         struct error *error)
{
    char directory[PATH_MAX], name[NAME_MAX + 1];
    struct snapshot_file *file = files->list;
    while (file < files->list + SNAPSHOT_MOST_FILES && file->path[0])
        file++;
    if (file == files->list + SNAPSHOT_MOST_FILES) {
        error_set(error, ONWARD_ERR_LIMIT, "expected at most %d snapshots", SNAPSHOT_MOST_FILES);
        return NULL;
    }
    snprintf(name, sizeof name, "i%lld.r%03u.%u.snapshot", (long long)files->ow->run.incarnation,
             files->rank, ++files->made_count);
    *file = (struct snapshot_file){.fd = -1, .tier = tier, .step = -1};
    mode_t mode = tier == STORAGE_NOWHERE ? 0666 : 0600; /* A checkpoint is as open as others. */
    if (host_room_make(files->ow, tier, directory, error) == ONWARD_OK &&
        file_join(file->path, sizeof file->path, directory, name, error) == ONWARD_OK &&
        (file->fd = open(file->path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, mode)) < 0)
        error_set_errno(error, ONWARD_ERR_IO, errno, "%.600s: cannot make the file", file->path);
    if (file->fd < 0) {
        file->path[0] = '\0';
        return NULL;
    }
    file->is_in_memory = file_is_in_memory(file->fd);
    return file;
}

void snapshot_files_forget(struct snapshot_files *files)
{
    snapshot_files_close(files);
    for (struct snapshot_file *file = files->list; file < files->list + SNAPSHOT_MOST_FILES;
         file++) {
        if (!file->path[0])
            continue;
        file->is_given_up = true;
        if (file->is_preparing)
            background_end(&file->preparing);
        unmap(file);
        close(file->fd);
        *file = (struct snapshot_file){.fd = -1};
    }
}

/* Cutting a file frees its pages at once, although the script still maps them. A file that has lost
 * its own name may be a checkpoint's shard by now, and must stay whole. */
void snapshot_files_release(struct snapshot_files *files, enum storage_tier kept)
{
    for (struct snapshot_file *file = files->list; file < files->list + SNAPSHOT_MOST_FILES;
         file++) {
        if (!file->path[0] || (file->tier == kept && access(file->path, F_OK) == 0) ||
            !is_free(files, file, true))
            continue;
        unmap(file);
        if (unlink(file->path) == 0 && file->is_in_memory && ftruncate(file->fd, 0) != 0)
            errno = 0; /* The pages then go with the script's mapping. */
        close(file->fd);
        file->path[0] = '\0';
        files->generation++;
    }
}

int snapshot_file_map(struct snapshot_file *file, uint64_t *file_bytes, struct error *error)
{
    struct stat status;
    if (fstat(file->fd, &status) != 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%.600s: cannot read", file->path);
    *file_bytes = (uint64_t)status.st_size;
    if ((file->bytes && file->mapped_bytes >= *file_bytes) || map(file, *file_bytes))
        return ONWARD_OK;
    return error_set_errno(error, ONWARD_ERR_MEMORY, errno, "%.600s: cannot map", file->path);
}
