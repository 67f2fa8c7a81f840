/* session.c - creates and removes session directories. The launcher holds a lock on mpirun's until
 * it exits or dies. A keeper holds one on a daemon's until that daemon has detached itself. An
 * unlocked directory is therefore a stray, unless a daemon uses it. */
#include "host/session.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/match.h"
#include "base/process.h"
#include "store/io/file.h"

#define PREFIX "onward-prte."

enum { MAX_ATTEMPTS = 20, TEXT_BYTES = 1 << 20 };

static int try_lock(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0) {
        int problem = errno;
        close(fd);
        errno = problem;
        return -1;
    }
    return fd;
}

/* Any user can create any name in /tmp, so only the owner shows whose directory it is. */
static bool is_of_user(const char *path)
{
    struct stat status;
    return lstat(path, &status) == 0 && status.st_uid == geteuid();
}

static bool mentions(pid_t pid, const char *file, const char *name, char *text)
{
    return memmem(text, process_read_file(pid, file, text, TEXT_BYTES), name, strlen(name)) != NULL;
}

/* A daemon takes no lock. That of Open MPI 4 makes a directory of the launcher's name on its own
 * host. That of Open MPI 5 has its keeper's in SESSION_DAEMON_VARIABLE. */
static bool is_used_by_daemon(const char *path)
{
    const char *name = strrchr(path, '/');
    char *text = malloc(TEXT_BYTES);
    DIR *processes = text ? opendir("/proc") : NULL;
    bool is_used = !processes;
    for (const struct dirent *entry; !is_used && (entry = readdir(processes)) != NULL;) {
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        is_used =
            pid > 0 && ((process_is_called(pid, "orted") && mentions(pid, "cmdline", name, text)) ||
                        (process_is_called(pid, "prted") && mentions(pid, "environ", name, text)));
    }
    if (processes)
        closedir(processes);
    free(text);
    return is_used;
}

static void remove_stale(const char *path)
{
    int fd = try_lock(path);
    if (fd < 0)
        return;
    if (!is_used_by_daemon(path))
        file_remove_tree(path);
    close(fd);
}

static const char *base_directory(void)
{
    const char *base = getenv("TMPDIR");
    return base && *base ? base : "/tmp";
}

static void remove_if_left(const char *base, const char *name)
{
    char path[SESSION_PATH_BYTES];
    if (begins_with(name, PREFIX) && file_join(path, sizeof path, base, name, NULL) == ONWARD_OK &&
        is_of_user(path))
        remove_stale(path);
}

void session_remove_strays(void)
{
    const char *base = base_directory();
    const struct dirent *entry;
    DIR *entries = opendir(base);
    while (entries && (entry = readdir(entries)) != NULL)
        remove_if_left(base, entry->d_name);
    if (entries)
        closedir(entries);
}

void session_leave(struct session *session)
{
    if (session->path[0] && session->lock_fd >= 0)
        close(session->lock_fd);
    session->path[0] = '\0';
}

void session_remove(struct session *session)
{
    if (session->path[0])
        file_remove_tree(session->path); /* A failure is harmless: nobody else uses this name. */
    session_leave(session);
}

/* Returns false if the directory is gone or about to go: until it is locked, another launcher may
 * remove it as a stray. On a file system without locks, no launcher removes it. */
static bool lock(struct session *session)
{
    struct stat ours, there;
    session->lock_fd = try_lock(session->path);
    if (session->lock_fd < 0)
        return errno != EWOULDBLOCK && errno != ENOENT;
    if (fstat(session->lock_fd, &ours) == 0 && stat(session->path, &there) == 0 &&
        ours.st_ino == there.st_ino)
        return true;
    close(session->lock_fd);
    return false;
}

int session_renew(struct session *session, struct error *error)
{
    const char *base = base_directory();
    char *path = session->path;
    session_remove(session);
    int problem = EAGAIN;
    for (int i = 0; i < MAX_ATTEMPTS && problem == EAGAIN; i++) {
        int length = snprintf(path, SESSION_PATH_BYTES, "%s/" PREFIX "XXXXXX", base);
        if (length >= SESSION_PATH_BYTES || !mkdtemp(path))
            problem = length >= SESSION_PATH_BYTES ? ENAMETOOLONG : errno;
        else if (lock(session))
            return ONWARD_OK;
    }
    path[0] = '\0';
    return error_set_errno(error, ONWARD_ERR_IO, problem, "no directory for mpirun below %s", base);
}
