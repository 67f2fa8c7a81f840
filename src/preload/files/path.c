/* path.c - see path.h. */
#include "preload/files/path.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { COPY_BYTES = 1 << 20, TREE_DESCRIPTORS = 16, MOST_DEPTH = 64, MOST_HELD = 32 };

static int held[MOST_HELD], held_count; /* see path_open_unnoticed */

bool path_format(char *path, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    int length = vsnprintf(path, PATH_MAX, format, arguments);
    va_end(arguments);
    if (length < 0 || length >= PATH_MAX)
        errno = ENAMETOOLONG;
    return length >= 0 && length < PATH_MAX;
}

bool path_join(char *path, const char *head, const char *tail)
{
    return path_format(path, "%s%s", head, tail);
}

const char *path_below(const char *path, const char *directory)
{
    size_t length = strlen(directory);
    bool is_below =
        length > 0 && !strncmp(path, directory, length) && (!path[length] || path[length] == '/');
    return is_below ? path + length : NULL;
}

bool path_rebase(char *path, const char *from, const char *to)
{
    char moved[PATH_MAX];
    const char *rest = path_below(path, from);
    return rest && path_join(moved, to, rest) && path_join(path, moved, "");
}

bool path_go_up(char *path)
{
    char *slash = strrchr(path, '/');
    *(slash ? slash : path) = '\0';
    return *path != '\0';
}

const char *path_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

bool path_resolve(const char *given, char *path)
{
    char head[PATH_MAX], found[PATH_MAX];
    if (!path_format(head, "%s%s", *given == '/' ? "" : "./", given))
        return false;
    size_t skipped = strlen(head) - strlen(given);
    while (!realpath(head, found))
        if (!path_go_up(head))
            return path_join(path, given, "");
    const char *rest = strlen(head) < skipped ? given : given + strlen(head) - skipped;
    if (!path_format(path, "%s%s%s", found, *rest && *rest != '/' ? "/" : "", rest))
        return false;
    for (size_t length = strlen(path); length > 1 && path[length - 1] == '/';)
        path[--length] = '\0';
    return true;
}

bool path_read_link(const char *link, char *target)
{
    ssize_t length = readlink(link, target, PATH_MAX - 1);
    target[length > 0 ? length : 0] = '\0';
    return length > 0;
}

bool path_of_descriptor(int fd, char *path)
{
    char link[32];
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return path_read_link(link, path) && *path == '/';
}

bool is_node(mode_t mode)
{
    return S_ISFIFO(mode) || S_ISSOCK(mode);
}

bool path_exists(const char *path)
{
    struct stat status;
    return lstat(path, &status) == 0;
}

bool path_is_directory(const char *path)
{
    struct stat status;
    return lstat(path, &status) == 0 && S_ISDIR(status.st_mode);
}

bool path_make_parents(const char *path)
{
    char parent[PATH_MAX];
    if (!path_join(parent, path, "") || !path_go_up(parent) || path_exists(parent))
        return true;
    for (char *slash = parent; (slash = strchr(slash + 1, '/')); *slash = '/') {
        *slash = '\0';
        (void)mkdir(parent, 0777); /* The last mkdir reports what stands in the way. */
    }
    return mkdir(parent, 0777) == 0 || errno == EEXIST;
}

static int remove_one(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void)status, (void)kind, (void)place;
    (void)remove(path); /* What cannot be removed only takes room. */
    return 0;
}

void path_remove_tree(const char *path)
{
    (void)nftw(path, remove_one, TREE_DESCRIPTORS, FTW_DEPTH | FTW_PHYS);
}

bool copy_range(int from, int64_t from_offset, int to, int64_t to_offset, int64_t length)
{
    off_t in = from_offset, out = to_offset;
    ssize_t count = 0;
    /* The kernel shares blocks where the file system can. */
    while (length > 0 && (count = copy_file_range(from, &in, to, &out, (size_t)length, 0)) > 0)
        length -= count;
    if (count >= 0)
        return true;
    char *buffer = malloc(COPY_BYTES);
    for (; buffer && length > 0; length -= count, in += count, out += count) {
        count = pread(from, buffer, length < COPY_BYTES ? (size_t)length : COPY_BYTES, in);
        if (count > 0)
            count = pwrite(to, buffer, (size_t)count, out);
        if (count <= 0)
            break;
    }
    free(buffer);
    return count >= 0;
}

