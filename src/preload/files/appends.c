/* appends.c - see appends.h. */
#include "preload/files/appends.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "preload/files/undo.h"

enum { CHECKED_BYTES = 256, TEXT_BYTES = 64 };

struct range {
    int64_t from, to;
    size_t checked;
    uint64_t checksum;
};

struct ranges {
    size_t count, room;
    struct range at[];
};

bool appends_extend(struct appended *newest, int64_t from, int64_t to)
{
    char text[TEXT_BYTES];
    snprintf(text, sizeof text, "%016" PRIx64, to);
    if (newest->to != from || newest->step != files.step || !journal_amend(&newest->place, text))
        return false;
    newest->to = to;
    return true;
}

bool appends_add(struct appended *newest, const char *path, int64_t from, int64_t to,
                 const void *bytes, size_t size)
{
    char text[TEXT_BYTES];
    size = size < CHECKED_BYTES ? size : CHECKED_BYTES;
    snprintf(text, sizeof text, "%016" PRIx64 " %zx %" PRIx64, to, size,
             table_hash_bytes(bytes, size));
    *newest = (struct appended){.to = to, .step = files.step};
    return journal_add_amendable(ENTRY_APPEND, path, text, from, &newest->place);
}

bool appends_collect(struct table *table, const struct entry *entry)
{
    struct range range = {.from = entry->head.number};
    if (sscanf(entry->other, "%" SCNx64 " %zx %" SCNx64, (uint64_t *)&range.to, &range.checked,
               &range.checksum) != 3 ||
        range.checked > CHECKED_BYTES)
        return true;
    struct row *row = table_add(table, entry->path);
    if (!row)
        return false;
    struct ranges *list = row->value;
    size_t count = list ? list->count : 0;
    if (!list || count == list->room) {
        if (!(list = realloc(list, sizeof *list + (2 * count + 1) * sizeof range)))
            return false;
        *list = (struct ranges){.count = count, .room = 2 * count + 1};
        row->value = list;
    }
    list->at[list->count++] = range;
    return true;
}

static int by_offset(const void *a, const void *b)
{
    int64_t left = ((const struct range *)a)->from, right = ((const struct range *)b)->from;
    return (left > right) - (left < right);
}

/* Sorts and joins the ranges that the file still has. Returns false if one has other bytes now. */
static bool verify(int fd, int64_t size, struct ranges *list)
{
    unsigned char bytes[CHECKED_BYTES];
    size_t count = 0;
    qsort(list->at, list->count, sizeof *list->at, by_offset);
    for (size_t i = 0; i < list->count && list->at[i].from < size; i++) {
        struct range range = list->at[i];
        ssize_t got = pread(fd, bytes, range.checked, range.from);
        if (got != (ssize_t)range.checked ||
            table_hash_bytes(bytes, range.checked) != range.checksum)
            return false;
        range.to = range.to < size ? range.to : size;
        if (count == 0 || range.from > list->at[count - 1].to)
            list->at[count++] = range;
        else if (range.to > list->at[count - 1].to)
            list->at[count - 1].to = range.to;
    }
    list->count = count;
    return true;
}

/* Moves the bytes of others forward over the ranges. Returns the new length, or -1. */
static int64_t close_gaps(int fd, int64_t size, const struct ranges *list)
{
    char buffer[1 << 14];
    int64_t end = list->at[0].from;
    for (size_t i = 0; i < list->count; i++) {
        int64_t stop = i + 1 < list->count ? list->at[i + 1].from : size;
        for (int64_t at = list->at[i].to; at < stop;) {
            size_t wanted =
                stop - at < (int64_t)sizeof buffer ? (size_t)(stop - at) : sizeof buffer;
            ssize_t count = pread(fd, buffer, wanted, at);
            if (count <= 0 || pwrite(fd, buffer, (size_t)count, end) != count)
                return -1;
            at += count;
            end += count;
        }
    }
    return end;
}

/* The kernel grants a lease only while no other process has the file open, and lets others wait
 * with their open until it ends. The default action of SIGURG is to do nothing. */
static bool take_lease(int fd)
{
    return fcntl(fd, F_SETSIG, SIGURG) == 0 && fcntl(fd, F_SETLEASE, F_WRLCK) == 0;
}

static bool cut(int fd, const char *path, struct ranges *list, struct table *lost)
{
    static const char shared[] = "another process appends to it too, so some lines may repeat";
    struct stat status, later;
    bool is_alone = take_lease(fd);
    if (fstat(fd, &status) != 0 || !verify(fd, status.st_size, list))
        return table_add_text(lost, path, shared);
    if (list->count == 0)
        return true;
    int64_t from = list->at[0].from;
    if (!is_alone && list->at[0].to < status.st_size)
        return table_add_text(lost, path, shared);
    if (!undo_save(fd, path, from, status.st_size - from))
        return false;
    if (fstat(fd, &later) != 0 || later.st_size != status.st_size) {
        journal_retract();
        return table_add_text(lost, path, shared);
    }
    int64_t length = close_gaps(fd, status.st_size, list);
    return (length >= 0 && ftruncate(fd, length) == 0) ||
           table_add_text(lost, path, strerror(errno));
}

bool appends_cut(struct table *table, struct row *row, struct table *lost)
{
    int fd = open(row->path, O_RDWR | O_CLOEXEC);
    bool is_done = fd >= 0 ? !row->value || cut(fd, row->path, row->value, lost)
                           : errno == ENOENT || table_add_text(lost, row->path, strerror(errno));
    if (fd >= 0)
        close(fd);
    table_remove(table, row);
    return is_done;
}
