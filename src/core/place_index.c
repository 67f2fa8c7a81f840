/* place_index.c - see place_index.h. The table uses linear probing and never deletes. A search
 * therefore passes only earlier positions on its way to a match. */
#include "core/place_index.h"

#include <string.h>

#include "core/place.h"

static uint32_t first_cell(const char *name)
{
    char key[PLACE_NAME_BYTES];
    return place_hash(place_key(name, key)) % PLACE_INDEX_CELLS;
}

static void put(struct place_index *index, const char *name)
{
    uint32_t cell = first_cell(name);
    while (index->cells[cell] != 0)
        cell = (cell + 1) % PLACE_INDEX_CELLS;
    index->cells[cell] = (uint16_t)(index->count + 1);
}

void place_index_clear(struct place_index *index)
{
    memset(index, 0, sizeof *index);
}

void place_index_add(struct place_index *index, const char *name, const char *alias)
{
    if (index->count == PLACE_INDEX_ENTRIES)
        return;
    put(index, name);
    if (*alias)
        put(index, alias);
    index->count++;
}

struct place_search place_search(const struct place_index *index, uint32_t count, const char *name)
{
    return (struct place_search){.index = index, .cell = first_cell(name), .end = count};
}

static uint32_t next_position(struct place_search *search)
{
    const struct place_index *index = search->index;
    while (index->cells[search->cell] != 0) {
        uint32_t position = index->cells[search->cell] - 1u;
        search->cell = (search->cell + 1) % PLACE_INDEX_CELLS;
        if (position >= search->from)
            return position;
    }
    return search->from > index->count ? search->from : index->count;
}

bool place_search_next(struct place_search *search, uint32_t *position)
{
    *position = next_position(search);
    search->from = *position + 1;
    return *position < search->end;
}
