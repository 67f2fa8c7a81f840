/* saved.c - see saved.h. */
#include "store/copies/saved.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/background.h"
#include "base/grow.h"
#include "base/match.h"
#include "store/copies/local_disk.h"
#include "store/io/file.h"

int saved_compare(const struct copy_id *a, const struct copy_id *b)
{
    const int64_t ages[][2] = {
        {a->incarnation, b->incarnation}, {a->step, b->step}, {a->epoch, b->epoch}};
    for (size_t i = 0; i < sizeof ages / sizeof *ages; i++)
        if (ages[i][0] != ages[i][1])
            return ages[i][0] > ages[i][1] ? 1 : -1;
    return 0;
}

bool copy_is_before(const struct copy_id *id, int64_t incarnation, int64_t epoch)
{
    return id->incarnation < incarnation || (id->incarnation == incarnation && id->epoch < epoch);
}

bool copy_is_ahead(const struct copy_id *id, int64_t incarnation, int64_t step)
{
    return id->incarnation == incarnation && id->step > step;
}

void copy_name(char *name, const struct copy_id *id)
{
    snprintf(name, COPY_NAME_BYTES,
             "step-%08" PRId64 ".r%03" PRIu32 "-of-%03" PRIu32 ".i%04" PRId64 ".e%04" PRId64
             "%s.h5",
             id->step, id->shard, id->shard_count, id->incarnation, id->epoch,
             id->is_partner ? ".partner" : "");
}

/* Each of these reads a name without its level's ending. */

static bool read_member(const char *stem, struct copy_id *id)
{
    id->incarnation = stem[0] == 'i' ? strtoll(stem + 1, NULL, 10) : 0;
    return true;
}

static bool read_copy(const char *stem, struct copy_id *id)
{
    char canonical[COPY_NAME_BYTES];
    if (sscanf(stem, "step-%" SCNd64 ".r%" SCNu32 "-of-%" SCNu32 ".i%" SCNd64 ".e%" SCNd64,
               &id->step, &id->shard, &id->shard_count, &id->incarnation, &id->epoch) != 5)
        return false;
    copy_name(canonical, id);
    *strrchr(canonical, '.') = '\0';
    return strcmp(canonical, stem) == 0 && id->step >= 0 && id->incarnation > 0 && id->epoch > 0 &&
           id->shard < id->shard_count && id->shard_count <= SAVED_MAX_SHARDS;
}

static bool read_step(const char *stem, struct copy_id *id)
{
    char canonical[COPY_NAME_BYTES];
    id->step = begins_with(stem, "step-") ? strtoll(stem + strlen("step-"), NULL, 10) : -1;
    snprintf(canonical, sizeof canonical, "step-%08" PRId64, id->step);
    return id->step >= 0 && strcmp(canonical, stem) == 0;
}

static bool read_piece(const char *stem, struct copy_id *id)
{
    if (sscanf(stem, "r%*u-of-%*u.i%" SCNd64, &id->incarnation) != 1)
        id->incarnation = 0;
    return strcmp(stem, ".") != 0 && strcmp(stem, "..") != 0;
}

static const struct {
    unsigned level;
    const char *ending;
    bool (*read)(const char *stem, struct copy_id *id);
} names[] = {{SAVED_SLOTS, ".state", read_member},      {SAVED_SHARD, ".h5", read_copy},
             {SAVED_PARTNER, ".partner.h5", read_copy}, {SAVED_TRACE, ".trace", read_member},
             {SAVED_CHECKPOINT, ".h5", read_step},      {SAVED_MARK, ".failed", read_step},
             {SAVED_FOLDER, ".shards", read_step},      {SAVED_PIECE, "", read_piece},
             {SAVED_SNAPSHOT, ".snapshot", read_member}};

bool saved_parse(const char *name, unsigned levels, struct saved_file *file)
{
    const char *temporary = strstr(name, ".tmp-");
    int length = (int)(temporary ? (size_t)(temporary - name) : strlen(name));
    if (temporary && !(levels & SAVED_UNFINISHED))
        return false;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        char stem[NAME_MAX + 1];
        snprintf(stem, sizeof stem, "%.*s", length, name);
        if (!(levels & names[i].level) || !ends_with(stem, names[i].ending))
            continue;
        stem[strlen(stem) - strlen(names[i].ending)] = '\0';
        *file = (struct saved_file){.level = names[i].level, .is_unfinished = temporary != NULL};
        if (!names[i].read(stem, &file->id))
            continue;
        file->id.is_partner = file->level == SAVED_PARTNER;
        snprintf(file->name, sizeof file->name, "%s", name);
        return true;
    }
    return false;
}

