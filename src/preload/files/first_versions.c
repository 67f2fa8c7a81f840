/* first_versions.c - see first_versions.h. */
#include "preload/files/first_versions.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/guess.h"

enum { PIECE_BYTES = 64 << 10 };

bool first_versions_path(char *place, const char *run, const char *name, const char *rest)
{
    return path_format(place, "%s/" FIRST_VERSIONS_FOLDER "/%s%s", run, name, rest);
}

void first_versions_mark(const char *run, const char *name)
{
    char mark[PATH_MAX];
    if (first_versions_path(mark, run, "", ""))
        (void)mkdir(mark, 0700); /* The copies keep the modes of the user's files. */
    if (first_versions_path(mark, run, name, ""))
        path_mark_number(mark, 1);
}

bool first_versions_has_mark(const char *run, const char *name)
{
    char mark[PATH_MAX];
    return first_versions_path(mark, run, name, "") && path_exists(mark);
}

/* ---- contents ---- */

/* Returns the length of a node's name or an IP address at the beginning of the text, or 0. */
static size_t measure_address(const char *text, const char *nodes)
{
    size_t length = 0, dots = 0;
    for (; isdigit((unsigned char)text[length]) || text[length] == '.'; length++)
        dots += text[length] == '.';
    if (dots == 3 && length >= strlen("1.1.1.1"))
        return length;
    for (length = 0; isalnum((unsigned char)text[length]) || text[length] == '-';)
        length++;
    for (const char *end; isalpha((unsigned char)*text) && (end = strchr(nodes, ','));
         nodes = end + 1)
        if (strcspn(nodes, ".,") == length && !memcmp(nodes, text, length))
            return length;
    return 0;
}

/* A list of hosts differs in each allocation, and has no effect on the result. */
static uint64_t sum_without_addresses(char *text, const char *nodes)
{
    size_t size = 0;
    bool is_in_word = false;
    for (const char *at = text; *at;) {
        size_t skipped = is_in_word ? 0 : measure_address(at, nodes);
        is_in_word = isalnum((unsigned char)*at);
        text[size++] = skipped ? '@' : *at;
        at += skipped ? skipped : 1;
    }
    return XXH3_64bits(text, size);
}

bool first_versions_sum(const char *path, int64_t size, int64_t most_bytes, const char *nodes,
                        uint64_t sums[2])
{
    static char piece[PIECE_BYTES + 1];
    int64_t pieces = ((size < most_bytes ? size : most_bytes) + PIECE_BYTES - 1) / PIECE_BYTES;
    int64_t stride =
        size > most_bytes && pieces > 1 ? (size - PIECE_BYTES) / (pieces - 1) : PIECE_BYTES;
    int fd = path_open_unnoticed(path);
    ssize_t count = fd < 0 ? -1 : 0;
    sums[0] = (uint64_t)size;
    for (int64_t i = 0; i < pieces && (count = pread(fd, piece, PIECE_BYTES, i * stride)) > 0; i++)
        sums[0] = XXH3_64bits_withSeed(piece, (size_t)count, sums[0]);
    path_close_unnoticed(fd);
    piece[count > 0 ? count : 0] = '\0';
    sums[1] =
        nodes && (int64_t)strlen(piece) == size ? sum_without_addresses(piece, nodes) : sums[0];
    return count >= 0;
}

/* Returns the text of a list, which the caller frees, or NULL. */
static char *read_list(const char *run, const char *name)
{
    char path[PATH_MAX], *text = NULL;
    FILE *file = first_versions_path(path, run, name, "") ? fopen(path, "re") : NULL;
    if (!file)
        return NULL;
    if (getdelim(&text, &(size_t){0}, '\0', file) <= 0) {
        free(text);
        text = NULL;
    }
    fclose(file);
    return text;
}

static bool equals_copy(const char *run, const char *path, int64_t size, const char *copy,
                        int64_t copy_size)
{
    uint64_t was[2], is[2];
    if (size != copy_size && (size > PIECE_BYTES || copy_size > PIECE_BYTES))
        return false;
    char *nodes = read_list(run, "nodes");
    bool is_same = first_versions_sum(copy, copy_size, copy_size, nodes, was) &&
                   first_versions_sum(path, size, size, nodes, is) &&
                   (was[0] == is[0] || (was[1] == is[1] && guess(GUESS_HOST_LIST, path)));
    free(nodes);
    return is_same;
}

/* The link has the size, the time, the bytes that were summed, and the checksum. */
static bool equals_sum(const char *path, const struct stat *status, const char *link)
{
    char text[PATH_MAX];
    int64_t size, modified_ns, most_bytes;
    uint64_t was, is[2];
    return !path_read_link(link, text) ||
           sscanf(text, "%" SCNd64 " %" SCNd64 " %" SCNd64 " %" SCNx64, &size, &modified_ns,
                  &most_bytes, &was) != 4 ||
           (size == status->st_size &&
            (modified_ns == time_ns(status->st_mtim) ||
             !first_versions_sum(path, size, most_bytes, NULL, is) || is[0] == was));
}

/* ---- versions ---- */

