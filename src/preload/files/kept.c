/* kept.c - see kept.h. */
#include "preload/files/kept.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/grow.h"
#include "base/job_files.h"
#include "preload/files/mirror_links.h"

enum {
    RECENT_NOTES = 8,   /* No local copy that can be restored is older. */
    PAUSE_FACTOR = 100, /* between two prunings, times the duration of one */
    CLOCK_SLACK_S = 5   /* between the file systems of the outputs and of the run directory */
};

struct blob {
    char name[96];
    long long since_s, step, bytes;
    unsigned long long inode;
};

struct checkpoint {
    long long step, time_s;
};

struct waypoint {
    int64_t step, passed_ns;
    int64_t last_step; /* of the newest note that needs it, or INT64_MAX for the next note */
};

static struct {
    struct waypoint *waypoints;
    size_t waypoint_count;
    int64_t steps[RECENT_NOTES];
    size_t note_count, next_pruning;
    int64_t due_ns;
    unsigned long serial;
} kept;

int64_t kept_since(const char *path, const struct stat *status)
{
    struct timespec birth;
    if (status->st_mtime < files.task_begin_s)
        return KEPT_ORIGINAL;
    if (file_read_birth(path, &birth))
        return birth.tv_sec;
    /* Large files are mostly written at once, and are too large to keep on suspicion. */
    return status->st_size > KEPT_MOST_COPIED ? status->st_mtime : 0;
}

bool kept_name(char *blob, int64_t since_s)
{
    char rank[16];
    snprintf(rank, sizeof rank, "%d", files.rank);
    return path_format(blob, "%s/files/kept/%lld_%lld_%lld.%s.%ld.%lu", files.run,
                       (long long)since_s, (long long)files.step, (long long)files.start,
                       *files.candidate ? files.candidate : rank, (long)files.pid, ++kept.serial) &&
           path_make_parents(blob);
}

