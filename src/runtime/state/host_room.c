/* host_room.c - see host_room.h. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE 1 /* memfd_create, fallocate */
#endif
#include "runtime/state/host_room.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "runtime/member/messages.h"
#include "store/copies/local_disk.h"
#include "store/copies/local_strays.h"
#include "store/io/file.h"
#include "store/rundir/script_record.h"

/* Other programs write to the local disk too, so copies leave a part of its free space alone. */
enum { DISK_RESERVE_DIVISOR = 5 };
enum { MOVED_PIECE_BYTES = 64 << 20 };

static int64_t bounded(uint64_t bytes)
{
    return bytes < INT64_MAX / 4 ? (int64_t)bytes : INT64_MAX / 4;
}

int64_t host_room_read_peak(const struct onward *ow)
{
    return bounded(script_record_peak_bytes(ow->run.path));
}

struct saved_place host_room_place(const struct onward *ow, enum storage_tier tier, char *buffer)
{
    struct saved_place place = handle_place(ow);
    if (tier == STORAGE_DISK)
        place.directory = local_disk_find();
    if (tier != STORAGE_NOWHERE)
        return place;
    bool fits = buffer && file_join(buffer, PATH_MAX, ow->run.path, "ckpt", NULL) == ONWARD_OK;
    return (struct saved_place){.directory = fits ? buffer : NULL};
}

int host_room_make(const struct onward *ow, enum storage_tier tier, char *path, struct error *error)
{
    char buffer[PATH_MAX];
    struct saved_place place = host_room_place(ow, tier, buffer);
    if (!place.directory)
        return error_set(error, ONWARD_ERR_NO_SPACE, "host %s has no local disk", ow->host);
    int code = saved_directory(&place, true, path, error);
    if (code == ONWARD_OK && tier == STORAGE_DISK)
        local_note_home(&place, ow->run.path);
    return code == ONWARD_OK && tier == STORAGE_NOWHERE ? file_make_directories(path, error) : code;
}

int64_t host_room_free_memory(const struct memory_use *use, int64_t peak_bytes)
{
    return storage_free_memory_bytes(bounded(use->available_bytes), bounded(use->private_bytes),
                                     peak_bytes);
}

void host_room_measure(const struct onward *ow, const struct memory_use *use, int64_t peak_bytes,
                       struct storage_host *host)
{
    for (enum storage_tier tier = STORAGE_LOCAL; tier < STORAGE_NOWHERE; tier++) {
        struct saved_place place = host_room_place(ow, tier, NULL);
        int64_t *room = &host->room_bytes[tier];
        *room = host->held_bytes[tier] = 0;
        if (!place.directory)
            continue;
        uint64_t held = saved_bytes(&place);
        host->held_bytes[tier] = bounded(held);
        *room = local_free_bytes(place.directory) + bounded(held);
        *room -= tier == STORAGE_DISK ? *room / DISK_RESERVE_DIVISOR : 0;
        /* The copies of an earlier job count against another control group. */
        int64_t memory = host_room_free_memory(use, peak_bytes) +
                         bounded(held < use->shared_bytes ? held : use->shared_bytes);
        if (memory < STORAGE_SMALL_BYTES && use->available_bytes >= STORAGE_SMALL_BYTES)
            memory = STORAGE_SMALL_BYTES;
        if (memory < *room && local_is_in_memory(place.directory))
            *room = memory;
    }
}

void host_room_tell_plan(struct onward *ow, const struct storage_host *host, enum storage_plan plan,
                         const struct error *failure)
{
    static const char *const results[STORAGE_PLAN_COUNT] = {
        [STORAGE_OTHERS_ON_DISK] = "other hosts' copies go to the local disk. A failure still "
                                   "loses only the steps since the last copy",
        [STORAGE_ALL_ON_DISK] = "copies go to the local disk. They come less often there, and a "
                                "failure loses the steps since the last one",
        [STORAGE_OWN_ONLY] =
            "no copy goes to another host. A failed host loses the steps since the last checkpoint",
        [STORAGE_CHECKPOINTS_ONLY] = "onward makes no copies, and writes checkpoints directly. A "
                                     "failure loses the steps since the last checkpoint"};
    char text[2 * WARNING_BYTES];
    int64_t room_bytes = host->room_bytes[STORAGE_LOCAL] > 0 ? host->room_bytes[STORAGE_LOCAL] : 0;
    if (failure->code != ONWARD_OK)
        snprintf(text, sizeof text, "%.110s, so %s", failure->text, results[plan]);
    else
        snprintf(text, sizeof text,
                 "%.30s has %.3g GB for copies in %.30s, which need %.3g GB, so %s", ow->host,
                 (double)room_bytes / 1e9, ow->options.local_directory,
                 (double)(host->own_bytes + host->others_bytes) / 1e9, results[plan]);
    onward_warn(ow, text);
}

