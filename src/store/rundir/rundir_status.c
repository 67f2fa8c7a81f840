/* rundir_status.c - status.json, which is replaced atomically several times a second. The file is
 * not synced, because the controller cannot wait for a disk.
 *
 * Other users may read status.json. A task's outcome may quote the program's output, and so a
 * secret. Its texts therefore go into a private file, which the status names in their place. */
#include <math.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "store/rundir/run_file.h"
#include "store/rundir/rundir_internal.h"

#define OUTCOME_FILE "outcome.json"
static const char outcome_is_apart[] = "see " OUTCOME_FILE;

/* The scalar fields of status.json, in the file's order. INT64 and COUNT fields are required. */
static const struct field {
    const char *key;
    enum { TEXT, INT64, COUNT, OPTIONAL_COUNT, FLAG, REAL } type;
    size_t offset, size;
} fields[] = {
#define AT(name) offsetof(struct run_status, name), sizeof((struct run_status *)0)->name
    {"task", TEXT, AT(task)},
    {"state", TEXT, AT(state)},
    {"time", TEXT, AT(time)},
    {"incarnation", INT64, AT(incarnation)},
    {"epoch", INT64, AT(epoch)},
    {"step", INT64, AT(step)},
    {"step_count", INT64, AT(step_count)},
    {"checkpoint_step", INT64, AT(checkpoint_step)},
    {"workers", COUNT, AT(workers)},
    {"spares", COUNT, AT(spares)},
    {"draining", OPTIONAL_COUNT, AT(draining)},
    {"vacant", OPTIONAL_COUNT, AT(vacant)},
    {"least_workers", OPTIONAL_COUNT, AT(least_workers)},
    {"keeps_shards", FLAG, AT(keeps_shards)},
    {"members", COUNT, AT(members)},
    {"losses", COUNT, AT(losses)},
    {"spawns_barred", FLAG, AT(spawns_barred)},
    {"progress", REAL, AT(pace.progress)},
    {"eta_s", REAL, AT(pace.eta_s)},
    {"steps_per_s", REAL, AT(pace.steps_per_s)},
    {"slow_workers", OPTIONAL_COUNT, AT(slow.count)},
    {"slow_removed", OPTIONAL_COUNT, AT(slow.removed)},
    {"slow_cost", REAL, AT(slow.cost)},
    {"checkpoint_interval_s", REAL, AT(interval.seconds)},
    {"checkpoint_reason", TEXT, AT(interval.reason)},
    {"checkpoint_cost_s", REAL, AT(interval.cost_s)},
    {"failures", OPTIONAL_COUNT, AT(interval.failures)},
    {"observed_s", REAL, AT(interval.observed_s)},
    {"stop_in_s", REAL, AT(stop_in_s)},
    {"detect_s", REAL, AT(detect_s)},
    {"host", TEXT, AT(host)},
    {"pid", INT64, AT(pid)},
    {"exit_code", INT64, AT(exit_code)},
    {"text", TEXT, AT(text)},
};
static const struct field told_field = {"told", TEXT, AT(told)}; /* left out if it is empty */
enum { FIELD_COUNT = sizeof fields / sizeof *fields };

/* JSON has no infinity or NaN: such a number becomes null. */
static json_t *json_number_or_null(double value)
{
    return isfinite(value) ? json_real(value) : json_null();
}

json_t *rundir_encode_metrics(const struct run_status *status)
{
    json_t *metrics = json_object();
    for (uint32_t i = 0; i < status->metric_count && i < RUNDIR_METRICS; i++)
        json_object_set_new(metrics, status->metrics[i].name,
                            json_number_or_null(status->metrics[i].value));
    return metrics;
}

static json_t *encode_flight(const struct run_flight *flight)
{
    return flight->bytes > 0 ? json_pack("{s:I, s:I}", "of_step", (json_int_t)flight->step, "bytes",
                                         (json_int_t)flight->bytes)
                             : json_null();
}

