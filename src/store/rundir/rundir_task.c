/* rundir_task.c - reads and writes task.yaml with libcyaml. */
#include <cyaml/cyaml.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "store/io/hash.h"
#include "store/rundir/rundir_internal.h"

enum { MAX_ARGUMENTS = 65536 };

static const cyaml_schema_value_t argument_schema = {
    CYAML_VALUE_STRING(CYAML_FLAG_POINTER, char, 0, CYAML_UNLIMITED),
};

#define TEXT(name)                                                                                 \
    CYAML_FIELD_STRING_PTR(#name, CYAML_FLAG_POINTER, struct task_record, name, 0, CYAML_UNLIMITED)
/* Records of older releases lack the optional fields, which are then NULL or 0. */
#define OPTIONAL_TEXT(key, name)                                                                   \
    CYAML_FIELD_STRING_PTR(key, CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct task_record,      \
                           name, 0, CYAML_UNLIMITED)
#define COUNT(name) CYAML_FIELD_UINT(#name, CYAML_FLAG_DEFAULT, struct task_record, name)

static const cyaml_schema_field_t record_fields[] = {
    TEXT(task),
    TEXT(program),
    CYAML_FIELD_SEQUENCE_COUNT("arguments", CYAML_FLAG_POINTER, struct task_record, arguments,
                               argument_count, &argument_schema, 0, MAX_ARGUMENTS),
    TEXT(config),
    TEXT(directory),
    COUNT(workers),
    COUNT(min_workers),
    COUNT(max_workers),
    COUNT(spares),
    COUNT(subtask_count),
    CYAML_FIELD_INT("step_count", CYAML_FLAG_DEFAULT, struct task_record, step_count),
    TEXT(checkpoint),
    CYAML_FIELD_UINT("checkpoint_keep", CYAML_FLAG_DEFAULT, struct task_record, keep.newest),
    CYAML_FIELD_INT("checkpoint_keep_every", CYAML_FLAG_OPTIONAL, struct task_record, keep.every),
    OPTIONAL_TEXT("checkpoint_keep_best", keep.best),
    OPTIONAL_TEXT("hosts", hosts),
    OPTIONAL_TEXT("agent", agent),
    OPTIONAL_TEXT("local_dir", local_dir),
    OPTIONAL_TEXT("replace", replace),
    OPTIONAL_TEXT("recovery", recovery),
    OPTIONAL_TEXT("verify", verify),
    CYAML_FIELD_FLOAT("wait_s", CYAML_FLAG_OPTIONAL, struct task_record, wait_s),
    OPTIONAL_TEXT("restart_command", plain.restart_command),
    OPTIONAL_TEXT("restart_file", plain.restart_file),
    OPTIONAL_TEXT("done_file", plain.done_file),
    OPTIONAL_TEXT("no_restart_on", plain.final_statuses),
    CYAML_FIELD_SEQUENCE_COUNT("mpirun_options", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL,
                               struct task_record, mpirun.words, mpirun.count, &argument_schema, 0,
                               MAX_ARGUMENTS),
    TEXT(created),
    TEXT(version),
    CYAML_FIELD_END};

static const cyaml_schema_value_t record_schema = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct task_record, record_fields),
};

static char **text_of(struct task_record *record, const cyaml_schema_field_t *field)
{
    return (void *)((char *)record + field->data_offset);
}

/* Keeps the first message and the place that libcyaml names after it. */
struct yaml_problem {
    char text[256];
    int lines;
};

static void note_problem(cyaml_log_t level, void *context, const char *format, va_list arguments)
{
    struct yaml_problem *problem = context;
    if (level < CYAML_LOG_ERROR || problem->lines++ > 2)
        return;
    size_t used = strlen(problem->text);
    vsnprintf(problem->text + used, sizeof problem->text - used, format, arguments);
    for (char *c = problem->text; *c; c++)
        if (*c == '\n')
            *c = ' ';
}

static cyaml_config_t yaml_config(struct yaml_problem *problem)
{
    return (cyaml_config_t){.log_fn = note_problem,
                            .log_ctx = problem,
                            .mem_fn = cyaml_mem,
                            .log_level = CYAML_LOG_ERROR,
                            .flags = CYAML_CFG_NO_ALIAS | CYAML_CFG_DOCUMENT_DELIM};
}

int rundir_load_task(const char *path, struct task_record *record, struct error *error)
{
    char *bytes;
    size_t size;
    int code = rundir_read_bytes(path, &bytes, &size, error);
    if (code != ONWARD_OK)
        return code;
    struct yaml_problem problem = {"", 0};
    cyaml_config_t config = yaml_config(&problem);
    struct task_record *loaded = NULL;
    cyaml_err_t failed = cyaml_load_data((const uint8_t *)bytes, size, &config, &record_schema,
                                         (cyaml_data_t **)&loaded, NULL);
    free(bytes);
    if (failed != CYAML_OK || !loaded)
        return error_set(error, ONWARD_ERR_CORRUPT, "%s: %s", path,
                         problem.text[0] ? problem.text : cyaml_strerror(failed));
    *record = *loaded;
    free(loaded); /* *record owns the strings now */
    return ONWARD_OK;
}

