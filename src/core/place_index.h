/* place_index.h - a hash table that narrows the search for a host in an array.
 *
 * The index holds positions in the caller's array, and no names. A search yields every position
 * with a name of the same host (place_same_host), and possibly others. The caller compares the
 * names. Positions beyond the indexed ones are always yielded, so a full index is only slower.
 *
 * A zeroed struct is an empty index. Rebuild the index when an entry moves or gains a name. */
#ifndef CORE_PLACE_INDEX_H
#define CORE_PLACE_INDEX_H

#include <stdbool.h>
#include <stdint.h>

/* An entry has at most two names, so half of the cells stay empty. */
enum { PLACE_INDEX_ENTRIES = 4096, PLACE_INDEX_CELLS = 4 * PLACE_INDEX_ENTRIES };

struct place_index {
    uint32_t count;
    uint16_t cells[PLACE_INDEX_CELLS]; /* position + 1; 0: empty */
};

struct place_search {
    const struct place_index *index;
    uint32_t cell;
    uint32_t from, end; /* the range of positions that are still to come */
};

void place_index_clear(struct place_index *index);
/* Indexes the next position of the array. `alias` is a second name of that entry, or "". */
void place_index_add(struct place_index *index, const char *name, const char *alias);

/* Begins a search in an array of `count` entries. */
struct place_search place_search(const struct place_index *index, uint32_t count, const char *name);
/* Yields the positions in ascending order. Returns false after the last one. */
bool place_search_next(struct place_search *search, uint32_t *position);

#endif
