/* process.c - see process.h. */
#include "preload/files/process.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/guess.h"
#include "base/match.h"
#include "base/path_traits.h"
#include "preload/files/family.h"
#include "preload/files/table.h"

enum { MOST_WARNINGS = 32 };

#define COUNT(array) (sizeof(array) / sizeof *(array))

struct files_process files;
_Thread_local int files_suspended __attribute__((tls_model("initial-exec")));

static struct {
    pthread_mutex_t mutex;
    int cancel_state, errno_value;
} lock = {.mutex = PTHREAD_MUTEX_INITIALIZER};

static struct {
    char *texts[MOST_WARNINGS];
    size_t count, taken;
    struct table paths;
} warnings;

static struct table unfollowed, temporary;
static struct table in_memory; /* the folders in /dev/shm that are followed all the same */

static const char *const cache_variables[] = {"XDG_CACHE_HOME",
                                              "HF_HOME",
                                              "HF_HUB_CACHE",
                                              "HF_DATASETS_CACHE",
                                              "TORCH_HOME",
                                              "TORCH_EXTENSIONS_DIR",
                                              "TRITON_CACHE_DIR",
                                              "TORCHINDUCTOR_CACHE_DIR",
                                              "CUDA_CACHE_PATH",
                                              "PYTHONPYCACHEPREFIX",
                                              "PMIX_SERVER_TMPDIR",
                                              "TRANSFORMERS_CACHE",
                                              "HUGGINGFACE_HUB_CACHE",
                                              "HF_MODULES_CACHE",
                                              "TIKTOKEN_CACHE_DIR",
                                              "NUMBA_CACHE_DIR",
                                              "MIOPEN_USER_DB_PATH",
                                              "MIOPEN_CUSTOM_CACHE_DIR",
                                              "MPLCONFIGDIR",
                                              "WANDB_CACHE_DIR",
                                              NULL};

void files_lock(void)
{
    int cancel_state, errno_value = errno;
    files_suspended++;
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &cancel_state);
    pthread_mutex_lock(&lock.mutex);
    lock.cancel_state = cancel_state;
    lock.errno_value = errno_value;
}

void files_unlock(void)
{
    int cancel_state = lock.cancel_state, errno_value = lock.errno_value;
    pthread_mutex_unlock(&lock.mutex);
    pthread_setcancelstate(cancel_state, NULL);
    files_suspended--;
    errno = errno_value;
}

int files_describe_task(const char *run_directory)
{
    struct stat status;
    struct statfs system;
    if (!realpath(run_directory, files.run) || stat(files.run, &status) != 0 ||
        statfs(files.run, &system) != 0 ||
        !path_format(files.own, "%s/files/%lld", files.run, (long long)files.start))
        return error_set_errno(&files.error, ONWARD_ERR_IO, errno, "the run directory %.500s",
                               run_directory);
    if (!getcwd(files.first_directory, sizeof files.first_directory) ||
        gethostname(files.host, sizeof files.host - 1) != 0)
        return error_set_errno(&files.error, ONWARD_ERR_IO, errno, "the working directory");
    files.run_device = status.st_dev;
    files.is_run_on_network = is_network_file_system(system.f_type);
    files.pid = getpid();
    files.task_begin_s = time(NULL);
    files_find_unfollowed();
    guess_set_run(files.run);
    return ONWARD_OK;
}

/* A restore acts on what lies there, and copies keep the modes of the user's files. */
void files_make_folder(void)
{
    char root[PATH_MAX];
    if (path_join(root, files.run, "/files"))
        (void)mkdir(root, 0700);
}

bool files_are_repeated(void)
{
    return files.phase >= FILES_REPEATED_SETUP;
}

void files_warn(const char *path, const char *format, ...)
{
    char reason[ERROR_TEXT_BYTES];
    struct error warning;
    va_list arguments;
    if (warnings.count == MOST_WARNINGS || table_find(&warnings.paths, path) ||
        !table_add(&warnings.paths, path))
        return;
    va_start(arguments, format);
    vsnprintf(reason, sizeof reason, format, arguments);
    va_end(arguments);
    if (family_is_child())
        family_warn(path, reason);
    error_set(&warning, ONWARD_ERR_IO, "%.400s: %.300s%s", path, reason,
              warnings.count + 1 == MOST_WARNINGS ? "; further files are not named" : "");
    if ((warnings.texts[warnings.count] = strdup(warning.text)))
        warnings.count++;
}

const char *files_next_warning(void)
{
    for (struct slot *slot = NULL;
         !family_is_child() && (slot = family_next(SHELF_WARNED, slot));) {
        files_warn(slot->text, "%s", slot->text + strlen(slot->text) + 1);
        family_drop(slot);
    }
    return warnings.taken < warnings.count ? warnings.texts[warnings.taken++] : NULL;
}

void files_forget_warnings(void)
{
    while (warnings.count > 0)
        free(warnings.texts[--warnings.count]);
    warnings.taken = 0;
    table_clear(&warnings.paths);
}

/* These names belong to libraries and to onward, wherever they stand in a path. */
bool files_has_foreign_name(const char *path)
{
    /* A task that runs inside such a folder has its outputs there. */
    const char *rest = path_below(path, files.first_directory);
    rest = rest ? rest : path_below(path, files.sandbox);
    rest = rest ? rest : path;
    /* The user goes on working with a repository, so no rollback may touch it. */
    if (files.is_script && path_is(rest, PATH_IN_REPOSITORY))
        return !files_are_repeated();
    return path_is(rest, PATH_BYTECODE | PATH_INSTALLED | PATH_OF_ONWARD) ||
           (path_is(rest, PATH_OF_LIBRARY) && guess(GUESS_LIBRARY_FILE, path));
}

