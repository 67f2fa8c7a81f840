/* first_inputs.c - see first_inputs.h. */
#include "preload/files/first_inputs.h"

#include <dlfcn.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/first_build.h"
#include "base/match.h"
#include "base/path_traits.h"
#include "preload/files/call.h"
#include "preload/files/files.h"
#include "preload/files/job.h"
#include "preload/files/table.h"

/* These hold for each process. A setup that reads more has a data set, and no settings. The first
 * rank mostly reads all that the others do, so these keep little. */
enum {
    MOST_CODE_FILES = 4096,
    MOST_DATA_FILES = 256,
    MOST_DATA_FILES_OF_OTHER_RANKS = 16,
    SMALL_BYTES = 256 << 10,
    MOST_COPIED_BYTES = 16 << 20, /* of the files that are not small */
    MOST_SUMMED_BYTES = 256 << 20,
    SAMPLED_BYTES = 1 << 20,
    SAMPLED_BYTES_OF_OTHERS = 128 << 10
};

static struct {
    bool is_on, has_setup, has_ended;
    bool shows_code, shows_data; /* An earlier process of the task has read the first versions. */
    pid_t pid;
    int64_t begun_ns, copied_bytes, summed_bytes;
    int code_count, data_count;
    struct table looks; /* of struct look, for the paths that have a first version */
    /* The setup has opened these files, which have no first version. They are older than the task,
     * or else younger. */
    struct table others, younger;
    char lost[PATH_MAX];
} inputs;

/* A look holds the state of a file at the first read by this process. */
struct look {
    struct stat status;
    enum first_version version;
};

static _Thread_local int code_depth __attribute__((tls_model("initial-exec")));

void first_inputs_begin(bool has_setup)
{
    char mark[PATH_MAX];
    struct stat begun;
    if (!first_versions_path(mark, files.run, FIRST_VERSIONS_BEGUN, "") || lstat(mark, &begun) != 0)
        return;
    bool has_trained = first_versions_has_mark(files.run, FIRST_VERSIONS_TRAINED);
    /* Without fixed ranks, a replacement begins within the same start. */
    inputs.shows_code = first_versions_has_mark(files.run, FIRST_VERSIONS_RESTARTED) ||
                        (has_trained && !files.progress);
    inputs.shows_data = inputs.shows_code && has_trained && has_setup;
    inputs.begun_ns = time_ns(begun.st_ctim);
    inputs.pid = files.is_executed ? 0 : getpid();
    inputs.has_setup = has_setup;
    inputs.is_on = true;
}

bool first_inputs_begin_alone(const char *run, char **argv)
{
    static const char *const wrappers[] = {"sh", "bash", "dash", "zsh", "env", "onward-gang", NULL};
    char program[PATH_MAX] = "";
    const char *rank = getenv("OMPI_COMM_WORLD_RANK"),
               *name = path_read_link("/proc/self/exe", program) ? path_name(program) : "";
    bool is_wrapper = is_one_of(name, wrappers), is_python = begins_with(name, "python");
    bool is_elastic = dlsym(RTLD_DEFAULT, "onward_next") != NULL;
    bool has_setup = getenv(FIRST_VERSIONS_SETUP_VARIABLE) != NULL;
    (void)dlerror();
    first_build_enter(run, program, argv);
    if ((is_python || (has_setup && (is_wrapper || is_elastic))) &&
        files_describe_task(run) == ONWARD_OK && call_follow_forks()) {
        files.rank = rank && atoi(rank) > 1; /* Rank 0 is the controller, and may read less. */
        first_inputs_begin(has_setup && !is_wrapper);
    }
    return is_wrapper;
}

bool first_inputs_are_on(void)
{
    return inputs.is_on && files_suspended == 0;
}

/* The block's program may read more between its restore and its first step. */
static bool is_in_setup(void)
{
    if (!files.progress)
        return !inputs.has_ended;
    int phase = files.progress->phase;
    return phase == FILES_FIRST_SETUP || phase == FILES_REPEATED_SETUP ||
           (phase == FILES_REPEATING && !files.is_script);
}

static bool is_code(const char *path)
{
    return path_is(path, PATH_PYTHON | PATH_SHELL_SCRIPT);
}

bool first_inputs_are_shown(void)
{
    return inputs.is_on && (code_depth > 0 || (inputs.shows_code && is_in_setup()));
}

enum listing_use first_inputs_use_of_listings(void)
{
    if (!inputs.has_setup || !is_in_setup())
        return LISTING_LIVE;
    return inputs.shows_data ? LISTING_AS_AT_FIRST : files.rank == 0 ? LISTING_NOTED : LISTING_LIVE;
}

