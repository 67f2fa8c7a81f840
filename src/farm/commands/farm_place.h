/* farm_place.h - what stands between the braces of a template; see farm_template.h. */
#ifndef LAUNCH_FARM_PLACE_H
#define LAUNCH_FARM_PLACE_H

#include <stddef.h>
#include <stdint.h>

#include "error.h"

enum farm_place_kind { PLACE_LITERAL, PLACE_ALL, PLACE_NUMBER, PLACE_SLOT, PLACE_COLUMN };

/* The part of a path that a placeholder selects: {} {.} {/} {//} {/.}. */
enum farm_place_part { PART_WHOLE, PART_STEM, PART_NAME, PART_DIRECTORY, PART_NAME_STEM };

struct farm_place {
    enum farm_place_kind kind; /* PLACE_LITERAL: the braces mean nothing here */
    enum farm_place_part part;
    int32_t column; /* from 0; below 0: from the end, -1 being the last */
};

struct farm_columns_names {
    const char *const *list;
    uint32_t count; /* 0: columns have no names */
};

/* Reads `length` bytes between braces. ERR_INPUT for a word that is no place. */
int farm_place_read(const char *inside, size_t length, const struct farm_columns_names *names,
                    struct farm_place *place, struct error *error);

/* Returns the selected part of a value, *length bytes long. Nothing is allocated. */
const char *farm_place_part(enum farm_place_part part, const char *value, size_t *length);

#endif
