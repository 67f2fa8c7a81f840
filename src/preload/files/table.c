/* table.c - see table.h. */
#include "preload/files/table.h"

#include <stdlib.h>
#include <string.h>

#include "preload/files/path.h"

enum { FIRST_BUCKETS = 16 };

/* FNV-1a. */
uint64_t table_hash_bytes(const void *bytes, size_t size)
{
    uint64_t hash = 0xcbf29ce484222325u;
    for (size_t i = 0; i < size; i++)
        hash = (hash ^ ((const unsigned char *)bytes)[i]) * 0x100000001b3u;
    return hash;
}

uint64_t table_hash(const char *text)
{
    return table_hash_bytes(text, strlen(text));
}

static struct row **bucket_of(const struct table *table, const char *path)
{
    return &table->buckets[table_hash(path) % table->bucket_count];
}

static void attach(struct table *table, struct row *row)
{
    struct row **bucket = bucket_of(table, row->path);
    row->next = *bucket;
    *bucket = row;
    table->count++;
}

static void detach(struct table *table, const struct row *row)
{
    struct row **link = bucket_of(table, row->path);
    while (*link != row)
        link = &(*link)->next;
    *link = row->next;
    table->count--;
}

static void free_row(struct row *row)
{
    free(row->path);
    free(row->value);
    free(row);
}

struct row *table_find(const struct table *table, const char *path)
{
    struct row *row = table->count > 0 ? *bucket_of(table, path) : NULL;
    while (row && strcmp(row->path, path) != 0)
        row = row->next;
    return row;
}

struct row *table_find_above(const struct table *table, const char *path)
{
    char above[PATH_MAX];
    struct row *row = NULL;
    if (table->count > 0 && path_join(above, path, ""))
        while (!(row = table_find(table, above)) && path_go_up(above))
            continue;
    return row;
}

static bool grow(struct table *table)
{
    size_t count = table->bucket_count > 0 ? 4 * table->bucket_count : FIRST_BUCKETS;
    struct table grown = {.buckets = calloc(count, sizeof *grown.buckets), .bucket_count = count};
    if (!grown.buckets)
        return false;
    for (size_t i = 0; i < table->bucket_count; i++)
        for (struct row *row = table->buckets[i], *next; row; row = next) {
            next = row->next;
            attach(&grown, row);
        }
    free(table->buckets);
    *table = grown;
    return true;
}

struct row *table_add(struct table *table, const char *path)
{
    struct row *row = table_find(table, path);
    if (row || (table->count >= table->bucket_count && !grow(table)))
        return row;
    row = calloc(1, sizeof *row);
    if (row && (row->path = strdup(path))) {
        attach(table, row);
        return row;
    }
    free(row);
    return NULL;
}

void *table_make(struct table *table, const char *path, size_t value_bytes)
{
    struct row *row = table_add(table, path);
    if (row && (row->value || (row->value = calloc(1, value_bytes))))
        return row->value;
    table_remove(table, row);
    return NULL;
}

bool table_add_text(struct table *table, const char *path, const char *text)
{
    char *copy = strdup(text);
    struct row *row = copy ? table_add(table, path) : NULL;
    if (!row) {
        free(copy);
        return false;
    }
    free(row->value);
    row->value = copy;
    return true;
}

void table_remove(struct table *table, struct row *row)
{
    if (!row)
        return;
    detach(table, row);
    free_row(row);
}

void table_rename_one(struct table *table, struct row *row, const char *to)
{
    char *path = row ? strdup(to) : NULL;
    if (!path)
        return;
    detach(table, row);
    free(row->path);
    row->path = path;
    attach(table, row);
}

void table_rename(struct table *table, const char *from, const char *to)
{
    struct row *moving = NULL, *next;
    for (struct row *row = table_next(table, NULL); row; row = next) {
        next = table_next(table, row);
        if (!path_below(row->path, from))
            continue;
        detach(table, row);
        row->next = moving;
        moving = row;
    }
    for (struct row *row = moving; row; row = next) {
        char path[PATH_MAX];
        next = row->next;
        attach(table, row);
        if (!to)
            table_remove(table, row);
        else if (path_join(path, to, path_below(row->path, from)))
            table_rename_one(table, row, path);
    }
}

struct row *table_next(const struct table *table, const struct row *row)
{
    if (row && row->next)
        return row->next;
    size_t i = row ? (size_t)(bucket_of(table, row->path) - table->buckets) + 1 : 0;
    while (i < table->bucket_count && !table->buckets[i])
        i++;
    return i < table->bucket_count ? table->buckets[i] : NULL;
}

void table_clear(struct table *table)
{
    for (size_t i = 0; i < table->bucket_count; i++)
        for (struct row *row = table->buckets[i], *next; row; row = next) {
            next = row->next;
            free_row(row);
        }
    free(table->buckets);
    *table = (struct table){0};
}