static int make_private(const char *path, struct error *error)
{
    struct stat status;
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s: cannot make the directory", path);
    if (lstat(path, &status) != 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s: cannot look at it", path);
    if (!S_ISDIR(status.st_mode) || status.st_uid != geteuid() || (status.st_mode & 077) != 0)
        return error_set(error, ONWARD_ERR_IO,
                         "%s: expected a directory of this user that others cannot enter", path);
    return ONWARD_OK;
}

int saved_directory(const struct saved_place *place, bool make, char *path, struct error *error)
{
    char user[PATH_MAX], name[NAME_MAX + 1];
    if (!place->task) {
        snprintf(path, PATH_MAX, "%s", place->directory);
        return ONWARD_OK;
    }
    snprintf(name, sizeof name, "onward-%lu", (unsigned long)geteuid());
    int code = file_join(user, sizeof user, place->directory, name, error);
    snprintf(name, sizeof name, "%s.%016" PRIx64, place->task, place->run);
    if (code == ONWARD_OK) /* leave room for the name of the link beside the directory */
        code = file_join(path, PATH_MAX - strlen(SAVED_HOME_SUFFIX), user, name, error);
    if (code == ONWARD_OK && make)
        code = make_private(user, error);
    return code == ONWARD_OK && make ? make_private(path, error) : code;
}

int saved_path(const struct saved_place *place, const char *name, char *path, struct error *error)
{
    char directory[PATH_MAX];
    int code = saved_directory(place, false, directory, error);
    return code == ONWARD_OK ? file_join(path, PATH_MAX, directory, name, error) : code;
}

int saved_open(const char *path)
{
    struct stat status;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0)
        return -1;
    int failed = fstat(fd, &status) != 0 ? errno : 0;
    if (!failed && S_ISREG(status.st_mode) && status.st_uid == geteuid())
        return fd;
    close(fd);
    errno = failed ? failed : EINVAL;
    return -1;
}

static int compare_newest_first(const void *left, const void *right)
{
    const struct saved_file *a = left, *b = right;
    return saved_compare(&b->id, &a->id);
}

/* Returns 0, or the errno that ended the reading. */
static int read_directory(const char *path, unsigned levels, struct saved_list *list)
{
    const struct dirent *entry;
    struct saved_file file;
    DIR *directory = opendir(path);
    if (!directory)
        return errno;
    while ((entry = file_next_entry(directory)) != NULL) {
        if (!saved_parse(entry->d_name, levels, &file))
            continue;
        struct saved_file *grown = grow_by_one(list->files, list->count, sizeof *grown);
        if (!grown)
            break;
        list->files = grown;
        list->files[list->count++] = file;
    }
    int failed = entry ? ENOMEM : errno;
    closedir(directory);
    return failed;
}

int saved_list(const struct saved_place *place, unsigned levels, struct saved_list *list,
               struct error *error)
{
    char path[PATH_MAX];
    *list = (struct saved_list){0};
    if (saved_directory(place, false, path, NULL) != ONWARD_OK)
        return ONWARD_OK;
    int failed = read_directory(path, levels, list);
    if (list->count > 0)
        qsort(list->files, list->count, sizeof *list->files, compare_newest_first);
    if (failed == ENOMEM)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to list it", path);
    /* A task may run without a usable directory on its host. Only a failing disk hides files. */
    if (failed == 0 || failed == ENOENT || (place->task && failed != EIO))
        return ONWARD_OK;
    if (failed == ENOTDIR)
        return error_set(error, ONWARD_ERR_INPUT, "%s: expected a directory of checkpoints", path);
    return error_set_errno(error, ONWARD_ERR_IO, failed, "%s: cannot read", path);
}

static bool tries_again(const struct saved_search *search, int code, bool *has_waited)
{
    if (code != ONWARD_ERR_IO || !search->wait)
        return false;
    if (!*has_waited)
        search->wait();
    *has_waited = true;
    return true;
}

