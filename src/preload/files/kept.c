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
#include "preload/files/table.h"

enum {
    RECENT_NOTES = 8,   /* No local copy that can be restored is older. */
    PAUSE_FACTOR = 100, /* between two prunings, times the duration of one */
    INODE_NAME_BYTES = 40,
    MOST_BIRTHS = 4096, /* that outlast a note */
    CLOCK_SLACK_S = 5   /* between the file systems of the outputs and of the run directory */
};

struct blob {
    char name[128];
    long long since_s, step, bytes, changed_s;
    long long birth_step; /* of the note before its bytes were written, or -1 */
    unsigned long long inode;
};

struct checkpoint {
    long long step, time_s;
};

struct waypoint {
    int64_t step, passed_ns;
    int64_t last_step; /* of the newest note that needs it, or INT64_MAX for the next note */
};

struct birth {
    int64_t step, time_ns;
    size_t note_count;
};

/* The blob of a version that was written and lost since the newest note. */
struct passing {
    int64_t birth_ns, lost_ns;
};

static struct {
    struct table births;  /* by device and inode, which a rename leaves as they are */
    struct table passing; /* by the blob's path */
    int64_t *passed_ns;   /* of the waypoints since the newest note that are not dropped */
    size_t passed_count;
    int64_t birth_step;     /* of the newest birth */
    bool has_lost_waypoint; /* for lack of memory */
    struct waypoint *waypoints;
    size_t waypoint_count;
    int64_t steps[RECENT_NOTES];
    size_t note_count, next_pruning;
    int64_t due_ns;
    unsigned long serial;
    bool is_complete; /* The task has no copies any more. */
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

static const char *name_inode(char name[INODE_NAME_BYTES], const struct stat *status)
{
    snprintf(name, INODE_NAME_BYTES, "/%llx.%llx", (unsigned long long)status->st_dev,
             (unsigned long long)status->st_ino);
    return name;
}

/* Without the memory, the file's blob is only kept for longer. */
void kept_add_birth(const struct stat *status)
{
    char name[INODE_NAME_BYTES];
    struct birth *birth = files.phase == FILES_FOLLOWING && files.step >= 0
                              ? table_make(&kept.births, name_inode(name, status), sizeof *birth)
                              : NULL;
    kept.birth_step = files.step;
    if (birth)
        *birth = (struct birth){files.step, journal_newest_time_ns(), kept.note_count};
}

/* Another name of the file may be older than its bytes. */
static const struct birth *find_birth(const struct stat *status)
{
    char name[INODE_NAME_BYTES];
    const struct row *row = status ? table_find(&kept.births, name_inode(name, status)) : NULL;
    return row && status->st_nlink == 1 + mirror_links_count(status) ? row->value : NULL;
}

bool kept_name(char *blob, int64_t since_s, const struct stat *whole)
{
    char rank[16];
    const struct birth *birth = find_birth(whole);
    if (birth && since_s == KEPT_ORIGINAL) /* The program has given the file an old time. */
        birth = NULL;
    snprintf(rank, sizeof rank, "%d", files.rank);
    if (!path_format(blob, "%s/files/kept/%lld_%lld_%lld.%s.%ld.%lu+%lld", files.run,
                     (long long)since_s, (long long)files.step, (long long)files.start,
                     *files.candidate ? files.candidate : rank, (long)files.pid, ++kept.serial,
                     birth ? (long long)birth->step : -1))
        return false;
    struct passing *passing = birth && birth->note_count == kept.note_count
                                  ? table_make(&kept.passing, blob, sizeof *passing)
                                  : NULL;
    if (passing)
        *passing = (struct passing){birth->time_ns, journal_newest_time_ns()};
    return path_make_parents(blob);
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
    if (kept.is_complete ? blob->since_s == KEPT_ORIGINAL && count > 0
                         : blob->since_s == KEPT_ORIGINAL || kept.note_count < RECENT_NOTES ||
                               blob->step >= kept.steps[kept.note_count % RECENT_NOTES])
        return true;
    for (size_t i = 0; i < count; i++)
        if (blob->birth_step < list[i].step && list[i].step <= blob->step &&
            blob->since_s <= list[i].time_s + CLOCK_SLACK_S)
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
        bool is_used =
            !kept.is_complete && one.last_step >= kept.steps[kept.note_count % RECENT_NOTES];
        for (size_t j = 0; j < count; j++)
            is_used |= one.step < list[j].step && list[j].step <= one.last_step;
        if (is_used)
            kept.waypoints[left++] = one;
    }
    kept.waypoint_count = left;
}

