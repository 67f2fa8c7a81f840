/* sandbox.c - see sandbox.h. */
#include "cli/drill/sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/sandbox.h"
#include "store/io/file.h"
#include "store/rundir/rundir.h"

enum {
    LARGEST_COPY_BYTES = 16 << 20,
    MOST_BYTES = 256 << 20,
    MOST_ENTRIES = 5000, /* Further directories become links. */
    MOST_DEPTH = 8,
    LINKED_ANCESTORS = 3 /* for paths such as ../../input */
};

struct copying {
    const char *inside, *base;
    time_t made;
    int64_t bytes, entries;
    struct error *error;
};

static bool copy_file(const char *from, const struct stat *status, const char *to, time_t made)
{
    const struct timespec older = {.tv_sec = made - 1};
    const struct timespec times[] = {status->st_atim,
                                     status->st_mtime < made ? status->st_mtim : older};
    int in = open(from, O_RDONLY | O_CLOEXEC);
    if (in < 0) /* The program cannot read it either. */
        return symlink(from, to) == 0;
    int out = open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, status->st_mode & 0777);
    ssize_t count = out < 0 ? -1 : 1;
    for (off_t left = status->st_size; count > 0 && left > 0; left -= count)
        count = sendfile(out, in, NULL, (size_t)left);
    bool is_done = count >= 0 && futimens(out, times) == 0;
    is_done = out >= 0 && close(out) == 0 && is_done;
    close(in);
    return is_done;
}

static int copy_entries(struct copying *copying, const char *from, int depth_left);

/* With no depth left, everything becomes a link. */
static int copy_entry(struct copying *copying, const char *from, const char *name, int depth_left)
{
    char to[2 * PATH_MAX], target[PATH_MAX] = "";
    struct stat status;
    size_t length = strlen(from);
    snprintf(to, sizeof to, "%s%s", copying->inside, from);
    if (lstat(to, &status) == 0 || lstat(from, &status) != 0)
        return ONWARD_OK;
    bool has_base = !strncmp(copying->base, from, length) && copying->base[length] == '/';
    bool is_copied = depth_left > 0 && ++copying->entries <= MOST_ENTRIES &&
                     strcmp(from, copying->base) != 0 && (*name != '.' || !S_ISDIR(status.st_mode));
    bool is_done;
    if (is_copied && S_ISDIR(status.st_mode) && access(from, R_OK | X_OK) == 0 &&
        !(has_base && !strchr(copying->base + length + 1, '/'))) {
        if (mkdir(to, 0777) == 0)
            return copy_entries(copying, from, depth_left - 1);
        is_done = false;
    } else if (is_copied && S_ISREG(status.st_mode) && status.st_size <= LARGEST_COPY_BYTES &&
               (copying->bytes += status.st_size) <= MOST_BYTES)
        is_done = copy_file(from, &status, to, copying->made);
    else if (is_copied && S_ISLNK(status.st_mode) && readlink(from, target, PATH_MAX - 1) > 0 &&
             !strstr(target, ".."))
        is_done = symlink(target, to) == 0;
    else
        is_done = symlink(from, to) == 0;
    return is_done ? ONWARD_OK
                   : error_set_errno(copying->error, ONWARD_ERR_IO, errno,
                                     "drill: copying %.300s to %.300s", from, to);
}

/* A directory's own files come before those of its subdirectories, while there is room. */
static int copy_entries(struct copying *copying, const char *from, int depth_left)
{
    char path[PATH_MAX];
    int code = ONWARD_OK;
    DIR *directory = opendir(*from ? from : "/");
    for (int pass = 0; directory && pass < 2; pass++, rewinddir(directory)) {
        const struct dirent *entry;
        for (int count = 0; code == ONWARD_OK && (depth_left > 0 || count < MOST_ENTRIES) &&
                            (entry = file_next_entry(directory));
             count++)
            if ((entry->d_type == DT_DIR) == pass &&
                snprintf(path, sizeof path, "%s/%s", from, entry->d_name) < (int)sizeof path)
                code = copy_entry(copying, path, entry->d_name, depth_left);
    }
    if (directory)
        closedir(directory);
    return code;
}

int sandbox_make_base(const char *directory, char base[PATH_MAX], struct error *error)
{
    char runs[PATH_MAX], made[PATH_MAX];
    int code = rundir_base(directory, runs, sizeof runs, error);
    if (code == ONWARD_OK)
        code = file_make_directories(runs, error);
    if (code == ONWARD_OK)
        code = file_join(made, sizeof made, runs, ".drill-XXXXXX", error);
    if (code == ONWARD_OK && (!mkdtemp(made) || !realpath(made, base)))
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "drill: %.500s", made);
    return code;
}

int sandbox_make(struct sandbox *sandbox, const char *base, struct error *error)
{
    char inside[PATH_MAX], here[PATH_MAX];
    struct copying copying = {.inside = inside, .base = base, .error = error};
    struct stat status;
    if (!getcwd(here, sizeof here))
        return error_set_errno(error, ONWARD_ERR_IO, errno, "drill: the working directory");
    int code = file_join(sandbox->path, sizeof sandbox->path, base, "sandbox", error);
    if (code == ONWARD_OK)
        code = file_join(inside, sizeof inside, sandbox->path, &SANDBOX_INSIDE[1], error);
    if (code == ONWARD_OK)
        code = file_join(sandbox->directory, sizeof sandbox->directory, inside, here + 1, error);
    if (code == ONWARD_OK)
        code = file_make_directories(sandbox->directory, error);
    if (code != ONWARD_OK)
        return code;
    if (stat(sandbox->path, &status) != 0 || setenv(SANDBOX_VARIABLE, sandbox->path, 1) != 0 ||
        setenv("PWD", sandbox->directory, 1) != 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "drill: %.500s", sandbox->path);
    sandbox->made = copying.made = status.st_mtime;
    code = copy_entries(&copying, here, MOST_DEPTH);
    for (int i = 0; code == ONWARD_OK && i < LINKED_ANCESTORS && strchr(here, '/'); i++) {
        *strrchr(here, '/') = '\0';
        code = copy_entries(&copying, here, 0);
    }
    return code;
}

int sandbox_keep(struct sandbox *sandbox, const char *base, const char *name, struct error *error)
{
    char kept[PATH_MAX];
    int code = file_join(kept, sizeof kept, base, name, error);
    if (code == ONWARD_OK && rename(sandbox->path, kept) != 0)
        code = error_set_errno(error, ONWARD_ERR_IO, errno, "drill: renaming to %.500s", kept);
    if (code == ONWARD_OK)
        memcpy(sandbox->path, kept, sizeof kept);
    return code;
}