/* Python only asks for the time of a module whose bytecode it has. */
bool first_inputs_may_be(const char *path, bool opens)
{
    return inputs.is_on && (code_depth > 0 || is_in_setup()) &&
           !path_is(path, PATH_INSTALLED | PATH_OF_RUNTIME | PATH_BYTECODE) &&
           (first_inputs_are_shown() || (opens && inputs.has_setup) || is_code(path));
}

/* A task that runs within a hidden folder of the home has its code there. */
static bool is_hidden_at_home(const char *path)
{
    char home[PATH_MAX];
    const char *given = getenv("HOME");
    if (!strstr(path, "/.") || !given || !realpath(given, home))
        return false;
    const char *rest = path_below(path, home), *work = path_below(files.first_directory, home);
    return rest && begins_with(rest, "/.") &&
           !(work && begins_with(work, "/.") && path_below(path, files.first_directory));
}

/* A site's files are updated for good reasons, and so are credentials. */
static bool is_users_own(const char *path, const struct stat *status)
{
    return S_ISREG(status->st_mode) && (status->st_uid != 0 || geteuid() == 0) &&
           !path_is(path, PATH_OF_RUNTIME | PATH_IN_REPOSITORY | PATH_CREDENTIALS) &&
           !is_hidden_at_home(path);
}

/* Returns how much of a file to sum up: all of it, as long as the process has not summed much. */
static int64_t choose_summed_bytes(int64_t size, int64_t sampled_bytes)
{
    return size <= MOST_SUMMED_BYTES - inputs.summed_bytes ? size : sampled_bytes;
}

/* A loading process reads items, and a younger file may be one that the task has made. */
static bool keep(const char *path, const struct stat *status, bool opens)
{
    bool is_data = !is_code(path) && code_depth == 0;
    int most_files = !is_data         ? MOST_CODE_FILES
                     : files.rank > 0 ? MOST_DATA_FILES_OF_OTHER_RANKS
                                      : MOST_DATA_FILES;
    int *count = is_data ? &inputs.data_count : &inputs.code_count;
    int64_t size = status->st_size, weight = size > SMALL_BYTES ? size : 0;
    if (*count >= most_files || !is_users_own(path, status) || (!opens && !is_code(path)) ||
        (is_data && (!inputs.has_setup || getpid() != inputs.pid ||
                     time_ns(status->st_ctim) > inputs.begun_ns)))
        return false;
    /* A checksum guards what may be a setting as well as a secret. */
    enum privacy privacy = first_versions_privacy(status);
    if (is_data && privacy == PRIVATE_ON_PURPOSE)
        return false;
    bool copies = weight <= MOST_COPIED_BYTES - inputs.copied_bytes &&
                  (privacy == PRIVATE_NOT || (privacy == PRIVATE_BY_UMASK && !is_data));
    int64_t summed_bytes = choose_summed_bytes(size, SAMPLED_BYTES);
    if (first_versions_keep(files.run, path, status, copies, summed_bytes)) {
        ++*count;
        inputs.copied_bytes += copies ? weight : 0;
        inputs.summed_bytes += copies ? 0 : summed_bytes;
    }
    return true;
}

/* A file that changes while a setup runs is read anew, as it would be without onward. The setup may
 * be waiting for that change. The same holds for a file that differs between the hosts. */
enum first_version first_inputs_find(const char *path, bool opens, char *copy)
{
    struct stat status = {.st_size = -1};
    bool exists = stat(path, &status) == 0;
    const struct row *row = table_find(&inputs.looks, path);
    const struct look *first = row ? row->value : NULL;
    bool is_as_before = first && have_same_stamp(&first->status, &status);
    enum first_version version = is_as_before && first->version == FIRST_SAME
                                     ? FIRST_SAME
                                     : first_versions_compare(files.run, path, copy);
    if (version == FIRST_UNKNOWN && exists && !first && keep(path, &status, opens))
        version = first_versions_compare(files.run, path, copy);
    if (version == FIRST_UNKNOWN && exists && opens && inputs.has_setup && !inputs.has_ended &&
        is_users_own(path, &status) && first_versions_privacy(&status) != PRIVATE_ON_PURPOSE)
        table_add(time_ns(status.st_ctim) > inputs.begun_ns ? &inputs.younger : &inputs.others,
                  path);
    struct look *look = first || version == FIRST_UNKNOWN || inputs.looks.count >= TABLE_MOST_READ
                            ? NULL
                            : table_make(&inputs.looks, path, sizeof *look);
    if (look)
        *look = (struct look){status, version};
    if (version <= FIRST_SAME || (code_depth > 0 && version == FIRST_KEPT))
        return version;
    bool is_data =
        !is_code(path) &&
        (exists || !first_versions_path(copy, files.run, "tree", path) || !path_is_directory(copy));
    if ((is_data ? inputs.shows_data : inputs.shows_code) && (!first || is_as_before)) {
        if (version == FIRST_LOST && opens)
            path_join(inputs.lost, path, "");
        return version;
    }
    if (is_data && opens && exists && inputs.has_setup)
        first_versions_release(files.run, path);
    return FIRST_UNKNOWN;
}