/* umask() cannot ask without setting, which another thread would feel. */
enum privacy first_versions_privacy(const struct stat *status)
{
    char text[512];
    const mode_t others_read = S_IRGRP | S_IROTH;
    if (status->st_mode & others_read)
        return PRIVATE_NOT;
    int fd = open("/proc/self/status", O_RDONLY | O_CLOEXEC);
    ssize_t count = fd >= 0 ? read(fd, text, sizeof text - 1) : 0;
    if (fd >= 0)
        close(fd);
    text[count > 0 ? count : 0] = '\0';
    const char *line = strstr(text, "\nUmask:");
    return line && !(others_read & ~(mode_t)strtol(line + strlen("\nUmask:"), NULL, 8))
               ? PRIVATE_BY_UMASK
               : PRIVATE_ON_PURPOSE;
}

/* The link is made atomically, and so elects the one of all ranks that does the work. */
bool first_versions_keep(const char *run, const char *path, const struct stat *status, bool copies,
                         int64_t summed_bytes)
{
    char copy[PATH_MAX], link[PATH_MAX], text[PATH_MAX];
    uint64_t sums[2];
    if (!first_versions_path(copy, run, "tree", path) || !path_make_parents(copy) ||
        symlink("-", copy) != 0)
        return false;
    if (!(copies && path_copy(path, copy)) &&
        first_versions_sum(path, status->st_size, summed_bytes, NULL, sums) &&
        path_format(text, "%" PRId64 " %" PRId64 " %" PRId64 " %" PRIx64, (int64_t)status->st_size,
                    time_ns(status->st_mtim), summed_bytes, sums[0]) &&
        path_join(link, copy, ".onward-part") && symlink(text, link) == 0)
        (void)rename(link, copy);
    return true;
}

static bool name_live_mark(char *mark, const char *run, const char *path)
{
    char hash[32];
    snprintf(hash, sizeof hash, "%016" PRIx64, (uint64_t)XXH3_64bits(path, strlen(path)));
    return first_versions_path(mark, run, "live/", hash);
}

bool first_versions_is_live(const char *run, const char *path)
{
    char above[PATH_MAX], mark[PATH_MAX];
    for (bool has_more = path_join(above, path, ""); has_more; has_more = path_go_up(above))
        if (name_live_mark(mark, run, above) && path_exists(mark))
            return true;
    return false;
}

void first_versions_release(const char *run, const char *path)
{
    char place[PATH_MAX];
    if (name_live_mark(place, run, path) && path_make_parents(place))
        path_mark_number(place, 1);
}

bool first_versions_has_copy(const char *run, const char *path)
{
    char copy[PATH_MAX];
    struct stat status;
    return first_versions_path(copy, run, "tree", path) && lstat(copy, &status) == 0 &&
           S_ISREG(status.st_mode) && !first_versions_is_live(run, path);
}

/* A folder that is gone comes back only as a package. A program may make any other one again. */
enum first_version first_versions_compare(const char *run, const char *path, char *copy)
{
    char package[PATH_MAX];
    struct stat first, now;
    if (!first_versions_path(copy, run, "tree", path) || lstat(copy, &first) != 0)
        return FIRST_UNKNOWN;
    bool exists = stat(path, &now) == 0, is_large = S_ISLNK(first.st_mode);
    bool is_same =
        S_ISDIR(first.st_mode)
            ? exists || !path_join(package, copy, "/__init__.py") || !path_exists(package)
        : is_large ? !exists || equals_sum(path, &now, copy)
                   : exists && (have_same_stamp(&first, &now) || !S_ISREG(now.st_mode) ||
                                equals_copy(run, path, now.st_size, copy, first.st_size));
    return is_same                             ? FIRST_SAME
           : first_versions_is_live(run, path) ? FIRST_UNKNOWN
           : is_large                          ? FIRST_LOST
                                               : FIRST_KEPT;
}

struct visitor {
    const char *run;
    size_t root_bytes;
    void (*visit)(void *context, const char *path);
    void *context;
};

static bool visit_copy(void *context, const char *place, const struct stat *status, int depth)
{
    char copy[PATH_MAX];
    const struct visitor *visitor = context;
    const char *path = place + visitor->root_bytes;
    (void)depth;
    if (S_ISREG(status->st_mode) && !strstr(path_name(path), ".onward-part") &&
        first_versions_compare(visitor->run, path, copy) == FIRST_KEPT)
        visitor->visit(visitor->context, path);
    return true;
}

void first_versions_visit_changed(const char *run, void (*visit)(void *context, const char *path),
                                  void *context)
{
    char root[PATH_MAX];
    if (first_versions_path(root, run, "tree", ""))
        path_walk(root, visit_copy, &(struct visitor){run, strlen(root), visit, context});
}

/* ---- programs ----
 * Each line of the list has a word, a tab and a path. The word of a library is "". */

static bool find_changed(const char *run, const char *wanted, char *copy)
{
    char *list = read_list(run, "programs"), *rest = list;
    bool is_found = false;
    bool takes_any = wanted && first_versions_has_mark(run, FIRST_VERSIONS_RPATH) &&
                     find_changed(run, NULL, copy);
    for (char *word, *path;
         !is_found && (word = strsep(&rest, "\t")) && (path = strsep(&rest, "\n"));)
        is_found = (!wanted || (*word && (!strcmp(wanted, word) || !strcmp(wanted, path)))) &&
                   (first_versions_compare(run, path, copy) == FIRST_KEPT || takes_any);
    free(list);
    return is_found;
}

const char *first_versions_find_program(const char *run, const char *word, char *copy)
{
    return find_changed(run, word, copy) ? copy : word;
}

bool first_versions_find_libraries(const char *run, char *folder)
{
    return find_changed(run, NULL, folder) && first_versions_path(folder, run, "lib", "");
}
