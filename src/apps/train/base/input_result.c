/* input_result.c - see input_result.h. */
#include "apps/train/base/input_result.h"

#include <stdlib.h>

static int put_names(struct result *result, const struct dataset *dataset, const char *from,
                     const char *to, const char *dim_name, uint64_t count, struct error *error)
{
    char *names = count ? reader_names(dataset->train, from, count) : NULL;
    int code = names
                   ? result_put_names(result, to, dim_name, names, READER_NAME_BYTES, count, error)
                   : ONWARD_OK;
    free(names);
    return code;
}

static int put_all_names(struct result *result, const struct dataset *dataset, struct error *error)
{
    char target[READER_NAME_BYTES];
    int code =
        put_names(result, dataset, "class_names", "class_names", "class", dataset->classes, error);
    if (code == ONWARD_OK)
        code = put_names(result, dataset, "feature_names", "inputs/names", "feature",
                         dataset->features, error);
    if (code == ONWARD_OK && *reader_target(dataset->train, target, sizeof target))
        code = result_put_text(result, "target_name", target, error);
    return code;
}

int result_put_input(struct result *result, const struct dataset *dataset, struct error *error)
{
    static const char *const dim_names[] = {"feature"};
    const uint64_t dims[] = {dataset->features};
    int code = result_put_integer(result, "features", dataset->features, error);
    if (code == ONWARD_OK)
        code =
            result_put_number(result, "input_scale", (double)reader_scale(dataset->train), error);
    if (code == ONWARD_OK)
        code = put_all_names(result, dataset, error);
    if (code == ONWARD_OK && reader_fills(dataset->train))
        code = result_put_array(
            result,
            &(struct result_array){"inputs/fill", ONWARD_DOUBLE, 1, dims, dim_names, "1",
                                   "stands in for a missing value", reader_fills(dataset->train)},
            error);
    if (code != ONWARD_OK || !reader_units(dataset->train))
        return code;
    code =
        result_put_array(result,
                         &(struct result_array){"inputs/offset", ONWARD_DOUBLE, 1, dims, dim_names,
                                                "1", "the model takes (value - offset) / unit",
                                                reader_offsets(dataset->train)},
                         error);
    if (code != ONWARD_OK)
        return code;
    return result_put_array(result,
                            &(struct result_array){"inputs/unit", ONWARD_DOUBLE, 1, dims, dim_names,
                                                   "1", "the model takes (value - offset) / unit",
                                                   reader_units(dataset->train)},
                            error);
}
