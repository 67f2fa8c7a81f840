/* pbs.c - PBS Professional and OpenPBS as a batch system.
 *
 * The file of PBS_NODEFILE names the hosts, and qstat gives the time limit. PBS sends its signals
 * to every process of the job on its first host, so that the launcher hears them itself. Only
 * operators of PBS may put a job back into the queue. So onward submits the job script again; the
 * script names the task, so the new job continues it. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/say.h"
#include "launch/batch/ask.h"
#include "launch/batch/batch.h"
#include "launch/pbs/pbs.h"

enum { ID_BYTES = 64 };

static const double query_limit_s = 15, submit_limit_s = 60;

/* A PBS_JOBID of 17.server gives the ID 17. The array element 17[3].server gives 17_3. */
static bool find_job(struct batch_job *job)
{
    static char id[ID_BYTES];
    const char *name = batch_variable("PBS_JOBID");
    if (!name || !batch_variable("PBS_NODEFILE"))
        return false;
    snprintf(id, sizeof id, "%.*s", (int)strcspn(name, ".]"), name);
    id[strcspn(id, "[")] = strchr(id, '[') ? '_' : '\0';
    *job = (struct batch_job){.id = id,
                              .alias = name,
                              .directory = batch_variable("PBS_O_WORKDIR"),
                              .restarts = -1,
                              .start = batch_variable("PBS_JOBCOOKIE")};
    return true;
}

/* Sums a host's CPUs over a list such as "n0/0*4+n1/0*4". A part without a count has one CPU. */
static uint32_t count_cpus(const char *parts, const char *host)
{
    uint32_t cpus = 0;
    size_t length = strcspn(host, "."); /* the server has the short names */
    for (const char *part = parts; *part; part += strcspn(part, "+"), part += *part == '+') {
        size_t size = strcspn(part, "+"), name = strcspn(part, "/+");
        const char *star = memchr(part, '*', size);
        if (name == length && !strncmp(part, host, name))
            cpus += star ? (uint32_t)strtoul(star + 1, NULL, 10) : 1;
    }
    return cpus;
}

/* Only the PBS server knows the CPU counts. The sed script rejoins the long lines that qstat
 * wraps. */
static void take_cpus(struct hosts *hosts)
{
    static struct captured_result result;
    static const char script[] = "qstat -f \"$0\" | sed -n ':a; /^    exec_host = /{N; s/\\n\\t//; "
                                 "ta; s/\\n.*//; s/.* = //; p}'";
    char *const command[] = {(char *)"sh", (char *)"-c", (char *)script,
                             (char *)batch_variable("PBS_JOBID"), NULL};
    if (!batch_ask(command, query_limit_s, &result))
        return;
    result.output[strcspn(result.output, "\n")] = '\0';
    for (uint32_t i = 0; i < hosts->count; i++) {
        uint32_t cpus = count_cpus(result.output, hosts->list[i].name);
        if (cpus > 0)
            hosts->list[i].slots = cpus < HOSTS_MAX_SLOTS ? cpus : HOSTS_MAX_SLOTS;
    }
}

/* PBS_NODEFILE lists a host once for each task that was requested there. */
static int list_hosts(bool by_cpus, struct hosts *hosts, struct error *error)
{
    *hosts = (struct hosts){.list = NULL};
    int code = hosts_read_file(batch_variable("PBS_NODEFILE"), hosts, error);
    for (uint32_t i = 0; code == ONWARD_OK && i < hosts->count; i++)
        hosts->list[i].slots = hosts->list[i].slots ? hosts->list[i].slots : 1;
    if (code == ONWARD_OK && by_cpus)
        take_cpus(hosts);
    return code;
}

/* Returns the text after `name = ' in qstat's output, or NULL if it is missing. */
static const char *find_value(const char *answer, const char *name)
{
    const char *found = strstr(answer, name);
    return found && !strncmp(found + strlen(name), " = ", 3) ? found + strlen(name) + 3 : NULL;
}