static bool was_at_waypoint(const struct blob *blob)
{
    for (size_t i = 0; i < kept.waypoint_count; i++)
        if (blob->birth_step <= kept.waypoints[i].step && kept.waypoints[i].step <= blob->step &&
            blob->changed_s <= kept.waypoints[i].passed_ns / 1000000000 + CLOCK_SLACK_S)
            return true;
    return false;
}

/* Every restore needs the originals. */
static int most_needed_first(const void *a, const void *b)
{
    const struct blob *left = a, *right = b;
    int order = (right->since_s == KEPT_ORIGINAL) - (left->since_s == KEPT_ORIGINAL);
    return order ? order : (left->step < right->step) - (left->step > right->step);
}

/* The mirror's link of a removed output would hold its room. */
static bool remove_blob(int directory, const char *name, unsigned long long inode)
{
    char link[MIRROR_NAME_BYTES];
    snprintf(link, sizeof link, JOB_FILES_LINKS "/%llu", inode);
    bool is_removed = unlinkat(directory, name, 0) == 0;
    mirror_links_release(link);
    return is_removed;
}

void kept_pass_waypoint(int64_t passed_ns)
{
    int64_t *grown = grow_by_one(kept.passed_ns, kept.passed_count, sizeof *grown);
    if (grown)
        (kept.passed_ns = grown)[kept.passed_count++] = passed_ns;
    kept.has_lost_waypoint |= !grown;
}

void kept_drop_waypoints(int64_t passed_ns)
{
    struct stat status;
    while (kept.passed_count > 0 && kept.passed_ns[kept.passed_count - 1] > passed_ns)
        kept.passed_count--;
    for (struct row *row = table_next(&kept.passing, NULL), *next; row; row = next) {
        const struct passing *version = row->value;
        bool is_seen = kept.has_lost_waypoint;
        next = table_next(&kept.passing, row);
        for (size_t i = 0; i < kept.passed_count; i++)
            is_seen |=
                version->birth_ns < kept.passed_ns[i] && kept.passed_ns[i] <= version->lost_ns;
        if (is_seen)
            continue;
        if (lstat(row->path, &status) == 0)
            remove_blob(AT_FDCWD, row->path, status.st_ino);
        table_remove(&kept.passing, row);
    }
}

static DIR *open_blobs(void)
{
    char path[PATH_MAX];
    return path_join(path, files.run, "/files/kept") ? opendir(path) : NULL;
}

/* Returns the blobs, the most needed one first. The caller frees them. */
static struct blob *list_blobs(DIR *directory, size_t *count)
{
    struct blob *blobs = NULL, blob;
    for (struct dirent *entry; (entry = readdir(directory));) {
        struct stat status;
        if (sscanf(entry->d_name, "%lld_%lld_", &blob.since_s, &blob.step) != 2 ||
            snprintf(blob.name, sizeof blob.name, "%s", entry->d_name) >= (int)sizeof blob.name ||
            fstatat(dirfd(directory), blob.name, &status, AT_SYMLINK_NOFOLLOW) != 0)
            continue;
        const char *birth = strrchr(blob.name, '+');
        blob.birth_step = birth ? atoll(birth + 1) : -1;
        blob.inode = entry->d_ino;
        blob.bytes = status.st_size;
        blob.changed_s = status.st_mtime;
        struct blob *grown = grow_by_one(blobs, *count, sizeof *grown);
        if (grown)
            (blobs = grown)[(*count)++] = blob;
    }
    if (*count > 0)
        qsort(blobs, *count, sizeof *blobs, most_needed_first);
    return blobs;
}