void first_inputs_exclude(const char *path, bool may_be_folder)
{
    char copy[PATH_MAX];
    struct stat status;
    if (table_find(&inputs.others, path) ||
        (inputs.is_on && first_versions_path(copy, files.run, "tree", path) &&
         lstat(copy, &status) == 0 && (may_be_folder || !S_ISDIR(status.st_mode))))
        first_versions_release(files.run, path);
}

/* A data set would need too many copies, so its files share one list of checksums. */
static void list_others(const char *list)
{
    struct stat status;
    uint64_t sums[2];
    FILE *file = inputs.others.count > 0 && path_make_parents(list) ? fopen(list, "wxe") : NULL;
    for (const struct row *row = NULL; file && (row = table_next(&inputs.others, row));) {
        if (stat(row->path, &status) != 0 || time_ns(status.st_ctim) > inputs.begun_ns)
            continue;
        int64_t bytes = choose_summed_bytes(status.st_size, SAMPLED_BYTES_OF_OTHERS);
        bytes = bytes > SAMPLED_BYTES_OF_OTHERS ? bytes : SAMPLED_BYTES_OF_OTHERS;
        inputs.summed_bytes += bytes < status.st_size ? bytes : status.st_size;
        if (first_versions_sum(row->path, status.st_size, bytes, job_nodes(), sums))
            fprintf(file, "%" PRIx64 " %" PRId64 " %s%c", sums[1], bytes, row->path, '\0');
    }
    if (file && fclose(file) != 0)
        files_warn(list, "%s, so a restart may read changed inputs", strerror(errno));
}

static bool find_changed_other(const char *list)
{
    struct stat status;
    uint64_t sums[2];
    char *line = NULL, *path;
    bool is_found = false;
    FILE *file = inputs.younger.count > 0 ? fopen(list, "re") : NULL;
    for (size_t room = 0; file && !is_found && getdelim(&line, &room, '\0', file) > 0;) {
        uint64_t first = strtoull(line, &path, 16);
        int64_t bytes = strtoll(path, &path, 10);
        is_found = *path++ && table_find(&inputs.younger, path) && stat(path, &status) == 0 &&
                   first_versions_sum(path, status.st_size, bytes, job_nodes(), sums) &&
                   sums[1] != first && !first_versions_is_live(files.run, path) &&
                   path_join(inputs.lost, path, "");
    }
    free(line);
    if (file)
        fclose(file);
    return is_found;
}

int first_inputs_end_setup(void)
{
    char copy[PATH_MAX], list[PATH_MAX], rank[16];
    const char *rule = getenv("ONWARD_IF_CHANGED");
    snprintf(rank, sizeof rank, "%d", files.rank);
    bool has_list = !inputs.has_ended && first_versions_path(list, files.run, "others/", rank);
    if (has_list && !inputs.shows_data)
        list_others(list);
    bool has_changed =
        (has_list && inputs.shows_data && find_changed_other(list)) ||
        (*inputs.lost && first_versions_compare(files.run, inputs.lost, copy) == FIRST_LOST);
    if (inputs.is_on && !inputs.has_ended && !inputs.shows_data)
        first_versions_mark(files.run, FIRST_VERSIONS_TRAINED);
    inputs.has_ended = true;
    table_clear(&inputs.younger);
    if (!has_changed || (rule && !strcmp(rule, "go-on")))
        return ONWARD_OK;
    const char *rest = path_below(inputs.lost, files.first_directory);
    return error_set(&files.error, ONWARD_ERR_INPUT,
                     "%.300s has changed since the task began, and was too large, too private or "
                     "one of too many to be kept. The saved state is kept. Put the file back, or "
                     "let `onward resume --if-changed go-on %.64s' take the new one",
                     rest ? rest + 1 : inputs.lost, path_name(files.run));
}

void onward_files_read_code(int change)
{
    code_depth += change;
}

void onward_files_end_first_inputs(void)
{
    files_lock();
    int code = files.progress ? ONWARD_OK : first_inputs_end_setup();
    files_unlock();
    if (code == ONWARD_OK)
        return;
    fprintf(stderr, "onward: %s\n", files.error.text);
    _exit(onward_exit_code(code));
}

void onward_files_take_edit(const char *path)
{
    char real[PATH_MAX];
    files_lock();
    if (path_resolve(path, real))
        first_inputs_exclude(real, false);
    files_unlock();
}
