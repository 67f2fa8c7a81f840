/* restart_file.c - see restart_file.h. */
#include "launch/supervise/restart_file.h"

#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { MOST_NUMBERS = 32 }; /* in one path */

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

/* Returns where the path's number with this index begins, or the path's end if it has fewer. */
static const char *find_number(const char *path, int index)
{
    for (path += strcspn(path, digits); index > 0; index--) {
        path += strspn(path, digits);
        path += strcspn(path, digits);
    }
    return path;
}

static bool differ_only_in_number(const char *a, const char *b, int index)
{
    const char *in_a = find_number(a, index), *in_b = find_number(b, index);
    return *in_a && *in_b && in_a - a == in_b - b && strncmp(a, b, (size_t)(in_a - a)) == 0 &&
           strcmp(in_a + strspn(in_a, digits), in_b + strspn(in_b, digits)) == 0;
}

/* A number is the rank if it counts through all ranks in files that were written in a row. Other
 * files must have that number too: state.1 and state.2 alone are two dumps. */
static bool is_rank(const struct candidate *list, size_t count, int index, uint32_t rank_count)
{
    size_t row_count = 0;
    bool has_whole_row = false;
    for (size_t first = 0, end = 0; first<count; first = end> first ? end : first + 1) {
        unsigned long long highest = 0;
        for (end = first;
             end < count && differ_only_in_number(list[first].path, list[end].path, index); end++) {
            unsigned long long number = strtoull(find_number(list[end].path, index), NULL, 10);
            highest = number > highest ? number : highest;
        }
        row_count += end > first;
        has_whole_row |= end - first >= rank_count && highest <= end - first;
    }
    return rank_count > 1 && has_whole_row && row_count > 1;
}

/* Keeps the newest file of each dump, and returns their number. */
static size_t keep_one_of_each_dump(struct candidate *list, size_t count, uint32_t rank_count)
{
    int index = MOST_NUMBERS - 1;
    size_t kept = 0;
    while (index >= 0 && !is_rank(list, count, index, rank_count))
        index--;
    if (index < 0)
        return count;
    for (size_t i = 0; i < count; i++) {
        size_t k = kept;
        while (k > 0 && !differ_only_in_number(list[k - 1].path, list[i].path, index))
            k--;
        if (k == 0)
            list[kept++] = list[i];
    }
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
