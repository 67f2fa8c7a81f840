/* verb_report.c - onward report: one HTML file about one or more tasks. */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file_head.h"
#include "base/say.h"
#include "cli/base/options.h"
#include "cli/report/report.h"
#include "cli/verbs/standing.h"
#include "cli/verbs/verb.h"
#include "store/io/file.h"

struct report_input {
    struct task_names names;
    const char *output;
};

static error_t parse_report(int key, char *text, struct argp_state *state)
{
    struct report_input *input = state->input;
    if (key != 'o')
        return task_parse_many("report", key, text, state, &input->names);
    input->output = text;
    return 0;
}

static const struct argp_option table[] = {
    {"dir", 'd', "DIR", 0, "where run directories are (default $ONWARD_DIR or ./onward-runs)", 0},
    {"output", 'o', "FILE", 0, "the page to write; - for standard output (default report.html)", 0},
    {NULL, 0, NULL, 0, NULL, 0}};
static const struct argp report_argp = {
    .options = table,
    .parser = parse_report,
    .args_doc = "TASK...",
    .doc = "Writes a page for the browser about a task that runs or has ended: whether it went "
           "well, its metrics, what was lost and what that cost. Several tasks are compared. The "
           "page is one file, and needs no network.",
};

static int add_task(const struct report_input *input, const char *name, json_t *tasks,
                    struct error *error)
{
    struct task_options options = {.directory = input->names.directory, .task = name};
    struct rundir *rundir;
    struct standing standing;
    json_t *task = NULL;
    int code = standing_look(&options, &rundir, &standing, error);
    if (code == ONWARD_OK)
        code = report_task(rundir, &standing, &task, error);
    rundir_close(rundir);
    if (code == ONWARD_OK)
        json_array_append_new(tasks, task);
    return code;
}

/* Only an earlier report may be replaced, and no page, config or device of the user's. The head of
 * page/report.html has this text in every release. */
static bool may_replace(const char *path)
{
    struct stat status;
    if (stat(path, &status) != 0)
        return true;
    if (!S_ISREG(status.st_mode))
        return false;
    char head[512];
    file_head(path, head, sizeof head);
    return strstr(head, "script-src 'unsafe-inline'\">\n<title>Report</title>\n<style>") ||
           status.st_size == 0;
}

/* The file is replaced atomically, so a reader sees either the old page or the new one. */
static int write_file(const char *path, const json_t *data, struct error *error)
{
    struct file_stream stream;
    if (!may_replace(path))
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: exists and is no report of onward: name another file with -o, "
                         "or - for standard output",
                         path);
    int code = file_stream_open(&stream, path, error);
    if (code != ONWARD_OK) /* The user chose the path, so this is an input error. */
        return error->code = code == ONWARD_ERR_IO ? ONWARD_ERR_INPUT : code;
    if (!report_write_page(stream.file, data))
        code =
            error_set_errno(error, ONWARD_ERR_IO, errno, "%s: the page could not be written", path);
    return file_stream_finish(code, &stream, error);
}

static int write_page(const char *path, json_t *tasks, struct error *error)
{
    char time[40];
    time_text(time, sizeof time);
    json_t *data = json_pack("{s:s, s:O}", "time", time, "tasks", tasks);
    bool is_output = !strcmp(path, "-");
    int code = !data       ? error_set(error, ONWARD_ERR_MEMORY, "report: out of memory")
               : is_output ? ONWARD_OK
                           : write_file(path, data, error);
    if (code == ONWARD_OK && is_output && !report_write_page(stdout, data))
        code = error_set_errno(error, ONWARD_ERR_IO, errno,
                               "standard output: the page could not be written");
    json_decref(data);
    return code;
}

static int report_main(int argc, char **argv)
{
    struct error error;
    struct report_input input = {.output = "report.html"};
    json_t *tasks = json_array();
    int code = ONWARD_OK;
    if (!tasks)
        options_refuse("report: out of memory");
    options_parse(&report_argp, "onward report", argc, argv, &input);
    for (int i = 0; i < input.names.count && code == ONWARD_OK; i++)
        code = add_task(&input, input.names.list[i], tasks, &error);
    if (code == ONWARD_OK)
        code = write_page(input.output, tasks, &error);
    free(input.names.list);
    json_decref(tasks);
    return code == ONWARD_OK ? 0 : say_error(&error);
}

const struct verb verb_report = {"report", "write a page about tasks for the browser", report_main};
