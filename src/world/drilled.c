/* drilled.c - see drilled.h. */
#include "world/drilled.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/digests.h"
#include "store/io/hash.h"

enum { MOST_MAPPINGS = 4096 };

struct mapping {
    uint64_t begin, end;
};

static FILE *digests, *pointers;

static int open_log(struct onward *ow, const char *kind, FILE **file)
{
    char path[sizeof ow->run.path + 64];
    snprintf(path, sizeof path, DRILL_PATH_FORMAT, ow->run.path, kind,
             (long long)ow->run.incarnation, ow->role.rank);
    *file = fopen(path, "we");
    return *file ? ONWARD_OK : error_set_errno(&ow->error, ONWARD_ERR_IO, errno, "%.500s", path);
}

int drilled_open(struct onward *ow)
{
    if (!getenv(DIGESTS_VARIABLE))
        return ONWARD_OK;
    int code = open_log(ow, "digests", &digests);
    return code == ONWARD_OK ? open_log(ow, "pointers", &pointers) : code;
}

int drilled_end_save(struct onward *ow)
{
    if (digests && (fflush(digests) != 0 || ferror(digests) || fflush(pointers) != 0))
        return error_set_errno(&ow->error, ONWARD_ERR_IO, errno, "the checksums in %.500s/logs",
                               ow->run.path);
    return ONWARD_OK;
}

int drilled_finalize(struct onward *ow)
{
    FILE *mark = NULL;
    int code = digests ? open_log(ow, "finalized", &mark) : ONWARD_OK;
    if (mark)
        fclose(mark);
    return code;
}

bool drilled_skips_block(const struct onward *ow)
{
    long long step, pause_ns;
    const char *text = digests ? getenv(DIGESTS_VARIABLE) : NULL;
    if (!text || sscanf(text, DIGESTS_ONE_STEP_FORMAT, &step, &pause_ns) != 2)
        return false;
    if (pause_ns > 0)
        sleep_ns(pause_ns);
    return ow->complete_step != step;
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

void drilled_note_item(const struct onward *ow, const char *name, const void *data, uint64_t size)
{
    int64_t step = ow->complete_step;
    if (!digests)
        return;
    fprintf(digests, "%" PRId64 " %016" PRIx64 " %.*s\n", step, (uint64_t)XXH3_64bits(data, size),
            (int)strcspn(name, "\n"), name);
    if ((step & (step - 1)) == 0)
        find_pointer(name, data, size, step);
}