static bool is_temporary_of_library(const char *path)
{
    char name[NAME_MAX + 1];
    const struct row *row = table_find_above(&temporary, path);
    const char *rest = row ? path_below(path, row->path) : "";
    if (!*rest || (path_below(path, files.first_directory) &&
                   strlen(files.first_directory) > strlen(row->path)))
        return false;
    for (struct slot *slot = NULL; (slot = family_next(SHELF_PRIVATE, slot));)
        if (path_below(path, slot->text))
            return true;
    snprintf(name, sizeof name, "%.*s", (int)strcspn(rest + 1, "/"), rest + 1);
    return path_is(name, PATH_LIBRARY_TEMPORARY);
}

static const struct row *find_unfollowed(const char *path)
{
    const struct row *row = table_find_above(&unfollowed, path);
    return row && !strcmp(row->path, "/dev") && table_find_above(&in_memory, path) ? NULL : row;
}

bool files_may_follow(const char *path)
{
    const struct row *row = *path == '/' ? find_unfollowed(path) : NULL;
    bool is_installed = path_is(path, PATH_INSTALLED);
    return strstr(path, "/..") || path_below(path, files.scratch) ||
           (row ? row->value != NULL
                : *path != '/' || !is_installed || !files_has_foreign_name(path));
}

bool files_follow(const char *path)
{
    return !find_unfollowed(path) && !files_has_foreign_name(path) &&
           !is_temporary_of_library(path);
}

/* A place that holds the working directory holds the outputs too, and stays followed. */
static void add_place(struct table *table, const char *head, const char *tail)
{
    char given[PATH_MAX], path[PATH_MAX];
    if (!head || !*head || !path_join(given, head, tail))
        return;
    if (path_resolve(given, path) && strcmp(path, "/") != 0 &&
        (table == &temporary || !path_below(files.first_directory, path)))
        table_add(table, path);
}

/* A job script may use /dev/shm as the node's disk. Libraries make their folders there later. */
void files_find_memory_folders(void)
{
    char path[PATH_MAX];
    struct stat status;
    DIR *folder = files.job.is_on ? opendir("/dev/shm") : NULL;
    if (!folder)
        return;
    add_place(&temporary, "/dev/shm", "");
    for (const struct dirent *entry; (entry = readdir(folder));)
        if (entry->d_type == DT_DIR && *entry->d_name != '.' &&
            strncmp(entry->d_name, "onward", strlen("onward")) != 0 &&
            path_join(path, "/dev/shm/", entry->d_name) && lstat(path, &status) == 0 &&
            status.st_uid == geteuid())
            table_add(&in_memory, path);
    closedir(folder);
}

void files_find_unfollowed(void)
{
    static const char *const system[] = {"/dev", "/proc", "/sys", "/etc", "/usr/lib", "/usr/share"};
    static const char *const at_home[] = {"/.cache", "/.triton", "/.nv", "/.config"};
    char copies[32];
    for (size_t i = 0; i < COUNT(system); i++)
        add_place(&unfollowed, system[i], "");
    for (size_t i = 0; i < COUNT(at_home); i++)
        add_place(&unfollowed, getenv("HOME"), at_home[i]);
    for (size_t i = 0; cache_variables[i]; i++)
        add_place(&unfollowed, getenv(cache_variables[i]), "");
    add_place(&unfollowed, getenv("TRITON_HOME"), "/.triton");
    snprintf(copies, sizeof copies, "/onward-%lu", (unsigned long)geteuid());
    add_place(&unfollowed, getenv("ONWARD_LOCAL_DIR"), copies);
    table_add(&unfollowed, files.run);
    add_place(&temporary, "/tmp", "");
    add_place(&temporary, "/var/tmp", "");
    add_place(&temporary, getenv("TMPDIR"), "");
}

bool files_is_cache_variable(const char *name)
{
    return is_one_of(name, cache_variables) || !strcmp(name, "TRITON_HOME");
}

/* A compiler gets its temporary folder from its parent, so all processes have to agree on it. */
static void share_private(const char *path, bool is_left)
{
    struct slot new = {0};
    for (struct slot *slot = NULL; (slot = family_next(SHELF_PRIVATE, slot));)
        if (!strcmp(slot->text, path))
            family_drop(slot);
    snprintf(new.text, sizeof new.text, "%s", path);
    for (struct slot *slot = NULL; is_left && !family_put(SHELF_PRIVATE, &new) &&
                                   (slot = family_next(SHELF_PRIVATE, slot));) {
        static unsigned oldest; /* Their makers still know the forgotten ones. */
        family_drop(&files.progress->slots[SHELF_PRIVATE][oldest++ % FAMILY_SLOTS]);
    }
}

void files_leave_alone(const char *path, bool is_left)
{
    if (files.is_script && files_is_temporary(path))
        share_private(path, is_left);
    struct row *row = table_find(&unfollowed, path);
    if (is_left)
        table_add_text(&unfollowed, path, ""); /* The value tells it from the fixed places. */
    else if (row && row->value)
        table_remove(&unfollowed, row);
}

bool files_is_scripts_temporary(const char *path)
{
    return files.is_script && strstr(path, "_ow_") && table_find_above(&temporary, path);
}

bool files_is_temporary(const char *path)
{
    char parent[PATH_MAX];
    return path_join(parent, path, "") && path_go_up(parent) && table_find(&temporary, parent) &&
           strcmp(parent, files.first_directory) != 0;
}