/* Parses the job's start time, such as "Wed Dec 23 03:17:37 2026". Returns the current time if the
 * server does not know the start yet. */
static double read_start_s(const char *text)
{
    struct tm parts = {.tm_isdst = -1};
    if (!text || !strptime(text, "%a %b %d %H:%M:%S %Y", &parts))
        return (double)time(NULL);
    parts.tm_isdst = -1;
    return (double)mktime(&parts);
}

/* The output of qstat is filtered, because it includes all the job's variables and may be long. */
static double end_time_s(void)
{
    static struct captured_result result;
    static const char script[] =
        "qstat -f \"$0\" | grep -E '^ *(stime|Resource_List\\.walltime) = '";
    char *const command[] = {(char *)"sh", (char *)"-c", (char *)script,
                             (char *)batch_variable("PBS_JOBID"), NULL};
    int hours, minutes, seconds;
    if (!batch_ask(command, query_limit_s, &result)) {
        if (*result.error_line) /* grep fails without a word if the job has no limit */
            say("warning: the job's time limit is unknown, and --end-time can give it: %s",
                result.error_line);
        return 0;
    }
    const char *limit = find_value(result.output, "Resource_List.walltime");
    if (!limit || sscanf(limit, "%d:%d:%d", &hours, &minutes, &seconds) != 3)
        return 0;
    return read_start_s(find_value(result.output, "stime")) + 3600.0 * hours + 60.0 * minutes +
           seconds;
}

static void requeue(void)
{
    static struct captured_result result;
    const char *job = batch_variable("PBS_JOBID"), *script = batch_variable("ONWARD_JOB_SCRIPT");
    char *const command[] = {(char *)"qsub", (char *)script, NULL};
    if (!script || strchr(job, '[')) {
        say("--requeue: job %s cannot be submitted again: expected %s", job,
            script ? "one that is no element of an array"
                   : "its script in ONWARD_JOB_SCRIPT, as `onward submit' writes it");
        return;
    }
    for (const char *const *name = pbs_host_variables; *name; name++)
        unsetenv(*name);      /* -V would carry them to the next job's hosts */
    signal(SIGTERM, SIG_IGN); /* the job's time may end now */
    if (!batch_ask(command, submit_limit_s, &result)) {
        say("qsub: %s", result.error_line);
        return;
    }
    result.output[strcspn(result.output, "\n")] = '\0';
    say("job %s is submitted again, as job %s", job, result.output);
}

static bool run_helper(int argc, char **argv, int *exit_code)
{
    const char *word = argc > 1 ? argv[1] : "";
    if (!strcmp(word, "reach"))
        *exit_code = pbs_reach(argc - 2, argv + 2);
    else if (!strcmp(word, "answer"))
        *exit_code = pbs_answer(argc - 2, argv + 2);
    else
        return false;
    return true;
}

static const char *const submit[] = {"qsub", NULL};
static const struct batch_script script = {
    .program = "qsub",
    .submit = submit,
    .before_id = "",
    .directive = "#PBS",
    .name_option = "-N ",
    .settings = "# The loss of a host does not end the job:\n"
                "#PBS -W tolerate_node_failures=all\n"
                "# The job gets your environment, with its modules and its Python:\n"
                "#PBS -V\n",
    .begin =
        "cd \"$PBS_O_WORKDIR\" || exit\n"
        "export ONWARD_JOB_SCRIPT=\"$0\"    # is submitted again when the time was too short\n",
    .names_task = true};

const struct batch_system pbs_batch = {.name = "PBS",
                                       .file_name = "pbs.json",
                                       .find_job = find_job,
                                       .end_time_s = end_time_s,
                                       .hosts = list_hosts,
                                       .requeue = requeue,
                                       .deletes_by_signal = true,
                                       .run_helper = run_helper,
                                       .script = &script};