static bool copy_bytes(int from, int to)
{
    ssize_t sent;
    while ((sent = sendfile(to, from, NULL, MOVED_PIECE_BYTES)) > 0)
        if (fdatasync(to) != 0)
            return false;
    return sent == 0;
}

/* All members of the host try each copy. The lock lets one move it, and the others wait. */
static void move_copy(const char *path, const char *target)
{
    char link[PATH_MAX + 16];
    struct stat status;
    int from = saved_open(path), to = -1;
    snprintf(link, sizeof link, "%s.tmp-link", path);
    if (from >= 0 && flock(from, LOCK_EX) == 0 && lstat(path, &status) == 0 &&
        S_ISREG(status.st_mode))
        to = open(target, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (to >= 0) {
        unlink(link);
        if (!copy_bytes(from, to) || symlink(target, link) != 0 || rename(link, path) != 0)
            unlink(target);
        close(to);
    }
    if (from >= 0)
        close(from);
}

bool host_room_move_to_disk(const struct onward *ow)
{
    char path[PATH_MAX], target[PATH_MAX];
    struct saved_place local = handle_place(ow), disk = host_room_place(ow, STORAGE_DISK, NULL);
    struct saved_list list;
    if (!disk.directory || !local_is_in_memory(local.directory) ||
        local_is_in_memory(disk.directory))
        return false;
    saved_list(&local, SAVED_COPIES, &list, NULL);
    for (uint32_t i = 0; i < list.count; i++)
        if (host_room_make(ow, STORAGE_DISK, target, NULL) == ONWARD_OK &&
            saved_path(&local, list.files[i].name, path, NULL) == ONWARD_OK &&
            saved_path(&disk, list.files[i].name, target, NULL) == ONWARD_OK)
            move_copy(path, target);
    free(list.files);
    return true;
}

void host_room_clear(const struct onward *ow, int64_t peak_bytes)
{
    struct memory_use use = memory_look("", 0);
    int64_t noted_bytes = host_room_read_peak(ow);
    if (host_room_free_memory(&use, noted_bytes > peak_bytes ? noted_bytes : peak_bytes) < 0)
        host_room_move_to_disk(ow);
}

int host_room_open_unnamed(const struct onward *ow, enum storage_tier tier, struct error *error)
{
    char directory[PATH_MAX], path[PATH_MAX];
    const char *disk = tier == STORAGE_DISK ? local_disk_find() : NULL;
    int fd = -1;
    if (tier == STORAGE_LOCAL)
        fd = memfd_create("onward-restored", MFD_CLOEXEC);
    else if ((!disk && host_room_make(ow, tier, directory, error) != ONWARD_OK) ||
             file_join(path, sizeof path, disk ? disk : directory, "onward.XXXXXX", error) !=
                 ONWARD_OK)
        return -1;
    else if ((fd = mkostemp(path, O_CLOEXEC)) >= 0)
        unlink(path);
    if (fd < 0)
        error_set_errno(error, ONWARD_ERR_MEMORY, errno, "no file for a rank's restored state");
    return fd;
}

int host_room_open_scratch(const struct onward *ow, uint64_t bytes, uint64_t host_bytes,
                           struct error *error)
{
    struct memory_use use = memory_look("", 0);
    struct error problem = {0};
    int64_t peak_bytes = host_room_read_peak(ow);
    if (peak_bytes == 0)
        peak_bytes = bounded(use.private_bytes + HOST_ROOM_PEAK_FACTOR * host_bytes);
    bool fits = host_room_free_memory(&use, peak_bytes) >= bounded(host_bytes);
    for (enum storage_tier tier = fits ? STORAGE_LOCAL : STORAGE_DISK; tier <= STORAGE_NOWHERE;
         tier++) {
        int fd = host_room_open_unnamed(ow, tier, &problem);
        if (fd < 0)
            continue;
        /* Reserving the pages gives an error where touching them would give SIGBUS. */
        if (fallocate(fd, 0, 0, (off_t)bytes) == 0 ||
            (errno == EOPNOTSUPP && ftruncate(fd, (off_t)bytes) == 0))
            return fd;
        error_set_errno(&problem, ONWARD_ERR_MEMORY, errno, "%s", ow->run.path);
        close(fd);
    }
    error_set(error, ONWARD_ERR_MEMORY, "no room for %" PRIu64 " bytes of a rank's state: %.600s",
              bytes, problem.text);
    return -1;
}