static json_t *encode_risk(const struct run_risk *risk)
{
    return risk->is_known ? json_pack("{s:I, s:I}", "process", (json_int_t)risk->process_steps,
                                      "host", (json_int_t)risk->host_steps)
                          : json_null();
}

static json_t *encode_slow(const struct run_slow *slow)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < slow->count && i < RUNDIR_SLOW_WORKERS; i++) {
        const struct run_slow_worker *one = &slow->list[i];
        json_array_append_new(list, json_pack("{s:I, s:I, s:s, s:f, s:I}", "member",
                                              (json_int_t)one->member, "rank",
                                              (json_int_t)one->rank, "host", one->host, "factor",
                                              one->factor, "subtasks", (json_int_t)one->subtasks));
    }
    return list;
}

static json_t *encode_field(const struct field *field, const struct run_status *status)
{
    const void *value = (const char *)status + field->offset;
    switch (field->type) {
    case TEXT:
        return json_string(value);
    case INT64:
        return json_integer(*(const int64_t *)value);
    case FLAG:
        return json_boolean(*(const bool *)value);
    case REAL:
        return json_number_or_null(*(const double *)value);
    default:
        return json_integer(*(const uint32_t *)value);
    }
}

json_t *rundir_encode_status(const struct run_status *status)
{
    json_t *root = json_object();
    json_t *flights = json_pack("{s:o, s:o}", "partner", encode_flight(&status->in_flight.partner),
                                "shared", encode_flight(&status->in_flight.shared));
    int failed = 0;
    for (int i = 0; i < FIELD_COUNT; i++)
        failed |= json_object_set_new(root, fields[i].key, encode_field(&fields[i], status));
    failed |= json_object_set_new(root, "metrics", rundir_encode_metrics(status));
    failed |= json_object_set_new(root, "in_flight", flights);
    failed |= json_object_set_new(root, "steps_at_risk", encode_risk(&status->at_risk));
    failed |= json_object_set_new(root, "slow", encode_slow(&status->slow));
    if (*status->told)
        failed |= json_object_set_new(root, told_field.key, encode_field(&told_field, status));
    if (!failed)
        return root;
    json_decref(root);
    return NULL;
}

int rundir_write_status(struct rundir *rundir, const struct run_status *status, struct error *error)
{
    struct run_status now = *status;
    struct fence fence = rundir_fence(rundir);
    time_text(now.time, sizeof now.time);
    int code = ONWARD_OK;
    if (*now.text || *now.told) {
        code = rundir_write_unsynced(rundir, OUTCOME_FILE,
                                     json_pack("{s:s, s:s}", "text", run_file_mend_text(now.text),
                                               "told", run_file_mend_text(now.told)),
                                     &fence, error);
        snprintf(now.text, sizeof now.text, "%s", outcome_is_apart);
        now.told[0] = '\0';
    }
    if (code == ONWARD_OK)
        code =
            rundir_write_unsynced(rundir, "status.json", rundir_encode_status(&now), &fence, error);
    return code == ONWARD_OK ? rundir_write_kept(rundir, error) : code;
}

static void decode_metrics(json_t *metrics, struct run_status *status)
{
    const char *name;
    json_t *value;
    json_object_foreach(metrics, name, value)
    {
        if (status->metric_count == RUNDIR_METRICS)
            break;
        struct run_metric *metric = &status->metrics[status->metric_count++];
        snprintf(metric->name, sizeof metric->name, "%s", name);
        metric->value = number_or_nan(value);
    }
}

static void decode_flight(const json_t *flights, const char *level, struct run_flight *flight)
{
    const json_t *one = json_object_get(flights, level);
    json_int_t bytes = json_integer_value(json_object_get(one, "bytes"));
    flight->step = json_integer_value(json_object_get(one, "of_step"));
    flight->bytes = bytes > 0 ? (uint64_t)bytes : 0;
}

