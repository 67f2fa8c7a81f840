/* rundir_trust.c - whose files onward acts on. A record names commands and hosts, and a request
 * names hosts. So whoever writes them runs code as the user, or gets the user's environment. */
#include <errno.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/rundir/rundir_internal.h"

enum { USER_BYTES = 64 };

static bool is_listed(const char *list, const char *user)
{
    size_t length = strlen(user);
    for (const char *at = list; at && *at; at += strcspn(at, ","), at += strspn(at, ", "))
        if (strcspn(at, ", ") == length && !strncmp(at, user, length))
            return true;
    return false;
}

/* root needs no file to act as the user. */
static bool is_trusted(uid_t owner, char user[USER_BYTES])
{
    struct passwd entry, *found = NULL;
    char buffer[4096];
    const char *list = getenv(RUNDIR_TRUST_VARIABLE);
    snprintf(user, USER_BYTES, "%lu", (unsigned long)owner);
    if (owner == geteuid() || owner == 0 || is_listed(list, user))
        return true;
    if (getpwuid_r(owner, &entry, buffer, sizeof buffer, &found) == 0 && found)
        snprintf(user, USER_BYTES, "%s", found->pw_name);
    return is_listed(list, user);
}

/* Some file systems give the user's files another owner: NFS with root_squash, CIFS, buckets. */
static bool owns_new_files(const struct rundir *rundir, uid_t owner)
{
    char path[PATH_MAX], trial[PATH_MAX];
    struct stat status;
    int fd;
    if (file_join(path, sizeof path, rundir->path, ".owner", NULL) != ONWARD_OK ||
        file_temporary(path, trial, sizeof trial, &fd, NULL) != ONWARD_OK)
        return false;
    bool is_same = fstat(fd, &status) == 0 && status.st_uid == owner;
    close(fd);
    unlink(trial);
    return is_same;
}

static const char *describe(const char user[USER_BYTES], char stranger[RUNDIR_STRANGER_BYTES])
{
    snprintf(stranger, RUNDIR_STRANGER_BYTES,
             "%s: expected your own; --trust %s or " RUNDIR_TRUST_VARIABLE
             "=%s lets that user run commands as you",
             user, user, user);
    return stranger;
}

/* A link counts by its target and by itself, since its owner can point it elsewhere. */
static int check_path(const struct rundir *rundir, const char *path, struct error *error)
{
    struct stat both[2];
    char user[USER_BYTES], stranger[RUNDIR_STRANGER_BYTES];
    if (lstat(path, &both[0]) != 0 || stat(path, &both[1]) != 0)
        return errno == ENOENT || errno == ENOTDIR
                   ? ONWARD_OK
                   : error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    for (int i = 0; i < 2; i++)
        if (!is_trusted(both[i].st_uid, user) && !owns_new_files(rundir, both[i].st_uid))
            return error_set(error, ONWARD_ERR_INPUT, "%s belongs to %s", path,
                             describe(user, stranger));
    return ONWARD_OK;
}

int rundir_check_trust(const struct rundir *rundir, struct error *error)
{
    static const char *const names[] = {"task.yaml",    "options.yaml", "commands", "ckpt",
                                        "events.jsonl", "requests",     "lease"};
    char path[PATH_MAX];
    int code = check_path(rundir, rundir->path, error);
    for (size_t i = 0; code == ONWARD_OK && i < sizeof names / sizeof *names; i++) {
        code = file_join(path, sizeof path, rundir->path, names[i], error);
        if (code == ONWARD_OK)
            code = check_path(rundir, path, error);
    }
    return code;
}

/* The start has accepted the directory's owner. A member in a container may have another user. */
int rundir_check_asker(const struct rundir *rundir, const char *path,
                       char stranger[RUNDIR_STRANGER_BYTES], struct error *error)
{
    struct stat request, directory;
    char user[USER_BYTES];
    stranger[0] = '\0';
    if (lstat(path, &request) != 0 || stat(rundir->path, &directory) != 0)
        return error_set_errno(error, errno == ENOENT ? ONWARD_ERR_NOT_FOUND : ONWARD_ERR_IO, errno,
                               "%s", path);
    if (request.st_uid != directory.st_uid && !is_trusted(request.st_uid, user))
        describe(user, stranger);
    return ONWARD_OK;
}

/* The sticky bit keeps the group from replacing each other's requests. Later entries follow the run
 * directory (base/private_mode.h). On a failure the colleague's own command reports the missing
 * permission. */
void rundir_admit_colleagues(const struct rundir *rundir)
{
    static const char *const names[] = {
        "requests", ".",    "task.yaml",   "options.yaml", "events.jsonl", "members.json",
        "logs",     "ckpt", "inputs.json", "script.json",  "lease"};
    char path[PATH_MAX];
    struct stat run, status;
    const char *list = getenv(RUNDIR_TRUST_VARIABLE);
    if (!list || !*list || stat(rundir->path, &run) != 0 || !(run.st_mode & S_IXGRP))
        return;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (file_join(path, sizeof path, rundir->path, names[i], NULL) == ONWARD_OK &&
            stat(path, &status) == 0)
            (void)chmod(path, (status.st_mode & 07777) | S_IRGRP | (i ? 0 : S_IWGRP | S_ISVTX) |
                                  (S_ISDIR(status.st_mode) ? S_IXGRP : 0));
}
