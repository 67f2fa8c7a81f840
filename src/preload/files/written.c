/* written.c - see written.h. */
#include "preload/files/written.h"

#include <stdlib.h>
#include <string.h>

#include "preload/files/follow.h"
#include "preload/files/scratch.h"
#include "preload/files/table.h"

enum { MOST_FILES = 4096 }; /* Nobody may ask for a long time. */

struct change {
    int64_t offset;
    bool is_sure;
};

static struct table changes;

void written_add(const char *path, int64_t offset, bool is_sure)
{
    struct change *change =
        changes.count < MOST_FILES ? table_make(&changes, path, sizeof *change) : NULL;
    if (!change)
        return;
    /* The offset is stored plus one, so that a new row has none. */
    change->offset = change->offset > 0 && change->offset <= offset ? change->offset : offset + 1;
    change->is_sure |= is_sure;
}

void written_renamed(const char *from, const char *to, bool is_directory)
{
    if (is_directory)
        table_rename(&changes, from, to);
    else {
        table_remove(&changes, table_find(&changes, from));
        written_add(to, 0, true);
    }
}

void written_forget(void)
{
    table_clear(&changes);
}

void written_take(struct bytes *list)
{
    char place[PATH_MAX], number[32];
    struct stat status;
    for (const struct row *row = NULL; (row = table_next(&changes, row));) {
        const struct change *change = row->value;
        if (files_are_repeated())
            scratch_locate(row->path, place);
        if (!change || follow_is_vouched(row->path) ||
            stat(files_are_repeated() ? place : row->path, &status) != 0 ||
            (!change->is_sure && status.st_size < change->offset))
            continue;
        snprintf(number, sizeof number, "%lld ", (long long)change->offset - 1);
        bytes_append(list, number, strlen(number));
        bytes_append(list, row->path, strlen(row->path) + 1);
    }
    written_forget();
    for (int fd = 0; fd < follow_descriptor_end(); fd++)
        if (follow_path(fd) && fstat(fd, &status) == 0)
            written_add(follow_path(fd), status.st_size, false);
}
