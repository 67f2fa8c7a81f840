/* session.c - creates and removes mpirun's session directory. The launcher holds a lock on the
 * directory until it exits or dies. An unlocked directory was therefore left by a killed
 * launcher, unless a daemon uses it. */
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

#include "base/process.h"
#include "store/io/file.h"

#define PREFIX "onward-prte."
#define PRRTE_PREFIX "prted."

enum { MAX_ATTEMPTS = 20, COMMAND_BYTES = 1 << 16 };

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

/* A daemon of Open MPI 4 makes a directory of the same name on its own host, and takes no lock. */
static bool is_used_by_daemon(const char *path)
{
    char command[COMMAND_BYTES];
    const char *name = strrchr(path, '/');
    DIR *processes = opendir("/proc");
    if (!processes)
        return true;
    bool is_used = false;
    for (const struct dirent *entry; !is_used && (entry = readdir(processes)) != NULL;) {
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        is_used = pid > 0 && process_is_called(pid, "orted") &&
                  memmem(command, process_read_file(pid, "cmdline", command, sizeof command), name,
                         strlen(name));
    }
    closedir(processes);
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

/* A killed mpirun daemon leaves the directory "prted.HOST.PID.USER" on its host. If another process
 * has reused the PID, the directory stays until that process ends. */
static bool is_left_by_daemon(const char *name)
{
    char own[HOST_NAME_MAX + 1] = "";
    struct process process;
    const char *host = name + strlen(PRRTE_PREFIX), *user = strrchr(name, '.'), *pid = user;
    gethostname(own, sizeof own - 1);
    size_t length = strcspn(own, ".");
    if (strncmp(name, PRRTE_PREFIX, strlen(PRRTE_PREFIX)) || strncmp(host, own, length) ||
        host[length] != '.')
        return false;
    while (pid > host && *--pid != '.')
        ;
    return pid > host && strtoul(user + 1, NULL, 10) == geteuid() &&
           !process_read((pid_t)strtol(pid + 1, NULL, 10), &process);
}

static void remove_if_left(const char *base, const char *name)
{
    char path[SESSION_PATH_BYTES];
    bool is_own = !strncmp(name, PREFIX, strlen(PREFIX)), is_daemon = is_left_by_daemon(name);
    if ((!is_own && !is_daemon) || file_join(path, sizeof path, base, name, NULL) != ONWARD_OK)
        return;
    if (!is_of_user(path))
        return;
    if (is_daemon)
        file_remove_tree(path);
    else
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

void session_remove(struct session *session)
{
    if (!session->path[0])
        return;
    file_remove_tree(session->path); /* A failure is harmless: nobody else uses this name. */
    if (session->lock_fd >= 0)
        close(session->lock_fd);
    session->path[0] = '\0';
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
