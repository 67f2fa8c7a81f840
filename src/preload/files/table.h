/* table.h - a hash table whose keys are absolute paths. A table of zeros is empty. */
#ifndef FILES_TABLE_H
#define FILES_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A table with a row for each file that the program reads stops growing here. */
enum { TABLE_MOST_READ = 16384 };

struct row {
    struct row *next;
    char *path;
    void *value; /* NULL, or memory from malloc that the table owns */
};

struct table {
    struct row **buckets;
    size_t bucket_count, count;
};

uint64_t table_hash(const char *text);
uint64_t table_hash_bytes(const void *bytes, size_t size);

struct row *table_find(const struct table *table, const char *path);
/* Returns the row of the path or of its nearest ancestor, or NULL. */
struct row *table_find_above(const struct table *table, const char *path);
/* Returns the path's row, which is made if there is none. Returns NULL if out of memory. */
struct row *table_add(struct table *table, const char *path);
/* Returns the path's value, which begins as so many zeros. Returns NULL if out of memory. */
void *table_make(struct table *table, const char *path, size_t value_bytes);
/* As table_add, and a copy of `text` becomes the value. */
bool table_add_text(struct table *table, const char *path, const char *text);
/* `row` may be NULL. */
void table_remove(struct table *table, struct row *row);
/* `row` may be NULL. The row keeps its old path if memory is short. */
void table_rename_one(struct table *table, struct row *row, const char *to);
/* Gives new paths to the row of `from` and to all rows below it. With `to` NULL, removes them. */
void table_rename(struct table *table, const char *from, const char *to);
/* Returns the row after `row`, or the first row for NULL. */
struct row *table_next(const struct table *table, const struct row *row);
void table_clear(struct table *table);

#endif