bool kept_copy(int fd, int64_t offset, int64_t length, const char *blob)
{
    struct file_clone_range range = {
        .src_fd = fd, .src_offset = (uint64_t)offset, .src_length = (uint64_t)length};
    int out = open(blob, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (out < 0)
        return false;
    /* A rollback takes its time, and loses no byte. */
    bool is_done =
        length <= KEPT_MOST_COPIED || files.step == STEP_ROLLBACK || files.step == STEP_END
            ? copy_range(fd, offset, out, 0, length)
            : ioctl(out, FICLONERANGE, &range) == 0;
    struct stat status;
    if (fstat(fd, &status) == 0) /* The time tells whether a waypoint has seen these bytes. */
        (void)futimens(out, (struct timespec[]){status.st_atim, status.st_mtim});
    if (close(out) == 0 && is_done)
        return true;
    int reason = errno;
    unlink(blob);
    errno = reason;
    return false;
}

/* Lists the checkpoints, also those that are being written. Returns false if that fails. */
static bool list_checkpoints(struct checkpoint **list, size_t *count)
{
    char path[PATH_MAX];
    DIR *directory = path_join(path, files.run, "/ckpt") ? opendir(path) : NULL;
    bool is_whole = directory || errno == ENOENT;
    for (struct dirent *entry; directory && is_whole && (entry = readdir(directory));) {
        struct stat status;
        long long step;
        if (sscanf(entry->d_name, "step-%lld", &step) != 1 ||
            fstatat(dirfd(directory), entry->d_name, &status, 0) != 0)
            continue;
        struct checkpoint *grown = grow_by_one(*list, *count, sizeof *grown);
        if ((is_whole = grown != NULL))
            (*list = grown)[(*count)++] = (struct checkpoint){step, status.st_mtime};
    }
    if (directory)
        closedir(directory);
    return is_whole;
}

static bool is_needed(const struct blob *blob, const struct checkpoint *list, size_t count)
{
    if (blob->since_s == KEPT_ORIGINAL || kept.note_count < RECENT_NOTES ||
        blob->step >= kept.steps[kept.note_count % RECENT_NOTES])
        return true;
    for (size_t i = 0; i < count; i++)
        if (list[i].step <= blob->step && blob->since_s <= list[i].time_s + CLOCK_SLACK_S)
            return true;
    return false;
}

void kept_add_waypoint(int64_t step, int64_t passed_ns)
{
    size_t i = 0;
    while (i < kept.waypoint_count && kept.waypoints[i].passed_ns != passed_ns)
        i++;
    struct waypoint *list =
        i < kept.waypoint_count ? kept.waypoints : grow_by_one(kept.waypoints, i, sizeof *list);
    if (!list)
        return; /* A restore then shows some files as they are at its copy. */
    (kept.waypoints = list)[i] = (struct waypoint){step, passed_ns, INT64_MAX};
    kept.waypoint_count += i == kept.waypoint_count;
}

static void forget_waypoints(const struct checkpoint *list, size_t count)
{
    size_t left = 0;
    for (size_t i = 0; i < kept.waypoint_count; i++) {
        struct waypoint one = kept.waypoints[i];
        bool is_used = one.last_step >= kept.steps[kept.note_count % RECENT_NOTES];
        for (size_t j = 0; j < count; j++)
            is_used |= one.step <= list[j].step && list[j].step <= one.last_step;
        if (is_used)
            kept.waypoints[left++] = one;
    }
    kept.waypoint_count = left;
}

static bool was_at_waypoint(int directory, const struct blob *blob)
{
    struct stat status;
    if (kept.waypoint_count == 0 ||
        fstatat(directory, blob->name, &status, AT_SYMLINK_NOFOLLOW) != 0)
        return false;
    for (size_t i = 0; i < kept.waypoint_count; i++)
        if (kept.waypoints[i].step <= blob->step &&
            status.st_mtime <= kept.waypoints[i].passed_ns / 1000000000 + CLOCK_SLACK_S)
            return true;
    return false;
}

static int newest_first(const void *a, const void *b)
{
    long long left = ((const struct blob *)a)->step, right = ((const struct blob *)b)->step;
    return (left < right) - (left > right);
}

/* The mirror's link of a removed output would hold its room. */
static void remove_blob(int directory, const struct blob *blob)
{
    char link[MIRROR_NAME_BYTES];
    snprintf(link, sizeof link, JOB_FILES_LINKS "/%llu", blob->inode);
    unlinkat(directory, blob->name, 0);
    mirror_links_release(link);
}

/* The blobs take at most half of the room that the disk would have without them. Within
 * ONWARD_FILES_MB, they get what the mirror leaves. */
static void keep_within_room(int directory, struct blob *blobs, size_t count)
{
    int64_t limit = job_files_limit_bytes();
    struct statvfs system;
    double room = fstatvfs(directory, &system) == 0 ? (double)system.f_bavail * system.f_frsize : 0;
    for (size_t i = 0; i < count; i++)
        room += (double)blobs[i].bytes;
    room = limit >= 0 && count > 0 ? (double)job_files_room_bytes(files.run) : room / 2;
    if (count > 0)
        qsort(blobs, count, sizeof *blobs, newest_first);
    for (size_t i = 0; i < count; i++)
        if ((double)blobs[i].bytes > room)
            remove_blob(directory, &blobs[i]);
        else
            room -= (double)blobs[i].bytes;
}

/* Returns how many blobs are left. */
static size_t prune(DIR *directory, const struct checkpoint *list, size_t list_count)
{
    struct blob *blobs = NULL, blob;
    size_t count = 0;
    for (struct dirent *entry; (entry = readdir(directory));) {
        struct stat status;
        if (sscanf(entry->d_name, "%lld_%lld_", &blob.since_s, &blob.step) != 2 ||
            snprintf(blob.name, sizeof blob.name, "%s", entry->d_name) >= (int)sizeof blob.name)
            continue;
        blob.inode = entry->d_ino;
        if (!is_needed(&blob, list, list_count) && !was_at_waypoint(dirfd(directory), &blob))
            remove_blob(dirfd(directory), &blob);
        if (fstatat(dirfd(directory), blob.name, &status, AT_SYMLINK_NOFOLLOW) != 0)
            continue;
        blob.bytes = status.st_size;
        struct blob *grown = grow_by_one(blobs, count, sizeof *grown);
        if (grown)
            (blobs = grown)[count++] = blob;
    }
    keep_within_room(dirfd(directory), blobs, count);
    free(blobs);
    return count;
}

void kept_prune(void)
{
    char path[PATH_MAX];
    struct checkpoint *list = NULL;
    size_t list_count = 0, left = 0;
    kept.steps[kept.note_count++ % RECENT_NOTES] = files.step;
    for (size_t i = 0; i < kept.waypoint_count; i++)
        if (kept.waypoints[i].last_step > files.step)
            kept.waypoints[i].last_step = files.step;
    int64_t begin_ns = read_clock_ns(CLOCK_MONOTONIC);
    /* Any rank may have removed a whole checkpoint since the last note, so a limit allows no pause.
     */
    if (kept.note_count < kept.next_pruning && begin_ns < kept.due_ns &&
        job_files_limit_bytes() < 0)
        return;
    DIR *directory = path_join(path, files.run, "/files/kept") ? opendir(path) : NULL;
    if ((directory || kept.waypoint_count > 0) && list_checkpoints(&list, &list_count)) {
        forget_waypoints(list, list_count);
        left = directory ? prune(directory, list, list_count) : 0;
    }
    if (directory)
        closedir(directory);
    free(list);
    /* On average a quick note looks at a few blobs, however many there are. */
    kept.due_ns = begin_ns + PAUSE_FACTOR * (read_clock_ns(CLOCK_MONOTONIC) - begin_ns);
    kept.next_pruning = kept.note_count + 4 + left / 4;
}