bool kept_free(int64_t bytes)
{
    size_t count = 0;
    bool has_freed = false;
    DIR *directory = open_blobs();
    if (!directory)
        return false;
    struct blob *blobs = list_blobs(directory, &count);
    while (count-- > 0 && (bytes > 0 || !has_freed))
        if (remove_blob(dirfd(directory), blobs[count].name, blobs[count].inode)) {
            bytes -= blobs[count].bytes;
            has_freed = true;
        }
    free(blobs);
    closedir(directory);
    return has_freed;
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
    for (size_t i = 0; i < count; i++)
        if ((double)blobs[i].bytes > room)
            remove_blob(directory, blobs[i].name, blobs[i].inode);
        else
            room -= (double)blobs[i].bytes;
}

/* Returns how many blobs are left. */
static size_t prune(void)
{
    struct checkpoint *list = NULL;
    size_t list_count = 0, count = 0, left = 0;
    DIR *directory = open_blobs();
    bool is_listed = (directory || kept.waypoint_count > 0) && list_checkpoints(&list, &list_count);
    struct blob *blobs = directory && is_listed ? list_blobs(directory, &count) : NULL;
    if (is_listed)
        forget_waypoints(list, list_count);
    for (size_t i = 0; i < count; i++)
        if (is_needed(&blobs[i], list, list_count) || was_at_waypoint(&blobs[i]))
            blobs[left++] = blobs[i];
        else
            remove_blob(dirfd(directory), blobs[i].name, blobs[i].inode);
    if (directory) {
        keep_within_room(dirfd(directory), blobs, left);
        closedir(directory);
    }
    free(blobs);
    free(list);
    return left;
}

/* Only the records have the waypoints of the checkpoints, and the launcher cannot read those. */
static bool name_waypoints(char *path)
{
    return path_join(path, files.run, "/files/kept/waypoints");
}

void kept_end(void)
{
    char path[PATH_MAX];
    FILE *file = files.rank == 0 && name_waypoints(path) ? fopen(path, "we") : NULL;
    if (!file) /* Without the folder there are no blobs. */
        return;
    for (size_t i = 0; i < kept.waypoint_count; i++)
        fwrite(&kept.waypoints[i], sizeof *kept.waypoints, 1, file);
    bool has_failed = ferror(file);
    if (fclose(file) != 0 || has_failed)
        unlink(path);
}

/* Without the waypoints, a restore shows some files as they are at its checkpoint. */
void kept_prune_complete(void)
{
    char path[PATH_MAX];
    struct bytes saved = {0};
    if (name_waypoints(path) && bytes_read(&saved, path))
        kept.waypoint_count = saved.size / sizeof *kept.waypoints;
    kept.waypoints = (struct waypoint *)saved.data;
    kept.is_complete = true;
    prune();
    free(saved.data);
    kept.waypoints = NULL;
    kept.waypoint_count = 0;
}

void kept_note(void)
{
    table_clear(&kept.passing);
    kept.passed_count = 0;
    kept.has_lost_waypoint = false;
    /* A birth's step cannot tell two notes of one step apart. */
    if (kept.births.count > MOST_BIRTHS || kept.birth_step == files.step)
        table_clear(&kept.births);
    kept.steps[kept.note_count++ % RECENT_NOTES] = files.step;
    if (files.rank != 0)
        return;
    for (size_t i = 0; i < kept.waypoint_count; i++)
        if (kept.waypoints[i].last_step > files.step)
            kept.waypoints[i].last_step = files.step;
    int64_t begin_ns = read_clock_ns(CLOCK_MONOTONIC);
    /* Any rank may have removed a whole checkpoint since the last note, so a limit allows no pause.
     */
    if (kept.note_count < kept.next_pruning && begin_ns < kept.due_ns &&
        job_files_limit_bytes() < 0)
        return;
    size_t left = prune();
    /* On average a quick note looks at a few blobs, however many there are. */
    kept.due_ns = begin_ns + PAUSE_FACTOR * (read_clock_ns(CLOCK_MONOTONIC) - begin_ns);
    kept.next_pruning = kept.note_count + 4 + left / 4;
}
