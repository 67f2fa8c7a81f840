/* reader_marks.h - how a dataset marks its missing values, by the conventions of netCDF: the
 * attributes _FillValue, missing_value, valid_min, valid_max and valid_range. */
#ifndef STORE_READER_MARKS_H
#define STORE_READER_MARKS_H

#include "store/io/h5.h"

enum { MARKS_MOST = 8 };

/* Numbers are float32, as the reader has them. A mark of float64 then still equals its values. */
struct marks {
    uint32_t count;
    float values[MARKS_MOST];
    const char *names[MARKS_MOST]; /* where each comes from */
    float least, most;             /* the valid range */
    /* netCDF packs a number as (value - add_offset) / scale_factor. */
    double scale_factor, add_offset;
};

/* A dataset below 0 has no marks. */
void marks_read(struct marks *marks, hid_t dataset);
bool marks_exist(const struct marks *marks);
/* Returns the name of what marks the value as missing, or NULL. */
const char *marks_find(const struct marks *marks, float value);

#endif
