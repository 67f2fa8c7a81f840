/* import_classes.h - collects the classes in a table's class column, and numbers them.
 *
 * Integer labels that start at 0 keep their values if most of their range is used. Other labels
 * (from 1, -1 and 1, large numbers, texts) are sorted, numbered from 0, and keep their names.
 * Numbers with decimals are values to predict, not classes. */
#ifndef STORE_IMPORT_CLASSES_H
#define STORE_IMPORT_CLASSES_H

#include "apps/train/import/import_field.h"
#include "apps/train/import/import_internal.h"

struct classes {
    uint8_t *is_used; /* marks which labels from 0 to IMPORT_MAX_LABEL occur */
    int32_t *numbers; /* the class number of each such label, after classes_settle */
    uint32_t used, most;
    void *others; /* a tsearch tree of all other labels */
    uint32_t other_count;
    bool has_text, has_decimals;
    enum import_target target; /* class or value, after classes_settle */
    uint32_t count;
    char (*names)[FIELD_NAME_BYTES]; /* NULL if each label is its own class number */
};

int classes_open(struct classes *classes, enum import_target target, struct error *error);
void classes_close(struct classes *classes);

/* Records a field of the class column. *expected is NULL for a valid field, and otherwise says what
 * was expected. */
int classes_note(struct classes *classes, const struct field_style *style,
                 const struct field *field, const char **expected);

/* Numbers the classes. Call this after the last classes_note. */
int classes_settle(struct classes *classes, struct error *error);

/* Looks up a field's class number or value. Returns false if the field was never noted. */
bool classes_find(const struct classes *classes, const struct field_style *style,
                  const struct field *field, double *found);

/* Finds two classes whose names differ only in case, width, blanks and full stops, which suggests a
 * typing error. Returns false if there is no such pair. */
bool classes_find_alike(const struct classes *classes, uint32_t *one, uint32_t *other);

#endif
