/* reader_marks.c - see reader_marks.h. */
#include "apps/train/data/reader_marks.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>

/* Reads up to MARKS_MOST numbers, and returns how many. Some programs write a number as a text. */
static int read_numbers(hid_t dataset, const char *name, double numbers[MARKS_MOST])
{
    char text[64], *end;
    if (H5Aexists(dataset, name) <= 0)
        return 0;
    H5_AUTO hid_t attribute = H5Aopen(dataset, name, H5P_DEFAULT);
    H5_AUTO hid_t space = H5Aget_space(attribute);
    hssize_t count = H5Sget_simple_extent_npoints(space);
    if (count < 1 || count > MARKS_MOST)
        return 0;
    if (H5Aread(attribute, H5T_NATIVE_DOUBLE, numbers) >= 0)
        return (int)count;
    if (h5_get_text(dataset, name, "", text, sizeof text, NULL) != ONWARD_OK)
        return 0;
    numbers[0] = strtod(text, &end);
    return end != text && *end == '\0';
}

static float to_float(double number)
{
    return number > FLT_MAX ? INFINITY : number < -FLT_MAX ? -INFINITY : (float)number;
}

static void add_mark(struct marks *marks, const char *name, double value)
{
    if (marks->count == MARKS_MOST || isnan(value))
        return;
    marks->names[marks->count] = name;
    marks->values[marks->count++] = to_float(value);
}

/* netCDF leaves its default marks in HDF5's fill value alone, such as -32767 for int16. A small
 * fill value, or one of a byte, may as well be a true value. */
static void add_fill_value(struct marks *marks, hid_t dataset)
{
    enum { LEAST_MARK = 99 };
    H5D_fill_value_t state;
    double value;
    H5_AUTO hid_t creation = H5Dget_create_plist(dataset);
    H5_AUTO hid_t type = H5Dget_type(dataset);
    if (H5Tget_size(type) > 1 && H5Pfill_value_defined(creation, &state) >= 0 &&
        state == H5D_FILL_VALUE_USER_DEFINED &&
        H5Pget_fill_value(creation, H5T_NATIVE_DOUBLE, &value) >= 0 && fabs(value) >= LEAST_MARK)
        add_mark(marks, "the dataset's fill value", value);
}

void marks_read(struct marks *marks, hid_t dataset)
{
    static const char *const names[] = {"_FillValue", "missing_value"};
    double numbers[MARKS_MOST];
    *marks = (struct marks){.least = -INFINITY, .most = INFINITY, .scale_factor = 1};
    if (dataset < 0)
        return;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        for (int count = read_numbers(dataset, names[i], numbers); count > 0; count--)
            add_mark(marks, names[i], numbers[count - 1]);
    add_fill_value(marks, dataset);
    if (read_numbers(dataset, "valid_range", numbers) == 2) {
        marks->least = to_float(numbers[0]);
        marks->most = to_float(numbers[1]);
    }
    if (read_numbers(dataset, "valid_min", numbers) == 1)
        marks->least = to_float(numbers[0]);
    if (read_numbers(dataset, "valid_max", numbers) == 1)
        marks->most = to_float(numbers[0]);
    if (read_numbers(dataset, "scale_factor", numbers) == 1)
        marks->scale_factor = numbers[0];
    if (read_numbers(dataset, "add_offset", numbers) == 1)
        marks->add_offset = numbers[0];
}

bool marks_exist(const struct marks *marks)
{
    return marks->count > 0 || marks->least > -INFINITY || marks->most < INFINITY;
}

const char *marks_find(const struct marks *marks, float value)
{
    for (uint32_t i = 0; i < marks->count; i++)
        if (value == marks->values[i])
            return marks->names[i];
    return value < marks->least || value > marks->most ? "the valid range" : NULL;
}