static bool copy_regular(const char *from, const struct stat *status, const char *to)
{
    const struct timespec times[] = {status->st_atim, status->st_mtim};
    int in = open(from, O_RDONLY | O_CLOEXEC);
    if (in < 0)
        return false;
    int out = open(to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, status->st_mode & 0777);
    bool is_done = out >= 0 && copy_range(in, 0, out, 0, status->st_size);
    if (is_done) { /* Some file systems have neither modes nor times to set. */
        (void)fchmod(out, status->st_mode & 0777);
        (void)futimens(out, times);
    }
    is_done = out >= 0 && close(out) == 0 && is_done;
    close(in);
    return is_done;
}

bool path_copy(const char *from, const char *to)
{
    char other[PATH_MAX];
    struct stat status;
    if (lstat(from, &status) != 0)
        return false;
    if (S_ISLNK(status.st_mode))
        return path_read_link(from, other) && symlink(other, to) == 0;
    if (is_node(status.st_mode))
        return syscall(SYS_mknodat, AT_FDCWD, to, status.st_mode, 0) == 0;
    if (!path_format(other, "%.*s.onward-part.%ld", (int)(path_name(to) - to), to, (long)getpid()))
        return false;
    if (copy_regular(from, &status, other) && rename(other, to) == 0)
        return true;
    int reason = errno;
    unlink(other);
    errno = reason;
    return false;
}

bool path_move(const char *from, const char *to)
{
    return rename(from, to) == 0 || (errno == EXDEV && path_copy(from, to) && unlink(from) == 0);
}

typedef bool visitor(void *context, const char *path, const struct stat *status, int depth);

static void walk(char *path, int depth, visitor *visit, void *context)
{
    struct stat status;
    size_t length = strlen(path);
    bool descends = lstat(path, &status) == 0 && visit(context, path, &status, depth) &&
                    S_ISDIR(status.st_mode) && depth < MOST_DEPTH;
    DIR *directory = descends ? opendir(path) : NULL;
    for (const struct dirent *entry; directory && (entry = readdir(directory));)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
            (size_t)snprintf(path + length, PATH_MAX - length, "/%s", entry->d_name) <
                PATH_MAX - length)
            walk(path, depth + 1, visit, context);
    if (directory)
        closedir(directory);
}

void path_walk(const char *path, visitor *visit, void *context)
{
    char buffer[PATH_MAX];
    if (path_join(buffer, path, ""))
        walk(buffer, 0, visit, context);
}

void path_date_directory(const char *path)
{
    char directory[PATH_MAX];
    struct stat status;
    if (lstat(path, &status) == 0 &&
        path_format(directory, "%.*s", (int)(path_name(path) - path), path))
        utimensat(AT_FDCWD, directory, (struct timespec[]){{.tv_nsec = UTIME_OMIT}, status.st_mtim},
                  0);
}

int path_open_unnoticed(const char *path)
{
    struct stat file, other;
    for (int i = 0; i < held_count; i++)
        if (stat(path, &file) == 0 && fstat(held[i], &other) == 0 && file.st_ino == other.st_ino &&
            file.st_dev == other.st_dev) {
            int fd = held[i];
            held[i] = held[--held_count];
            return fd;
        }
    return open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
}

void path_close_unnoticed(int fd)
{
    int reason = errno;
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    if (held_count < MOST_HELD && fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_pid == getpid())
        held[held_count++] = fd;
    else if (fd >= 0)
        close(fd);
    errno = reason;
}

bool path_mark_number(const char *path, int64_t number)
{
    char text[32];
    snprintf(text, sizeof text, "%lld", (long long)number);
    return symlink(text, path) == 0 || errno == EEXIST;
}

int64_t path_read_number(const char *path)
{
    char text[PATH_MAX];
    return path_read_link(path, text) ? strtoll(text, NULL, 10) : -1;
}

int64_t time_ns(struct timespec time)
{
    return (int64_t)time.tv_sec * 1000000000 + time.tv_nsec;
}

int64_t read_clock_ns(clockid_t clock)
{
    struct timespec now = {0};
    clock_gettime(clock, &now);
    return time_ns(now);
}

bool have_same_stamp(const struct stat *one, const struct stat *other)
{
    return one->st_size == other->st_size && time_ns(one->st_mtim) == time_ns(other->st_mtim);
}
