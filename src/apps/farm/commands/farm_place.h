/* farm_place.h - parses a placeholder ("place") of a template; see farm_template.h. */
#ifndef FARM_FARM_PLACE_H
#define FARM_FARM_PLACE_H

#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

enum farm_place_kind { PLACE_LITERAL, PLACE_ALL, PLACE_NUMBER, PLACE_SLOT, PLACE_COLUMN };

/* The part of a path that a placeholder selects: {} {.} {/} {//} {/.}. */
enum farm_place_part { PART_WHOLE, PART_STEM, PART_NAME, PART_DIRECTORY, PART_NAME_STEM };

struct farm_place {
    enum farm_place_kind kind; /* PLACE_LITERAL: the braces are ordinary text */
    enum farm_place_part part;
    int32_t column; /* counts from 0, or from the end if negative: -1 is the last column */
};

struct farm_columns_names {
    const char *const *list;
    uint32_t count; /* 0: columns have no names */
};

/* Parses the `length` bytes between two braces. Returns ERR_INPUT for a word that is not a valid
 * placeholder. */
int farm_place_read(const char *inside, size_t length, const struct farm_columns_names *names,
                    struct farm_place *place, struct error *error);

/* Returns the selected part of a value, *length bytes long. Nothing is allocated. */
const char *farm_place_part(enum farm_place_part part, const char *value, size_t *length);

#endif
