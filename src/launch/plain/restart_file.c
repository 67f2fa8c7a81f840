/* restart_file.c - see restart_file.h. */
#include "launch/plain/restart_file.h"

#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/words.h"
#include "store/inputs/content.h"

enum { MOST_NUMBERS = 32 }; /* in one path */
enum { MOST_JUDGED = 256 }; /* files for each rank, from which the form of a dump is found */
enum { KEY_BYTES = 2 * PATH_MAX, MOST_SUMMED_BYTES = 64 << 20 };

static const char digits[] = "0123456789";

struct candidate {
    const char *path;
    int64_t written_ns;
};

/* Sorts the newest file first. In a tie, the name that sorts last comes first. */
static int compare(const void *left, const void *right)
{
    const struct candidate *a = left, *b = right;
    if (a->written_ns != b->written_ns)
        return a->written_ns < b->written_ns ? 1 : -1;
    return strcmp(b->path, a->path);
}

/* Returns the files, newest first. The caller frees the list and *found. */
static struct candidate *list_candidates(const struct restart_files *files, glob_t *found,
                                         size_t *count)
{
    *count = 0;
    if (glob(files->pattern, GLOB_BRACE, NULL, found) != 0)
        return NULL;
    struct candidate *list = calloc(found->gl_pathc + 1, sizeof *list);
    for (size_t i = 0; list && i < found->gl_pathc; i++) {
        struct stat status;
        if (stat(found->gl_pathv[i], &status) != 0 || status.st_size == 0)
            continue;
        int64_t written_ns = status.st_mtim.tv_sec * 1000000000LL + status.st_mtim.tv_nsec;
        if (written_ns > files->after_ns)
            list[(*count)++] = (struct candidate){found->gl_pathv[i], written_ns};
    }
    if (list)
        qsort(list, *count, sizeof *list, compare);
    return list;
}

/* What the paths of one dump have in common: their numbers, except for that of the rank. */
struct grouping {
    bool of_directory; /* Only the directory counts. */
    bool has_text;     /* The text between the numbers is the same, too. */
    int rank_index;    /* which number is the rank; -1: none is */
};

static const char *base_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

/* Writes what is the same for all files of the path's dump. Returns the rank, or -1. */
static long long write_key(const char *path, struct grouping grouping, char key[KEY_BYTES])
{
    const char *end = grouping.of_directory ? base_name(path) : path + strlen(path);
    struct words words = words_start(key, KEY_BYTES);
    long long rank = -1;
    for (int index = 0; path < end; index++) {
        int text = (int)strcspn(path, digits), number = (int)strspn(path + text, digits);
        if (grouping.has_text)
            words_add(&words, "%.*s", text, path);
        path += text;
        if (path < end && index == grouping.rank_index)
            rank = strtoll(path, NULL, 10);
        if (path < end)
            words_add(&words, "%.*s/", index == grouping.rank_index ? 0 : number, path);
        path += number;
    }
    return rank;
}

/* The files of a dump are written in a row. A number is the rank if it counts through all ranks in
 * such a row. There must be a second row: state.1 and state.2 alone are two dumps. Directories are
 * dumps only if their files have the same names. */
static bool fits(const struct candidate *list, size_t count, struct grouping grouping,
                 uint32_t rank_count)
{
    char key[KEY_BYTES], next[KEY_BYTES];
    size_t row_count = 0;
    bool has_whole_row = false, repeats_name = !grouping.of_directory || grouping.rank_index >= 0;
    for (size_t first = 0, end = 0; first < count; first = end) {
        long long lowest = write_key(list[first].path, grouping, key), highest = lowest;
        for (end = first; end < count; end++) {
            long long rank = write_key(list[end].path, grouping, next);
            if (strcmp(key, next) != 0)
                break;
            lowest = rank < lowest ? rank : lowest;
            highest = rank > highest ? rank : highest;
            repeats_name |=
                first > 0 && !strcmp(base_name(list[0].path), base_name(list[end].path));
        }
        row_count += *key && (grouping.rank_index < 0 || lowest >= 0);
        has_whole_row |= grouping.rank_index < 0 ? end - first > 1
                                                 : rank_count > 1 && lowest >= 0 &&
                                                       highest <= (long long)(end - first) &&
                                                       highest - lowest + 1 >= rank_count;
    }
    return has_whole_row && row_count > 1 && repeats_name;
}

static bool find_grouping(const struct candidate *list, size_t count, uint32_t rank_count,
                          struct grouping *found)
{
    static const struct grouping coarsest_first[] = {{true, false, MOST_NUMBERS - 1},
                                                     {false, false, MOST_NUMBERS - 1},
                                                     {false, true, MOST_NUMBERS - 1},
                                                     {true, false, -1},
                                                     {false, false, -1}};
    count = count < MOST_JUDGED * (size_t)rank_count ? count : MOST_JUDGED * (size_t)rank_count;
    for (size_t i = 0; i < sizeof coarsest_first / sizeof *coarsest_first; i++) {
        *found = coarsest_first[i];
        do {
            if (fits(list, count, *found, rank_count))
                return true;
        } while (--found->rank_index >= 0);
    }
    return false;
}

/* Keeps the newest file of each dump, and returns their number. */
static size_t keep_one_of_each_dump(struct candidate *list, size_t count, uint32_t rank_count)
{
    char key[KEY_BYTES];
    struct grouping grouping;
    size_t kept = 0;
    if (!find_grouping(list, count, rank_count, &grouping))
        return count;
    json_t *seen = json_object(); /* Without memory, each file is a dump. */
    for (size_t i = 0; i < count; i++) {
        write_key(list[i].path, grouping, key);
        if (!json_object_get(seen, key))
            list[kept++] = list[i];
        json_object_set_new_nocheck(seen, key, json_true());
    }
    json_decref(seen);
    return kept;
}

uint32_t restart_file_pick(const struct restart_files *files, uint32_t skip, char *path,
                           size_t path_bytes)
{
    glob_t found = {0};
    size_t count;
    struct candidate *list = list_candidates(files, &found, &count);
    count = keep_one_of_each_dump(list, count, files->rank_count);
    if (count > 0)
        snprintf(path, path_bytes, "%s", list[skip < count ? skip : count - 1].path);
    free(list);
    globfree(&found);
    return (uint32_t)count;
}

int64_t restart_file_newest_ns(const struct restart_files *files)
{
    glob_t found = {0};
    size_t count;
    struct candidate *list = list_candidates(files, &found, &count);
    int64_t written_ns = count > 0 ? list[0].written_ns : 0;
    free(list);
    globfree(&found);
    return written_ns;
}

void restart_file_newest_sum(const struct restart_files *files, char *sum, size_t sum_bytes)
{
    glob_t found = {0};
    size_t count;
    struct candidate *list = list_candidates(files, &found, &count);
    json_t *contents = json_object();
    if (count > 0)
        content_describe(contents, list[0].path, MOST_SUMMED_BYTES);
    const char *text = json_string_value(json_object_get(contents, "sum"));
    snprintf(sum, sum_bytes, "%s", text ? text : "");
    json_decref(contents);
    free(list);
    globfree(&found);
}

void restart_file_all_in(const char *directory, char *pattern, size_t pattern_bytes)
{
    size_t used = 0;
    for (const char *c = directory; *c && used + 5 < pattern_bytes; c++) {
        if (strchr("*?[]\\{},", *c))
            pattern[used++] = '\\';
        pattern[used++] = *c;
    }
    snprintf(pattern + used, pattern_bytes - used, "/*");
}
