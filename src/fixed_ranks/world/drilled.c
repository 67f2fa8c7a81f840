/* drilled.c - see drilled.h. */
#include "fixed_ranks/world/drilled.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/clock.h"
#include "base/digests.h"

enum { MOST_MAPPINGS = 4096 };

struct mapping {
    uint64_t begin, end;
};

static FILE *digests, *pointers;
static struct {
    const char *run;
    long long start;
    int rank;
    int64_t saved_step; /* A block may have to run twice for one snapshot. */
} drilled = {.saved_step = -1};

static int open_log(const char *kind, FILE **file, struct error *error)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, DRILL_PATH_FORMAT, drilled.run, kind, drilled.start, drilled.rank);
    *file = fopen(path, "we");
    return *file ? ONWARD_OK : error_set_errno(error, ONWARD_ERR_IO, errno, "%.500s", path);
}

int drilled_open(const char *run, int rank, struct error *error)
{
    char path[PATH_MAX];
    if (!getenv(DIGESTS_VARIABLE))
        return ONWARD_OK;
    drilled.run = run;
    drilled.rank = rank;
    do
        snprintf(path, sizeof path, DRILL_PATH_FORMAT, run, "digests", ++drilled.start, rank);
    while (access(path, F_OK) == 0);
    int code = open_log("digests", &digests, error);
    return code == ONWARD_OK ? open_log("pointers", &pointers, error) : code;
}

int drilled_end_save(int64_t step, struct error *error)
{
    drilled.saved_step = step;
    if (digests && (fflush(digests) != 0 || ferror(digests) || fflush(pointers) != 0))
        return error_set_errno(error, ONWARD_ERR_IO, errno, "the checksums in %.500s/logs",
                               drilled.run);
    return ONWARD_OK;
}

int drilled_finalize(struct error *error)
{
    FILE *mark = NULL;
    int code = digests ? open_log("finalized", &mark, error) : ONWARD_OK;
    if (mark)
        fclose(mark);
    return code;
}

bool drilled_skips_block(int64_t step)
{
    long long only_step, pause_ns;
    const char *text = digests ? getenv(DIGESTS_VARIABLE) : NULL;
    if (!text || sscanf(text, DIGESTS_ONE_STEP_FORMAT, &only_step, &pause_ns) != 2)
        return false;
    if (pause_ns > 0)
        sleep_ns(pause_ns);
    return step != only_step;
}

/* Low addresses are left out: ordinary counts look like them. */
static size_t read_mappings(struct mapping *list)
{
    FILE *maps = fopen("/proc/self/maps", "re");
    size_t count = 0;
    while (maps && count < MOST_MAPPINGS &&
           fscanf(maps, "%" SCNx64 "-%" SCNx64 "%*[^\n]", &list[count].begin, &list[count].end) ==
               2)
        count += list[count].begin >> 40 != 0 && list[count].end >> 48 == 0;
    if (maps)
        fclose(maps);
    return count;
}

static int locate(const void *key, const void *element)
{
    const struct mapping *mapping = element;
    uint64_t address = *(const uint64_t *)key;
    return address < mapping->begin ? -1 : address >= mapping->end;
}

static void find_pointer(const char *name, const char *data, uint64_t size, int64_t step)
{
    static struct mapping list[MOST_MAPPINGS];
    static size_t count;
    static int64_t read_step = -1;
    if (read_step != step)
        count = read_mappings(list);
    read_step = step;
    for (uint64_t word, at = 0; at + sizeof word <= size; at += sizeof word) {
        memcpy(&word, data + at, sizeof word);
        if (word >> 48 == 0 && bsearch(&word, list, count, sizeof *list, locate)) {
            fprintf(pointers, "%" PRIu64 " %.*s\n", at, (int)strcspn(name, "\n"), name);
            return;
        }
    }
}

void drilled_note_item(int64_t step, const char *name, const void *data, uint64_t size)
{
    if (!digests || step == drilled.saved_step)
        return;
    fprintf(digests, "%" PRId64 " %016" PRIx64 " %.*s\n", step, (uint64_t)XXH3_64bits(data, size),
            (int)strcspn(name, "\n"), name);
    if ((step & (step - 1)) == 0)
        find_pointer(name, data, size, step);
}
