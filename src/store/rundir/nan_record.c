/* nan_record.c - see nan_record.h. */
#include "store/rundir/nan_record.h"

#include "store/rundir/run_file.h"

static const char file_name[] = "nan.json";

struct nan_record nan_record_load(const char *run)
{
    json_t *root = run_file_load(run, file_name);
    struct nan_record record = {json_integer_value(json_object_get(root, "first_step")),
                                (uint64_t)json_integer_value(json_object_get(root, "ignored")),
                                json_integer_value(json_object_get(root, "step"))};
    json_decref(root);
    return record;
}

int nan_record_save(const char *run, const struct nan_record *record, struct error *error)
{
    return run_file_save(run, file_name,
                         json_pack("{s:I, s:I, s:I}", "first_step", (json_int_t)record->first_step,
                                   "ignored", (json_int_t)record->ignored, "step",
                                   (json_int_t)record->step),
                         error);
}