int rundir_save_task(const char *path, const struct task_record *record, struct error *error)
{
    struct task_record whole = *record;
    char empty[] = "";
    for (const cyaml_schema_field_t *field = record_fields; field->key; field++)
        if (field->value.type == CYAML_STRING && !*text_of(&whole, field))
            *text_of(&whole, field) = empty;
    char *no_arguments[] = {NULL}; /* libcyaml refuses a sequence without an address */
    if (!whole.arguments)
        whole.arguments = no_arguments;
    char created[40];
    if (!*whole.created) {
        time_text(created, sizeof created);
        whole.created = created;
    }
    struct yaml_problem problem = {"", 0};
    cyaml_config_t config = yaml_config(&problem);
    char *yaml = NULL;
    size_t size = 0;
    cyaml_err_t failed =
        cyaml_save_data(&yaml, &size, &config, &record_schema, (cyaml_data_t *)&whole, 0);
    if (failed != CYAML_OK)
        return error_set(error, ONWARD_ERR_ARGUMENT, "%s: %s", path,
                         problem.text[0] ? problem.text : cyaml_strerror(failed));
    int code = file_replace(path, yaml, size, error);
    cyaml_mem(NULL, yaml, 0);
    return code;
}

int rundir_read_task(const struct rundir *rundir, struct task_record *record, struct error *error)
{
    char path[PATH_MAX];
    int code = file_join(path, sizeof path, rundir->path, "task.yaml", error);
    return code == ONWARD_OK ? rundir_load_task(path, record, error) : code;
}

int rundir_update_task(const struct rundir *rundir, uint32_t subtask_count, int64_t step_count,
                       struct error *error)
{
    char path[PATH_MAX];
    struct task_record record;
    int code = file_join(path, sizeof path, rundir->path, "task.yaml", error);
    if (code == ONWARD_OK)
        code = rundir_load_task(path, &record, error);
    if (code != ONWARD_OK)
        return code;
    subtask_count = subtask_count ? subtask_count : record.subtask_count;
    step_count = step_count >= 0 ? step_count : record.step_count;
    if (record.subtask_count != subtask_count || record.step_count != step_count) {
        record.subtask_count = subtask_count;
        record.step_count = step_count;
        code = rundir_save_task(path, &record, error);
    }
    task_record_clear(&record);
    return code;
}

static bool has_same_command(const struct task_record *one, const struct task_record *other)
{
    bool same = !strcmp(one->program, other->program) && !strcmp(one->config, other->config) &&
                !strcmp(one->directory, other->directory) &&
                one->argument_count == other->argument_count;
    for (uint32_t i = 0; same && i < one->argument_count; i++)
        same = !strcmp(one->arguments[i], other->arguments[i]);
    return same;
}

static bool has_same_options(const struct task_mpirun *one, const struct task_mpirun *other)
{
    uint32_t same = 0;
    while (same < one->count && same < other->count &&
           !strcmp(one->words[same], other->words[same]))
        same++;
    return same == one->count && same == other->count;
}

int rundir_update_command(const struct rundir *rundir, const struct task_record *record,
                          struct error *error)
{
    char path[PATH_MAX];
    struct task_record there;
    int code = file_join(path, sizeof path, rundir->path, "task.yaml", error);
    if (code == ONWARD_OK)
        code = rundir_load_task(path, &there, error);
    if (code != ONWARD_OK)
        return code;
    struct task_record updated = there;
    updated.program = record->program;
    updated.arguments = record->arguments;
    updated.argument_count = record->argument_count;
    updated.mpirun = record->mpirun;
    updated.config = record->config;
    updated.directory = record->directory ? record->directory : there.directory;
    if (!has_same_command(&there, &updated) || !has_same_options(&there.mpirun, &updated.mpirun))
        code = rundir_save_task(path, &updated, error);
    task_record_clear(&there);
    return code;
}

void task_record_clear(struct task_record *record)
{
    for (uint32_t i = 0; i < record->argument_count; i++)
        free(record->arguments[i]);
    free(record->arguments);
    for (uint32_t i = 0; i < record->mpirun.count; i++)
        free(record->mpirun.words[i]);
    free(record->mpirun.words);
    for (const cyaml_schema_field_t *field = record_fields; field->key; field++)
        if (field->value.type == CYAML_STRING)
            free(*text_of(record, field));
    memset(record, 0, sizeof *record);
}

int rundir_number(const struct rundir *rundir, uint64_t *number, struct error *error)
{
    struct task_record record;
    int code = rundir_read_task(rundir, &record, error);
    if (code != ONWARD_OK)
        return code;
    *number = XXH64(record.created, strlen(record.created), 0);
    *number = XXH64(rundir->path, strlen(rundir->path), *number);
    task_record_clear(&record);
    return ONWARD_OK;
}

const char *task_record_option(const struct task_record *record, const char *name)
{
    uint32_t count = record->argument_count;
    for (uint32_t i = 0; i < count && strcmp(record->arguments[i], "--") != 0; i++)
        if (!strcmp(record->arguments[i], name))
            return i + 1 < count ? record->arguments[i + 1] : "";
    return NULL;
}
