/* restore_compare.c - see restore_compare.h. */
#include "cli/drill/restore_compare.h"

#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/digests.h"

enum { SHOWN_LINES = 8 };

struct digests {
    FILE *file;
    char *line;
    size_t room;
    struct item_difference item; /* of the line that was read last */
};

static struct digests open_digests(const char *run, long long incarnation, int rank)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, DIGESTS_PATH_FORMAT, run, incarnation, rank);
    return (struct digests){.file = fopen(path, "re"),
                            .item = {.is_found = true, .step = -1, .rank = rank}};
}

static void close_digests(struct digests *digests)
{
    if (digests->file)
        fclose(digests->file);
    free(digests->line);
}

/* A killed rank may have left half a line. */
static bool read_item(struct digests *digests)
{
    struct item_difference *item = &digests->item;
    long long before = item->step;
    if (!digests->file || getline(&digests->line, &digests->room, digests->file) < 0 ||
        !strchr(digests->line, '\n') ||
        sscanf(digests->line, "%lld %*s %127[^\n]", &item->step, item->name) != 2)
        return false;
    item->place = item->step == before ? item->place + 1 : 0;
    return true;
}

long long restore_last_step(const char *run, long long incarnation)
{
    struct digests digests = open_digests(run, incarnation, 0);
    while (read_item(&digests))
        continue;
    close_digests(&digests);
    return digests.item.step;
}

static bool is_before(const struct item_difference *a, const struct item_difference *b)
{
    return a->step != b->step ? a->step < b->step : a->place < b->place;
}

/* Keeps the first difference in *first. The names in `unsteady` do not count. With `learns`, the
 * names that differ are added to them. */
static void compare_rank(struct digests *expected, struct digests *got, json_t *unsteady,
                         bool learns, struct item_difference *first)
{
    while (read_item(got)) {
        while (!expected->line || is_before(&expected->item, &got->item))
            if (!read_item(expected))
                return;
        if (!strcmp(expected->line, got->line) ||
            (!learns && json_object_get(unsteady, got->item.name)))
            continue;
        if (learns)
            json_object_set_new_nocheck(unsteady, got->item.name, json_true());
        if (!first->is_found || is_before(&got->item, first))
            *first = got->item;
    }
}

struct restore_comparison restore_compare(const char *undisturbed, const char *restored)
{
    struct restore_comparison comparison = {.unsteady.is_found = false};
    json_t *unsteady = json_object();
    for (long long incarnation = 1; restore_last_step(restored, incarnation) >= 0; incarnation++) {
        bool has_rank = true, is_first = incarnation == 1;
        for (int rank = 0; has_rank; rank++) {
            struct digests expected = open_digests(undisturbed, 1, rank),
                           got = open_digests(restored, incarnation, rank);
            has_rank = expected.file != NULL;
            compare_rank(&expected, &got, unsteady, is_first,
                         is_first ? &comparison.unsteady : &comparison.restored);
            close_digests(&expected);
            close_digests(&got);
        }
    }
    json_decref(unsteady);
    return comparison;
}

/* Returns the file's lines as the keys of an object, which keeps their order. */
static json_t *read_lines(const char *path)
{
    json_t *lines = json_object();
    char *line = NULL;
    size_t room = 0;
    FILE *file = fopen(path, "re");
    while (file && getline(&line, &room, file) >= 0) {
        line[strcspn(line, "\n")] = '\0';
        json_object_set_new_nocheck(lines, line, json_true());
    }
    if (file)
        fclose(file);
    free(line);
    return lines;
}

void restore_show_missing_lines(const char *expected, const char *got)
{
    json_t *missing = read_lines(expected), *printed = read_lines(got);
    for (void *at = json_object_iter(printed); at; at = json_object_iter_next(printed, at))
        json_object_del(missing, json_object_iter_key(at));
    size_t left = json_object_size(missing);
    if (left > 0)
        printf("%zu line%s of the output changed. Unless that is a time, keep what is printed:\n",
               left, left == 1 ? "" : "s");
    for (void *at = json_object_iter(missing); at; at = json_object_iter_next(missing, at))
        if (left-- <= SHOWN_LINES)
            printf("    %.200s\n", json_object_iter_key(at));
    json_decref(missing);
    json_decref(printed);
}
