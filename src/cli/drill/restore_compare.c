/* restore_compare.c - see restore_compare.h. */
#include "cli/drill/restore_compare.h"

#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/digests.h"

enum { SHOWN_POINTERS = 8 };

struct digests {
    FILE *file;
    char *line;
    size_t room;
    struct item_difference item; /* of the line that was read last */
};

static struct digests open_digests(const char *run, long long incarnation, int rank)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, DRILL_PATH_FORMAT, run, "digests", incarnation, rank);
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

static void note_first(struct item_difference *first, const struct item_difference *item)
{
    if (!first->is_found || is_before(item, first))
        *first = *item;
}

/* What one pair of files is compared for. The items whose names are in `unsteady` do not count,
 * unless the pass `learns` them. */
struct pass {
    json_t *unsteady;
    bool learns;
    long long last_step;
    struct item_difference *first, *lasting;
};

static void compare_rank(struct digests *expected, struct digests *got, const struct pass *pass)
{
    while (read_item(got)) {
        while (!expected->line || is_before(&expected->item, &got->item))
            if (!read_item(expected))
                return;
        if (!strcmp(expected->line, got->line) ||
            (!pass->learns && json_object_get(pass->unsteady, got->item.name)))
            continue;
        if (pass->learns)
            json_object_set_new_nocheck(pass->unsteady, got->item.name, json_true());
        else if (got->item.step == pass->last_step)
            note_first(pass->lasting, &got->item);
        note_first(pass->first, &got->item);
    }
}

static void compare_ranks(const char *undisturbed, const char *run, long long incarnation,
                          const struct pass *pass)
{
    bool has_rank = true;
    for (int rank = 0; has_rank; rank++) {
        struct digests expected = open_digests(undisturbed, 1, rank),
                       got = open_digests(run, incarnation, rank);
        has_rank = expected.file != NULL;
        compare_rank(&expected, &got, pass);
        close_digests(&expected);
        close_digests(&got);
    }
}

struct restore_comparison restore_compare(const char *undisturbed, const char *restored,
                                          const char *unsaved)
{
    struct restore_comparison found = {.unsteady.is_found = false};
    struct item_difference ignored = {.is_found = false};
    json_t *unsteady = json_object();
    long long last = restore_last_step(undisturbed, 1);
    compare_ranks(undisturbed, restored, 1,
                  &(struct pass){unsteady, true, last, &found.unsteady, NULL});
    for (long long incarnation = 2; restore_last_step(restored, incarnation) >= 0; incarnation++)
        compare_ranks(undisturbed, restored, incarnation,
                      &(struct pass){unsteady, false, last, &found.restored, &found.lasting});
    compare_ranks(undisturbed, unsaved, 1,
                  &(struct pass){unsteady, false, last, &ignored, &found.saved});
    json_decref(unsteady);
    return found;
}

void restore_show_pointers(const char *run)
{
    char path[PATH_MAX], name[128];
    unsigned long long offset;
    json_t *named = json_object();
    for (int rank = 0;; rank++) {
        snprintf(path, sizeof path, DRILL_PATH_FORMAT, run, "pointers", 1LL, rank);
        FILE *file = fopen(path, "re");
        if (!file)
            break;
        while (fscanf(file, "%llu %127[^\n]", &offset, name) == 2) {
            if (!json_object_get(named, name) && json_object_size(named) < SHOWN_POINTERS)
                printf("%s holds a pointer at byte %llu, on rank %d: it is invalid after a "
                       "restore, unless the block sets it again\n",
                       name, offset, rank);
            json_object_set_new_nocheck(named, name, json_true());
        }
        fclose(file);
    }
    json_decref(named);
}
