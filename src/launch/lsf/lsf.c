/* lsf.c - IBM Spectrum LSF as a batch system.
 *
 * The job's environment names the hosts, bjobs gives the time limit, and blaunch reaches a host as
 * ssh does. LSF sends its signals to every process of the job, so that the launcher hears them
 * itself. Users may requeue their own jobs. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/say.h"
#include "launch/batch/ask.h"
#include "launch/batch/batch.h"

enum { ID_BYTES = 64 };

static const double query_limit_s = 15, requeue_limit_s = 60;

static bool is_element(const char *index)
{
    return index && strcmp(index, "0") != 0;
}

/* Returns the job's name for LSF's commands: 17, or 17[3] in an array. Returns NULL outside a
 * job. */
static const char *name_job(void)
{
    static char name[ID_BYTES];
    const char *job = batch_variable("LSB_JOBID"), *index = batch_variable("LSB_JOBINDEX");
    if (!job || !is_element(index))
        return job;
    snprintf(name, sizeof name, "%.30s[%.30s]", job, index);
    return name;
}

static bool find_job(struct batch_job *job)
{
    static char id[ID_BYTES];
    const char *index = batch_variable("LSB_JOBINDEX");
    if (!name_job())
        return false;
    snprintf(id, sizeof id, "%.30s%s%.30s", batch_variable("LSB_JOBID"),
             is_element(index) ? "_" : "", is_element(index) ? index : "");
    *job = (struct batch_job){.directory = batch_variable("LS_SUBCWD"),
                              .restarts = -1,
                              .start = batch_variable("LSB_JOBPID"),
                              .id = id,
                              .alias = name_job(),
                              .nodes = batch_variable("LSB_MCPU_HOSTS")};
    return true;
}

/* Parses "2:30 L", the hours and minutes until LSF ends the job. Any letter but L marks an
 * estimate. One minute is subtracted because LSF may round up. Returns 0 if no limit is shown. */
static double read_left_s(const char *text)
{
    int hours, minutes, seconds = 0;
    char kind = '\0';
    if (sscanf(text, "%d:%d:%d %c", &hours, &minutes, &seconds, &kind) != 4 &&
        sscanf(text, "%d:%d %c", &hours, &minutes, &kind) != 3)
        return 0;
    double left_s = 3600.0 * hours + 60.0 * (minutes - 1) + seconds;
    return kind != 'L' ? 0 : left_s > 1 ? left_s : 1;
}

static bool ask_bjobs(const char *fields, struct captured_result *result)
{
    char *const command[] = {(char *)"bjobs", (char *)"-noheader", (char *)"-o",
                             (char *)fields,  (char *)name_job(),  NULL};
    return batch_ask(command, query_limit_s, result);
}

/* Parses "75 second(s) 120.0/host": the time used, and the limit in minutes. Returns 0 if there is
 * no limit. */
static double read_limit_s(const char *text)
{
    double used_s, minutes;
    if (sscanf(text, "%lf second(s) %lf", &used_s, &minutes) != 2 || !(minutes > 0))
        return 0;
    return 60 * minutes - used_s > 1 ? 60 * minutes - used_s : 1;
}

/* time_left comes first, because it allows for the speed of the host. But it hides the limit of a
 * job that also has an estimate. */
static double end_time_s(void)
{
    static struct captured_result result;
    double left_s = ask_bjobs("time_left", &result) ? read_left_s(result.output) : 0;
    if (left_s <= 0 && ask_bjobs("run_time runtimelimit", &result))
        left_s = read_limit_s(result.output);
    else if (left_s <= 0)
        say("warning: the job's time limit is unknown, and --end-time can give it: bjobs: %s",
            result.error_line);
    return left_s > 0 ? (double)time(NULL) + left_s : 0;
}

/* LSB_MCPU_HOSTS lists each host with its slots, as in "n0 4 n1 4". LSF does not distinguish tasks
 * from CPUs here. */
static int list_hosts(bool by_cpus, struct hosts *hosts, struct error *error)
{
    static const char name[] = "LSB_MCPU_HOSTS";
    const char *list = batch_variable(name);
    (void)by_cpus;
    *hosts = (struct hosts){.list = NULL};
    char *text = strdup(list ? list : "");
    if (!text)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", name);
    int blanks = 0;
    for (char *c = text; *c; c++)
        if (*c == ' ' && c[1] && c[1] != ' ')
            *c = blanks++ % 2 ? ',' : ':';
    text[strcspn(text, " ")] = '\0';
    int code = hosts_parse_list(text, name, hosts, error);
    free(text);
    return code;
}

static void requeue(void)
{
    static struct captured_result result;
    const char *job = name_job();
    char *const command[] = {(char *)"brequeue", (char *)job, NULL};
    signal(SIGTERM, SIG_IGN); /* brequeue ends the job, and this process with it */
    signal(SIGINT, SIG_IGN);
    say("job %s goes back into the queue", job);
    if (!batch_ask(command, requeue_limit_s, &result))
        say("brequeue %s: %s", job, result.error_line);
}

static const char *const submit[] = {"/bin/sh", "-c", "exec bsub <\"$0\"", NULL};
static const struct batch_script script = {
    .program = "bsub",
    .submit = submit,
    .before_id = "Job <",
    .directive = "#BSUB",
    .name_option = "-J ",
    .settings =
        "# The loss of the first host puts the job back into the queue, and that of another one\n"
        "# does not end it:\n"
        "#BSUB -r\n"
        "#BSUB -env \"all, LSB_DJOB_COMMFAIL_ACTION=KILL_TASKS, "
        "LSB_DJOB_RTASK_GONE_ACTION=IGNORE_TASKCRASH\"\n",
    .begin = ""};

const struct batch_system lsf_batch = {.name = "LSF",
                                       .file_name = "lsf.json",
                                       .find_job = find_job,
                                       .end_time_s = end_time_s,
                                       .hosts = list_hosts,
                                       .agent = "blaunch",
                                       .requeue = requeue,
                                       .deletes_by_signal = true,
                                       .limit_signal = SIGUSR2,
                                       .script = &script};