static struct run_risk decode_risk(const json_t *risk)
{
    return (struct run_risk){json_is_object(risk),
                             (uint32_t)json_integer_value(json_object_get(risk, "process")),
                             (uint32_t)json_integer_value(json_object_get(risk, "host"))};
}

static void decode_slow(const json_t *list, struct run_slow *slow)
{
    if (json_array_size(list) < RUNDIR_SLOW_WORKERS)
        slow->count = (uint32_t)json_array_size(list);
    if (isnan(slow->cost))
        slow->cost = 0;
    for (uint32_t i = 0; i < slow->count && i < RUNDIR_SLOW_WORKERS; i++) {
        const json_t *one = json_array_get(list, i);
        const char *host = json_string_value(json_object_get(one, "host"));
        slow->list[i] = (struct run_slow_worker){
            .member = (uint32_t)json_integer_value(json_object_get(one, "member")),
            .rank = (uint32_t)json_integer_value(json_object_get(one, "rank")),
            .subtasks = (uint32_t)json_integer_value(json_object_get(one, "subtasks")),
            .factor = json_number_value(json_object_get(one, "factor"))};
        snprintf(slow->list[i].host, sizeof slow->list[i].host, "%s", host ? host : "");
    }
}

static int decode_field(json_t *root, const struct field *field, struct run_status *status,
                        json_error_t *problem)
{
    const json_t *found = json_object_get(root, field->key);
    void *value = (char *)status + field->offset;
    json_int_t number = 0;
    if (field->type == TEXT)
        snprintf(value, field->size, "%s", json_is_string(found) ? json_string_value(found) : "");
    else if (field->type == FLAG)
        *(bool *)value = json_is_true(found);
    else if (field->type == REAL)
        *(double *)value = number_or_nan(found);
    else if (json_unpack_ex(root, problem, 0, field->type == OPTIONAL_COUNT ? "{s?I}" : "{s:I}",
                            field->key, &number) != 0)
        return -1;
    else if (field->type == INT64)
        *(int64_t *)value = number;
    else
        *(uint32_t *)value = number > 0 ? (uint32_t)number : 0;
    return 0;
}

static int decode_status(json_t *root, struct run_status *status, json_error_t *problem)
{
    struct run_status found = {.metric_count = 0};
    for (int i = 0; i < FIELD_COUNT; i++)
        if (decode_field(root, &fields[i], &found, problem) != 0)
            return -1;
    if (isnan(found.detect_s))
        found.detect_s = 0;
    decode_field(root, &told_field, &found, problem);
    decode_metrics(json_object_get(root, "metrics"), &found);
    decode_flight(json_object_get(root, "in_flight"), "partner", &found.in_flight.partner);
    decode_flight(json_object_get(root, "in_flight"), "shared", &found.in_flight.shared);
    found.at_risk = decode_risk(json_object_get(root, "steps_at_risk"));
    decode_slow(json_object_get(root, "slow"), &found.slow);
    *status = found;
    return 0;
}

/* A user who may not read the outcome keeps the reference to it. */
static void add_outcome(const struct rundir *rundir, json_t *root)
{
    const char *text = json_string_value(json_object_get(root, "text"));
    json_t *outcome;
    if (text && !strcmp(text, outcome_is_apart) &&
        rundir_read_json(rundir, OUTCOME_FILE, &outcome, NULL) == ONWARD_OK)
        json_object_update_new(root, outcome);
}

int rundir_read_status(const struct rundir *rundir, struct run_status *status, struct error *error)
{
    json_t *root;
    json_error_t problem;
    int code = rundir_read_json(rundir, "status.json", &root, error);
    if (code != ONWARD_OK)
        return code;
    add_outcome(rundir, root);
    int failed = decode_status(root, status, &problem);
    json_decref(root);
    if (failed)
        return error_set(error, ONWARD_ERR_CORRUPT, "%s/status.json: %s", rundir->path,
                         problem.text);
    return ONWARD_OK;
}
