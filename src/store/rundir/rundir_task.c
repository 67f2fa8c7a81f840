/* rundir_task.c - reads and writes task.yaml and options.yaml. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/job_step.h"
#include "store/io/hash.h"
#include "store/io/record.h"
#include "store/rundir/rundir_internal.h"

#define AT(member) .offset = offsetof(struct task_record, member)
#define COUNTED_BY(member) .count_offset = offsetof(struct task_record, member)

/* Records of older releases lack the fields that are not needed, which are then NULL or 0.
 * A program that has the libonward.a of such a release in it reads this file, too. */
static const struct record_field task_fields[] = {
    {"task", RECORD_TEXT, AT(task), .is_needed = true},
    {"program", RECORD_TEXT, AT(program), .is_needed = true},
    {"arguments", RECORD_TEXTS, AT(arguments), COUNTED_BY(argument_count), .is_needed = true},
    {"config", RECORD_TEXT, AT(config), .is_needed = true},
    {"directory", RECORD_TEXT, AT(directory), .is_needed = true},
    {"workers", RECORD_COUNT, AT(workers), .is_needed = true},
    {"min_workers", RECORD_COUNT, AT(min_workers), .is_needed = true},
    {"max_workers", RECORD_COUNT, AT(max_workers), .is_needed = true},
    {"spares", RECORD_COUNT, AT(spares), .is_needed = true},
    {"subtask_count", RECORD_COUNT, AT(subtask_count), .is_needed = true},
    {"step_count", RECORD_INTEGER, AT(step_count), .is_needed = true},
    {"checkpoint", RECORD_TEXT, AT(checkpoint), .is_needed = true},
    {"checkpoint_keep", RECORD_COUNT, AT(keep.newest), .is_needed = true},
    {"checkpoint_keep_every", RECORD_INTEGER, AT(keep.every)},
    {"checkpoint_keep_best", RECORD_TEXT, AT(keep.best)},
    {"hosts", RECORD_TEXT, AT(hosts)},
    {"agent", RECORD_TEXT, AT(agent)},
    {"local_dir", RECORD_TEXT, AT(copies.directory)},
    {"replace", RECORD_TEXT, AT(replace)},
    {"recovery", RECORD_TEXT, AT(recovery)},
    {"verify", RECORD_TEXT, AT(verify)},
    {"host_failures", RECORD_TEXT, AT(copies.host_failures), .is_new = true},
    {"health_check", RECORD_TEXT, AT(lost_hosts.health_check), .is_new = true},
    {"wait_s", RECORD_NUMBER, AT(lost_hosts.wait_s)},
    {"restart_command", RECORD_TEXT, AT(plain.restart_command)},
    {"restart_file", RECORD_TEXT, AT(plain.restart_file)},
    {"done_file", RECORD_TEXT, AT(plain.done_file)},
    {"no_restart_on", RECORD_TEXT, AT(plain.final_statuses), .is_new = true},
    {"mpirun_options", RECORD_TEXTS, AT(mpirun.at), COUNTED_BY(mpirun.count), .is_new = true},
    {"created", RECORD_TEXT, AT(created), .is_needed = true},
    {"version", RECORD_TEXT, AT(version), .is_needed = true},
    {.key = NULL}};

/* These have a file of their own, because such a program refuses an unknown key in task.yaml. */
static const struct record_field option_fields[] = {
    {"options", RECORD_TEXTS, AT(options.at), COUNTED_BY(options.count), .is_needed = true},
    {.key = NULL}};

const struct record_field *task_record_field(const char *key)
{
    const struct record_field *field = task_fields;
    while (field->key && strcmp(field->key, key) != 0)
        field++;
    return field->key ? field : NULL;
}

static int load(const char *path, const struct record_field *fields, struct task_record *record,
                struct error *error)
{
    char *bytes;
    size_t size;
    int code = rundir_read_bytes(path, &bytes, &size, error);
    if (code != ONWARD_OK)
        return code;
    struct error problem;
    code = record_read(&(struct record_source){"its text", bytes, size}, fields, record, &problem);
    free(bytes);
    if (code == ONWARD_OK)
        return code;
    return error_set(error, code == ONWARD_ERR_INPUT ? ONWARD_ERR_CORRUPT : code, "%s: %s", path,
                     problem.text);
}

int rundir_load_task(const char *path, struct task_record *record, struct error *error)
{
    struct task_record loaded = {.task = NULL};
    int code = load(path, task_fields, &loaded, error);
    if (code == ONWARD_OK)
        *record = loaded;
    else
        task_record_clear(&loaded);
    return code;
}

int rundir_read_options(const struct rundir *rundir, struct task_record *record,
                        struct error *error)
{
    char path[PATH_MAX];
    int code = file_join(path, sizeof path, rundir->path, "options.yaml", error);
    if (code != ONWARD_OK)
        return code;
    struct error problem;
    code = load(path, option_fields, record, &problem);
    if (code == ONWARD_ERR_CORRUPT)
        return error_set(
            error, code,
            "%.700s. To continue the task, remove that file and give its options again",
            problem.text);
    if (code != ONWARD_OK && error)
        *error = problem;
    return code == ONWARD_ERR_NOT_FOUND ? ONWARD_OK : code;
}

int rundir_save_options(const char *run, const struct task_record *record, struct error *error)
{
    char path[PATH_MAX];
    int code = file_join(path, sizeof path, run, "options.yaml", error);
    if (code != ONWARD_OK || record->options.count > 0)
        return code == ONWARD_OK ? record_write(path, option_fields, record, error) : code;
    unlink(path); /* A start that died before it wrote task.yaml may have left one. */
    return ONWARD_OK;
}

int rundir_save_task(const char *path, const struct task_record *record, struct error *error)
{
    struct task_record whole = *record;
    char created[40];
    if (!whole.created || !*whole.created) {
        time_text(created, sizeof created);
        whole.created = created;
    }
    return record_write(path, task_fields, &whole, error);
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

static bool has_same_options(const struct texts *one, const struct texts *other)
{
    uint32_t same = 0;
    while (same < one->count && same < other->count && !strcmp(one->at[same], other->at[same]))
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
    texts_clear(&record->options);
    record_clear(task_fields, record);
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

double task_record_number(const struct task_record *record, const char *name, double otherwise)
{
    const char *text = task_record_option(record, name);
    double number = text ? strtod(text, NULL) : otherwise;
    return number >= 0 && number <= INT32_MAX ? number : otherwise;
}

bool task_record_has_fixed_ranks(const struct task_record *record)
{
    return record->recovery && !strcmp(record->recovery, "world");
}

bool task_record_has_job_step(const struct task_record *record)
{
    return task_kind_of(record)->saves_ranks && task_record_option(record, JOB_STEP_OPTION);
}

uint32_t task_record_find_mpirun_program(const struct task_record *record)
{
    uint32_t at = 0;
    if (!task_record_has_job_step(record) ||
        strcmp(task_record_option(record, JOB_STEP_OPTION), JOB_STEP_MPIRUN) != 0)
        return 0;
    for (int dividers = 0; dividers < 2 && at < record->argument_count; at++)
        dividers += !strcmp(record->arguments[at], "--");
    return at;
}

bool rundir_has_fixed_ranks(const struct rundir *rundir)
{
    struct task_record record = {.task = NULL};
    bool is_world = rundir_read_task(rundir, &record, NULL) == ONWARD_OK &&
                    task_record_has_fixed_ranks(&record);
    task_record_clear(&record);
    return is_world;
}

const struct task_kind *task_kind_of(const struct task_record *record)
{
    return task_kind_named(record->program);
}
