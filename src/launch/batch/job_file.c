/* job_file.c - records a task's batch job in its run directory, and finds a task by its job ID. */
#include "launch/batch/job_file.h"

#include <ctype.h>
#include <dirent.h>
#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/say.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"

void job_file_write(const struct rundir *rundir, const char *file_name, const struct batch_job *job)
{
    struct error error;
    json_t *root = json_pack("{s:s, s:s*, s:s*, s:s*}", "job", job->id, "array_job", job->alias,
                             "nodes", job->nodes, "cluster", job->cluster);
    if (run_file_save(rundir_path(rundir), file_name, root, &error) != ONWARD_OK)
        say("%s: %s", file_name, error.text);
}

bool job_file_hosts(const struct rundir *rundir, const char *file_name, char *text,
                    size_t text_bytes)
{
    json_t *root = run_file_load(rundir_path(rundir), file_name);
    const char *nodes = json_string_value(json_object_get(root, "nodes"));
    bool fits = nodes && *nodes && strlen(nodes) < text_bytes;
    if (fits)
        memcpy(text, nodes, strlen(nodes) + 1);
    json_decref(root);
    return fits;
}

/* The user may omit the server from an alias such as 17[3].server. */
static bool is_alias(const char *alias, const char *text)
{
    size_t size = strlen(text);
    return alias && !strncmp(alias, text, size) && (alias[size] == '\0' || alias[size] == '.');
}

/* Returns the file's modification time if the file names this job, or else -1. */
static double time_of(const char *path, const char *job)
{
    struct stat status;
    json_t *root = json_load_file(path, 0, NULL);
    const char *own = json_string_value(json_object_get(root, "job"));
    const char *array = json_string_value(json_object_get(root, "array_job"));
    bool fits = (own && !strcmp(own, job)) || is_alias(array, job);
    json_decref(root);
    if (!fits || stat(path, &status) != 0)
        return -1;
    return (double)status.st_mtim.tv_sec + (double)status.st_mtim.tv_nsec * 1e-9;
}

bool job_file_find(const char *base, const char *file_name, const char *text,
                   char task[RUNDIR_TASK_BYTES])
{
    char directory[PATH_MAX], path[PATH_MAX + 2 * RUNDIR_TASK_BYTES];
    const struct dirent *entry;
    double newest = -1;
    if (!isdigit((unsigned char)*text) || /* Job IDs begin with a digit in every system. */
        rundir_base(base, directory, sizeof directory, NULL) != ONWARD_OK)
        return false;
    DIR *tasks = opendir(directory);
    while (tasks && (entry = readdir(tasks)) != NULL) {
        if (strlen(entry->d_name) >= RUNDIR_TASK_BYTES)
            continue;
        if (!strcmp(entry->d_name, text)) { /* a task's name wins over a job ID */
            newest = -1;
            break;
        }
        snprintf(path, sizeof path, "%s/%.63s/%s", directory, entry->d_name, file_name);
        double time_s = time_of(path, text);
        if (time_s > newest) {
            newest = time_s;
            memcpy(task, entry->d_name, strlen(entry->d_name) + 1);
        }
    }
    if (tasks)
        closedir(tasks);
    return newest >= 0;
}