int saved_search(const struct saved_place *place, const struct saved_search *search,
                 struct error *error)
{
    struct saved_list list;
    bool has_waited = false, goes_on = true;
    int listed = saved_list(place, search->levels, &list, error);
    if (tries_again(search, listed, &has_waited)) {
        free(list.files);
        listed = saved_list(place, search->levels, &list, error);
    }
    for (uint32_t i = 0; i < list.count && goes_on; i++) {
        struct error problem = {0};
        int code = search->check(search->context, &list.files[i], &problem);
        if (tries_again(search, code, &has_waited)) {
            problem = (struct error){0};
            code = search->check(search->context, &list.files[i], &problem);
        }
        goes_on = search->take(search->context, code, &problem);
    }
    free(list.files);
    return listed;
}

static void *close_file(void *argument)
{
    close((int)(intptr_t)argument);
    return NULL;
}

/* Closes a removed file in a background thread, so that the worker's next step need not wait. The
 * last close frees the file's space, which takes the kernel 0.2 s for 400 MB. */
static void close_removed(int fd)
{
    pthread_t thread;
    if (background_start(&thread, close_file, (void *)(intptr_t)fd, NULL) == ONWARD_OK)
        pthread_detach(thread);
    else
        close(fd);
}

int saved_unlink(const char *path)
{
    char target[PATH_MAX];
    ssize_t size = readlink(path, target, sizeof target - 1);
    target[size > 0 ? size : 0] = '\0';
    int result = unlink(path);
    if (result == 0 && target[0] == '/' && strrchr(path, '/') &&
        ends_with(target, strrchr(path, '/')))
        unlink(target); /* A file that stays goes with the task's other files on that disk. */
    return result;
}

/* The lock of unowned slots is held until they are removed. A member that is just creating them
 * then notices, and makes another file. */
static int prune_file(const char *path, struct saved_file *file, saved_is_old *is_old,
                      void *context, struct error *error)
{
    int code = ONWARD_OK, fd = file->level == SAVED_SLOTS && is_old ? saved_open(path) : -1;
    file->is_unowned = fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0;
    bool goes = !is_old || is_old(context, file);
    if (goes && (file->level & SAVED_COPIES ? saved_unlink : unlink)(path) != 0 && errno != ENOENT)
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "%s: cannot remove", path);
    if (fd >= 0 && goes)
        close_removed(fd);
    else if (fd >= 0)
        close(fd);
    return code;
}

int saved_prune(const struct saved_place *place, unsigned levels, saved_is_old *is_old,
                void *context, struct error *error)
{
    struct saved_list list;
    int first = saved_list(place, levels | SAVED_UNFINISHED, &list, error);
    for (uint32_t i = 0; i < list.count; i++) {
        char path[PATH_MAX];
        struct error *told = first == ONWARD_OK ? error : NULL;
        int code = saved_path(place, list.files[i].name, path, told);
        if (code == ONWARD_OK)
            code = prune_file(path, &list.files[i], is_old, context, told);
        first = first == ONWARD_OK ? code : first;
    }
    free(list.files);
    return first;
}

void saved_remove_empty(const char *path)
{
    char directory[PATH_MAX + 16];
    snprintf(directory, sizeof directory, "%s", path);
    *strrchr(directory, '/') = '\0';
    if (rmdir(directory) != 0)
        return;
    strcat(directory, SAVED_HOME_SUFFIX);
    unlink(directory);
    *strrchr(directory, '/') = '\0';
    rmdir(directory);
}

static void clear(const struct saved_place *place, unsigned levels)
{
    char path[PATH_MAX];
    saved_prune(place, levels, NULL, NULL, NULL);
    if (saved_path(place, ".", path, NULL) == ONWARD_OK)
        saved_remove_empty(path);
}

void saved_clear(const struct saved_place *place, unsigned levels)
{
    const struct saved_place disk = {local_disk_find(), place->task, place->run};
    clear(place, levels);
    if (disk.directory && disk.task)
        clear(&disk, levels);
}

uint64_t saved_bytes(const struct saved_place *place)
{
    char path[PATH_MAX];
    struct saved_list list;
    struct stat status;
    uint64_t twice = 0;
    uint64_t all =
        saved_directory(place, false, path, NULL) == ONWARD_OK ? file_tree_bytes(path) : 0;
    saved_list(place, SAVED_SNAPSHOT, &list, NULL);
    for (uint32_t i = 0; i < list.count; i++)
        if (saved_path(place, list.files[i].name, path, NULL) == ONWARD_OK &&
            stat(path, &status) == 0 && status.st_nlink > 1)
            twice += (uint64_t)status.st_blocks * 512;
    free(list.files);
    return all > twice ? all - twice : 0;
}
