/* job.c - see job.h. The file `line` has a struct files_job, followed by the nodes. */
#include "preload/files/job.h"

#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/guess.h"
#include "base/job_step.h"
#include "preload/files/journal.h"

/* Some file systems round their times to seconds. A trap on EXIT gets five of them. */
static const int64_t second_ns = 1000000000, trap_ns = 5 * INT64_C(1000000000);
/* The kernel stamps a file with the time of its last tick. */
static const int64_t tick_ns = 12000000;
static const char left_name[] = "left"; /* a link whose target is files.job.ended_ns */

static struct bytes renames;
static char *nodes;

bool job_path(char *path, const char *format, ...)
{
    char name[NAME_MAX + 64];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(name, sizeof name, format, arguments);
    va_end(arguments);
    return path_format(path, "%s/" JOB_FILES_FOLDER "/%s", files.run, name);
}

static void mark_left(int64_t time_ns)
{
    char path[PATH_MAX];
    if (job_path(path, left_name)) /* An older mark stays, since its changes are not undone yet. */
        path_mark_number(path, time_ns);
}

void job_mark_left(void)
{
    mark_left(read_clock_ns(CLOCK_REALTIME));
    nanosleep(&(struct timespec){.tv_nsec = tick_ns}, NULL);
}

void job_mark_restored(void)
{
    char path[PATH_MAX];
    if (job_path(path, left_name))
        unlink(path);
}

static void load_rest(const char *node_names)
{
    char path[PATH_MAX];
    free(nodes);
    nodes = strdup(node_names);
    if (job_path(path, JOB_FILES_RENAMED))
        bytes_read(&renames, path);
    files.job.ended_ns = job_path(path, left_name) ? path_read_number(path) : -1;
}

/* A file server stamps its files by its own clock. */
static int64_t measure_skew_ns(void)
{
    char path[PATH_MAX];
    struct stat status;
    int64_t before_ns = read_clock_ns(CLOCK_REALTIME);
    if (!job_path(path, ".") || utimensat(AT_FDCWD, path, NULL, 0) != 0 || stat(path, &status) != 0)
        return 0;
    int64_t server_ns = time_ns(status.st_ctim), after_ns = read_clock_ns(CLOCK_REALTIME);
    return server_ns > after_ns                ? server_ns - after_ns
           : server_ns + second_ns < before_ns ? server_ns - before_ns
                                               : 0;
}

void job_describe(const struct line_call *call)
{
    struct files_job *job = &files.job;
    int64_t now_ns = read_clock_ns(CLOCK_REALTIME);
    *job = (struct files_job){.is_on = true,
                              .takes_new_inputs = call->takes_new_inputs,
                              .keeps_made_inputs = call->keeps_made_inputs,
                              .begin_ns = (int64_t)(call->begin_s * 1e9) - tick_ns,
                              .script_ns = (int64_t)(call->script_begin_s * 1e9) - tick_ns,
                              .line_ns = now_ns,
                              .skew_ns = measure_skew_ns()};
    mark_left(job->begin_ns);
    load_rest(call->nodes);
    job->left_ns = call->left_s > 0 ? (int64_t)(call->left_s * 1e9) : job->ended_ns + trap_ns;
}

bool job_publish(void)
{
    char path[PATH_MAX];
    int fd = nodes && job_path(path, "line")
                 ? open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600)
                 : -1;
    bool is_written = fd >= 0 && write_all(fd, &files.job, sizeof files.job) &&
                      write_all(fd, nodes, strlen(nodes));
    return fd >= 0 && close(fd) == 0 && is_written;
}

void job_load(void)
{
    char path[PATH_MAX];
    struct stat plan;
    struct bytes line = {0};
    files.job = (struct files_job){.is_on = false};
    if (job_path(path, "line") && bytes_read(&line, path) && line.size >= sizeof files.job) {
        memcpy(&files.job, line.data, sizeof files.job);
        load_rest(line.data + sizeof files.job);
        if (path_format(path, "%s/" JOB_STEP_FOLDER "/%lld/plan.json", files.run,
                        (long long)files.start) &&
            stat(path, &plan) == 0)
            files.job.step_ns = time_ns(plan.st_mtim) - files.job.skew_ns;
    }
    free(line.data);
    files_find_memory_folders();
}

int64_t job_time_ns(struct timespec time, uint64_t host)
{
    /* Whole seconds count as their end, so that a change never seems to precede its cause. */
    return time_ns(time) + (time.tv_nsec ? 0 : second_ns - 1) - (host ? 0 : files.job.skew_ns);
}

bool job_is_by_script(struct timespec time, uint64_t host)
{
    const struct files_job *job = &files.job;
    int64_t at_ns = job_time_ns(time, host);
    if (job->ended_ns < 0)
        return job->step_ns > 0 && at_ns >= job->step_ns;
    /* A file server's clock may be a little behind without notice. */
    int64_t late_ns = at_ns + (files.is_run_on_network && !host ? second_ns : 0);
    return (late_ns >= job->begin_ns || (late_ns >= job->ended_ns && at_ns <= job->left_ns)) &&
           guess_is_allowed(GUESS_CHANGED_BY_SCRIPT);
}

bool job_may_have_lost_node(void)
{
    return files.job.ended_ns < 0 || files.job.ended_ns == files.job.begin_ns;
}

const char *job_nodes(void)
{
    return nodes ? nodes : "";
}

static int find_node(const char *name, size_t length)
{
    int index = 0;
    for (const char *at = nodes, *end; at && (end = strchr(at, ',')); at = end + 1, index++)
        if (strcspn(at, ".,") == length && !memcmp(at, name, length))
            return index;
    return -1;
}

int job_own_node(void)
{
    const char *of_slurm = getenv("SLURMD_NODENAME");
    int index = find_node(files.host, strcspn(files.host, "."));
    return index < 0 && of_slurm ? find_node(of_slurm, strcspn(of_slurm, ".")) : index;
}

void job_note_node(void)
{
    char path[PATH_MAX];
    int index = job_own_node();
    if (index >= 0 && job_path(path, "node.%d", files.rank))
        path_mark_number(path, index);
}

int job_node_of(int rank)
{
    char path[PATH_MAX];
    int64_t index = job_path(path, "node.%d", rank) ? path_read_number(path) : -1;
    return index > 0 ? (int)index : 0;
}

void job_rename(char *path)
{
    for (size_t old = 0, new; files.job.is_on &&old < renames.size;
         old = new + strlen(renames.data + new) + 1) {
        if ((new = old + strlen(renames.data + old) + 1) >= renames.size)
            return;
        path_rebase(path, renames.data + old, renames.data + new);
    }
}
