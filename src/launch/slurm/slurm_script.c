/* slurm_script.c - see slurm_script.h.
 *
 * Slurm shows neither --no-kill nor --signal of a job, so these are read from the script. */
#include "launch/slurm/slurm_script.h"

#include <dirent.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "base/process.h"
#include "base/quote.h"
#include "base/say.h"
#include "launch/batch/ask.h"
#include "launch/batch/job_book.h"
#include "launch/batch/job_script.h"
#include "launch/mpirun/environment.h"
#include "launch/slurm/end_time.h"
#include "launch/slurm/slurm.h"
#include "launch/slurm/slurm_ask.h"

enum { LINE_BYTES = 1 << 16, ENVIRONMENT_BYTES = 1 << 21 };

/* The script's quoted arguments. A launcher that takes over gets them by this variable. */
static const char arguments_variable[] = "ONWARD_JOB_ARGUMENTS";
/* slurmctld looks at the limits twice a minute, and sends a warning at the last look before it. */
static const double query_limit_s = 15, submit_limit_s = 120, look_period_s = 30;

static struct captured_result result;

static bool ask(const char *const *command, struct captured_result *answer)
{
    return batch_variable("SLURM_TASK_PID") &&
           slurm_ask((char *const *)command, query_limit_s, answer);
}

/* ---- directives ---- */

const char *slurm_script_text(void)
{
    static struct captured_result script;
    static int is_known = -1;
    if (is_known < 0)
        is_known =
            ask((const char *[]){"scontrol", "write", "batch_script", slurm_job_name(), "-", NULL},
                &script) &&
            begins_with(script.output, "#!");
    return is_known ? script.output : NULL;
}

/* sbatch reads up to the first command, and a # within a directive begins a comment. */
const char *slurm_script_option(const char *script, const char *name)
{
    const char *value = NULL;
    size_t length = strlen(name);
    for (const char *line = script; *line; line += strcspn(line, "\n"), line += *line != '\0') {
        if (!strchr("#\n", line[strspn(line, " \t\r")]))
            break;
        for (const char *at = line + strlen("#SBATCH"); begins_with(line, "#SBATCH");
             at += strcspn(at, " \t\n")) {
            at += strspn(at, " \t");
            if (strchr("#\n", *at))
                break;
            if (!strncmp(at, name, length) && (length == 2 || strchr("= \t\n", at[length])))
                value = at + length + strspn(at + length, "= \t\"'");
        }
    }
    return value;
}

double slurm_signal_lead_s(const char *value)
{
    size_t length = strcspn(value, " \t\n"), flags = strcspn(value, ":");
    const char *time = memchr(value, '@', length);
    if (flags >= length || strcspn(value, "Bb") >= flags)
        return 0;
    return (time ? strtod(time + 1, NULL) : 60) + look_period_s;
}

double slurm_warning_lead_s(void)
{
    const char *value = batch_variable("SBATCH_SIGNAL");
    if (!value && slurm_script_text())
        value = slurm_script_option(slurm_script_text(), "--signal");
    return value ? slurm_signal_lead_s(value) : 0;
}

/* ---- the job's record ---- */

static bool show_job(void)
{
    return ask((const char *[]){"scontrol", "show", "job", slurm_job_name(), NULL}, &result);
}

/* Returns a value of show_job, or "" if it is unset. `ends` are the characters that end the value.
 * The text is valid until the next call. */
static const char *read_field(const char *key, const char *ends)
{
    static char value[PATH_MAX];
    static const char *const unset[] = {"(null)", "None", "N/A", NULL};
    snprintf(value, sizeof value, " %s=", key);
    const char *at = strstr(result.output, value);
    at = at ? at + strlen(value) : "";
    snprintf(value, sizeof value, "%.*s", (int)strcspn(at, ends), at);
    return is_one_of(value, unset) ? "" : value;
}

/* Since 24.05 Slurm requeues a job that ends in its grace time. It remembers that through any other
 * requeue, and holds a job that has ended so MaxBatchRequeue times, or once with
 * --requeue=expedite. */
enum batch_preemption slurm_find_preemption(void)
{
    static const char script[] =
        "value() { sed -n \"s/.*\\<$1 *= *\\([^ ]*\\).*/\\1/p\"; }\n"
        "config=$(scontrol show config)\n"
        "case $(echo \"$config\" | value SLURM_VERSION) in 1?.* | 2[0-3].*) exit 1 ;; esac\n"
        "case $(echo \"$config\" | value PreemptType) in\n"
        "*qos) mode=$(sacctmgr -nP show qos \"name=$2\" format=preemptmode) || exit ;;\n"
        "*) mode=$(scontrol show partition \"$1\" | value PreemptMode) ;;\n"
        "esac\n"
        "[ \"$mode\" != cluster ] || mode=$(echo \"$config\" | value PreemptMode)\n"
        "echo \"$mode\" | grep -qi requeue && echo \"$config\" | value MaxBatchRequeue";
    char partition[256], quality[256];
    const char *restarts = getenv("SLURM_RESTART_COUNT");
    if (!show_job())
        return PREEMPTION_NONE;
    if (strcmp(read_field("JobState", " \n"), "COMPLETING") == 0 &&
        atol(read_field("Restarts", " \n")) > (restarts ? atol(restarts) : 0))
        return PREEMPTION_HAS_REQUEUED;
    if (!*read_field("PreemptTime", " \n") ||
        !is_one_of(read_field("JobState", " \n"),
                   (const char *const[]){"RUNNING", "SIGNALING", NULL}) ||
        *read_field("Requeue", " \n") != '1')
        return PREEMPTION_NONE;
    bool is_held_then = *read_field("ExpeditedRequeue", " \n") != '\0';
    long ends = atol(read_field("BatchFlag", " \n")); /* This counts from 1. */
    snprintf(partition, sizeof partition, "%.255s", read_field("Partition", " \n"));
    snprintf(quality, sizeof quality, "%.255s", read_field("QOS", " \n"));
    if (!ask((const char *[]){"sh", "-c", script, "sh", partition, quality, NULL}, &result))
        return PREEMPTION_NONE;
    long most = atol(result.output);
    return ends + 1 < most && !is_held_then ? PREEMPTION_REQUEUES : PREEMPTION_IS_REMEMBERED;
}

/* ---- options that the record lacks ---- */

/* Returns sbatch's own options as a directive. Before 26.05 only the accounting has them, and
 * it may learn of the job only some seconds after its start. */
static const char *find_submit_line(void)
{
    static char text[PATH_MAX + 16];
    char script[PATH_MAX];
    if (*text || !show_job())
        return text;
    snprintf(script, sizeof script, "%s", read_field("Command", "\n"));
    const char *line = read_field("SubmitLine", "\n"), *file = strrchr(script, '/');
    if (!*line &&
        ask((const char *[]){"sacct", "-nPX", "-o", "SubmitLine", "-j", slurm_job_name(), NULL},
            &result))
        line = result.output;
    if (*line && *line != '\n')
        snprintf(text, sizeof text, "#SBATCH %.4000s", line);
    char *arguments = strstr(text, file ? file + 1 : "--wrap");
    if (arguments)
        *arguments = '\0';
    return text;
}

static const char *find_either(const char *text, const char *name, const char *letter)
{
    const char *value = text ? slurm_script_option(text, name) : NULL;
    return value || !text ? value : slurm_script_option(text, letter);
}

static const char *find_job_option(const char *name, const char *letter, const char *variable)
{
    const char *value = find_either(find_submit_line(), name, letter);
    value = value ? value : getenv(variable);
    return value ? value : find_either(slurm_script_text(), name, letter);
}

bool slurm_has_no_kill(void)
{
    const char *value = find_job_option("--no-kill", "-k", "SBATCH_NO_KILL");
    return value && !begins_with(value, "off");
}

/* Backfill overwrites the limit of a job with --time-min, and a requeue keeps the shorter one. */
static double asked_limit_s;

double slurm_asked_limit_s(void)
{
    const char *value =
        asked_limit_s > 0 ? find_job_option("--time", "-t", "SBATCH_TIMELIMIT") : NULL;
    return asked_limit_s = fmax(asked_limit_s, value ? end_time_parse_limit_s(value) : 0);
}

/* Call this after show_job. */
static void note_asked_limit(void)
{
    double limit_s = end_time_parse_limit_s(read_field("TimeLimit", " \n"));
    if (!*read_field("TimeMin", " \n") || limit_s == 0)
        return;
    asked_limit_s = limit_s;
    slurm_asked_limit_s(); /* A stop may have little time for that question. */
}

/* The owner may raise the limit of a job that waits, as far as its partition allows. A preempted
 * job keeps its limit until its last process has ended. */
void slurm_restore_limit(double limit_s)
{
    char job[128], limit[64], partition[256];
    if (!show_job() || *read_field("Requeue", " \n") == '0' || *read_field("PreemptTime", " \n") ||
        !is_one_of(read_field("JobState", " \n"),
                   (const char *const[]){"COMPLETING", "PENDING", NULL}))
        return;
    double present_s = end_time_parse_limit_s(read_field("TimeLimit", " \n"));
    snprintf(partition, sizeof partition, "%.255s", read_field("Partition", ", \n"));
    double most_s = ask((const char *[]){"scontrol", "show", "partition", partition, NULL}, &result)
                        ? end_time_parse_limit_s(read_field("MaxTime", " \n"))
                        : 0;
    limit_s = most_s > 0 ? fmin(limit_s, most_s) : limit_s;
    if (present_s == 0 || limit_s <= present_s)
        return;
    snprintf(job, sizeof job, "JobId=%s", slurm_job_name());
    snprintf(limit, sizeof limit, "TimeLimit=%.0f", limit_s / 60);
    if (ask((const char *[]){"scontrol", "update", job, limit, NULL}, &result))
        say("job %s asks for up to %.0f minutes again", slurm_job_name(), limit_s / 60);
    else
        say("warning: job %s keeps its shortened time limit: scontrol: %s", slurm_job_name(),
            result.error_line);
}

/* ---- onward behind srun ---- */

static bool is_srun_with_no_kill(pid_t pid)
{
    static char line[LINE_BYTES];
    size_t size =
        process_is_called(pid, "srun") ? process_read_file(pid, "cmdline", line, sizeof line) : 0;
    bool has_option = false;
    for (const char *word = line; word < line + size; word += strlen(word) + 1) {
        if (!strcmp(word, "onward") || ends_with(word, "/onward"))
            return has_option;
        has_option |= !strcmp(word, "-k") || !strcmp(word, "--no-kill");
    }
    return false;
}

bool slurm_ends_with_host(void)
{
    const char *nodes = batch_variable("SLURM_STEP_NUM_NODES");
    bool ends = nodes && atol(nodes) > 1 && !getenv("SLURM_NO_KILL");
    DIR *processes = ends ? opendir("/proc") : NULL;
    for (const struct dirent *entry; processes && ends && (entry = readdir(processes));)
        ends = !is_srun_with_no_kill((pid_t)atol(entry->d_name));
    if (processes)
        closedir(processes);
    return ends;
}

/* ---- a new job in place of a requeue ---- */

/* After `exec' the arguments are gone. Returns false if the script may need them. */
static bool export_arguments(void)
{
    static const char *const uses[] = {"$1", "${1", "$@", "${@", "$*", "${*", "getopts", NULL};
    static char line[LINE_BYTES];
    char *text = NULL;
    size_t used, size = job_script_waits()
                            ? process_read_file(job_script_pid(), "cmdline", line, sizeof line)
                            : 0;
    FILE *stream = open_memstream(&text, &used);
    bool is_found = false;
    for (const char *word = line; stream && word < line + size; word += strlen(word) + 1) {
        if (is_found && putc(' ', stream) != EOF)
            quote_word(stream, word);
        is_found |= ends_with(word, "/slurm_script");
    }
    bool is_known = stream && fclose(stream) == 0 &&
                    (is_found || !slurm_script_text() || !contains_any(slurm_script_text(), uses));
    if (is_known)
        setenv(arguments_variable, text, 1);
    free(text);
    return is_known;
}

bool slurm_allows_requeue(void)
{
    return show_job() && *read_field("Requeue", " \n") != '0';
}

void slurm_prepare_requeue(void)
{
    unsetenv(arguments_variable);
    if (!show_job() || *read_field("BatchFlag", " \n") == '0')
        return;
    bool may_requeue = *read_field("Requeue", " \n") != '0';
    note_asked_limit();
    if (may_requeue)
        return;
    const char *obstacle = batch_variable("SLURM_ARRAY_TASK_ID") ? "it is an element of an array"
                           : !export_arguments() ? "`exec' or srun hides the script's arguments"
                                                 : NULL;
    if (obstacle)
        say("warning: job %s may not be requeued, and onward cannot submit it again, since %s. The "
            "task ends with this job: expected `#SBATCH --requeue'",
            slurm_job_name(), obstacle);
    else
        say("warning: job %s may not be requeued, so onward submits its script again if the task "
            "needs more time. Jobs that depend on job %s then start too early (afterany) or never "
            "(afterok). `#SBATCH --requeue' avoids that, where the site allows it",
            slurm_job_name(), slurm_job_name());
}

void slurm_check_spare(void)
{
    if (ask((const char *[]){"sh", "-c", "scontrol show config | grep -qi disable_job_shrink",
                             NULL},
            &result) &&
        !slurm_has_no_kill())
        say("warning: the job script has no `#SBATCH --no-kill', and this site lets no job give up "
            "a "
            "node. Slurm ends the job with a lost node, and the spare is of no use");
    if (slurm_ends_with_host())
        say("warning: Slurm kills this srun, and onward in it, soon after a node is lost: expected "
            "`onward srun' or `srun --no-kill onward'");
}

/* sbatch's own command line is not kept, so the new job asks for what this one has got. */
static const struct {
    const char *option, *variable, *field, *ends;
} settings[] = {{"--job-name", NULL, "JobName", "\n"},
                {"--partition", NULL, "Partition", " \n"},
                {"--account", NULL, "Account", " \n"},
                {"--qos", NULL, "QOS", " \n"},
                {"--time", NULL, "TimeLimit", " \n"},
                {"--time-min", NULL, "TimeMin", " \n"},
                {"--nodelist", NULL, "ReqNodeList", " \n"},
                {"--constraint", NULL, "Features", " \n"},
                {"--reservation", NULL, "Reservation", " \n"},
                {"--licenses", NULL, "Licenses", " \n"},
                {"--exclude", NULL, "ExcNodeList", " \n"},
                {"--gres", NULL, "TresPerNode", " \n"},
                {"--chdir", NULL, "WorkDir", "\n"},
                {"--output", NULL, "StdOut", "\n"},
                {"--error", NULL, "StdErr", "\n"},
                {"--input", NULL, "StdIn", "\n"},
                {"--nodes", "SLURM_JOB_NUM_NODES", NULL, NULL},
                {"--ntasks", "SLURM_NTASKS", NULL, NULL},
                {"--ntasks-per-node", "SLURM_NTASKS_PER_NODE", NULL, NULL},
                {"--cpus-per-task", "SLURM_CPUS_PER_TASK", NULL, NULL},
                {"--gpus", "SLURM_GPUS", NULL, NULL},
                {"--gpus-per-task", "SLURM_GPUS_PER_TASK", NULL, NULL},
                {"--cpus-per-gpu", "SLURM_CPUS_PER_GPU", NULL, NULL},
                {"--mem", "SLURM_MEM_PER_NODE", NULL, NULL},
                {"--mem-per-cpu", "SLURM_MEM_PER_CPU", NULL, NULL},
                {"--mem-per-gpu", "SLURM_MEM_PER_GPU", NULL, NULL}};

static void write_option(FILE *command, const char *option, const char *value)
{
    if (!value || !*value)
        return;
    fprintf(command, " %s=", option);
    quote_word(command, value);
}

/* Since 26.05 an ordinary job has OverSubscribe=NO too, and another field tells. */
static const char *find_exclusive_option(void)
{
    static const char *const options[][2] = {{"NODE", " --exclusive"},
                                             {"USER", " --exclusive=user"},
                                             {"MCS", " --exclusive=mcs"},
                                             {"TOPO", " --exclusive=topo"}};
    const char *value = read_field("Exclusive", " \n");
    if (!*value && !strcmp(value = read_field("OverSubscribe", " \n"), "NO"))
        value = "NODE";
    for (size_t i = 0; i < sizeof options / sizeof *options; i++)
        if (!strcmp(value, options[i][0]))
            return options[i][1];
    return "";
}

/* The script's own --gpus-per-node shows in TresPerNode, and must not be asked for twice. With
 * `excluded`, the command only tests whether the job could start without these nodes. */
static void write_command(FILE *command, const char *excluded)
{
    const char *script = slurm_script_text() ? slurm_script_text() : "";
    const char *dependency = batch_variable("SLURM_JOB_DEPENDENCY");
    const char *directory = batch_variable("SLURM_SUBMIT_DIR");
    bool has_gpus = slurm_script_option(script, "--gpus-per-node");
    fputs("unset SLURM_TIME_FORMAT\ncd ", command);
    quote_word(command, directory ? directory : ".");
    fputs(" || exit\nfile=", command);
    quote_word(command, read_field("Command", "\n"));
    fprintf(command, "\nscript() { scontrol write batch_script %s -; }\n", slurm_job_name());
    fputs("script | cmp -s - \"$file\" || file=/dev/stdin\n"
          "script | sbatch --parsable --export=ALL --open-mode=append --no-kill --no-requeue",
          command);
    if (!excluded)
        fprintf(command, " --dependency=afterany:%s%s", slurm_job(),
                dependency && strstr(dependency, "singleton") ? ",singleton" : "");
    fputs(find_exclusive_option(), command);
    for (size_t i = 0; i < sizeof settings / sizeof *settings; i++)
        if (!has_gpus || strcmp(settings[i].option, "--gres") != 0)
            write_option(command, settings[i].option,
                         settings[i].field ? read_field(settings[i].field, settings[i].ends)
                                           : getenv(settings[i].variable));
    if (asked_limit_s > 0)
        fprintf(command, " --time=%.0f", asked_limit_s / 60);
    write_option(command, "--test-only --exclude", excluded);
    fprintf(command, " \"$file\"%s", excluded ? "" : getenv(arguments_variable));
}

/* The new job gets the variables with which this one began, less those of its allocation. */
static char **list_variables(char *follows)
{
    static const char *const kept[] = {"HOME=",       "USER=",       "LOGNAME=", "SHELL=",
                                       "SLURM_CONF=", "SLURM_JWT=",  "OMPI_",    "PRTE_",
                                       "KRB5CCNAME=", "ONWARD_DIR=", NULL};
    static char text[ENVIRONMENT_BYTES];
    pid_t script = job_script_pid();
    size_t size = process_read_file(script ? script : getpid(), "environ", text, sizeof text);
    size_t count = 0;
    char **pairs = calloc(size / 2 + 2, sizeof *pairs);
    for (char *pair = text; pairs && pair < text + size; pair += strlen(pair) + 1)
        if ((environment_is_shared(pair) || begins_with_any(pair, kept) ||
             (script && begins_with(pair, "ONWARD_"))) &&
            !begins_with(pair, JOB_BOOK_FOLLOWS_VARIABLE "="))
            pairs[count++] = pair;
    if (pairs)
        pairs[count] = follows;
    return pairs;
}

/* Call this after show_job. `result` gets the answer. */
static bool run_sbatch(const char *excluded)
{
    char follows[PATH_MAX + 64], *text = NULL, **own = environ;
    const char *head = batch_variable(JOB_BOOK_VARIABLE);
    size_t size;
    snprintf(follows, sizeof follows, JOB_BOOK_FOLLOWS_VARIABLE "=%s", head ? head : "");
    FILE *command = open_memstream(&text, &size);
    if (command)
        write_command(command, excluded);
    char **pairs = command && fclose(command) == 0 ? list_variables(follows) : NULL;
    environ = pairs ? pairs : own;
    bool is_done = pairs && slurm_ask((char *const[]){(char *)"sh", (char *)"-c", text, NULL},
                                      submit_limit_s, &result);
    environ = own;
    if (!pairs)
        snprintf(result.error_line, sizeof result.error_line, "out of memory");
    free(pairs);
    free(text);
    return is_done;
}

const char *slurm_try_excluding(const char *nodes)
{
    return show_job() && run_sbatch(nodes) ? NULL : result.error_line;
}

static char submitted[32]; /* the job in this one's place, or "" */

bool slurm_submit_again(void)
{
    if (!getenv(arguments_variable) || !show_job() || *read_field("Requeue", " \n") != '0')
        return false;
    if (run_sbatch(NULL))
        snprintf(submitted, sizeof submitted, "%.*s", (int)strcspn(result.output, ";\n"),
                 result.output);
    if (*submitted)
        say("job %s is submitted again, as job %s", slurm_job_name(), submitted);
    else
        say("job %s cannot be submitted again: %s", slurm_job_name(), result.error_line);
    return true;
}

void slurm_delay(double delay_s)
{
    char job[128], start[64];
    const char *name = *submitted ? submitted : slurm_job_name();
    snprintf(job, sizeof job, "JobId=%s", name);
    snprintf(start, sizeof start, "StartTime=now+%.0f", delay_s);
    if (ask((const char *[]){"scontrol", "update", job, start, NULL}, &result))
        say("job %s starts again in %.0f minutes; `scontrol update %s StartTime=now' ends that "
            "wait",
            name, delay_s / 60, job);
    else
        say("warning: job %s may start again at once: scontrol: %s", name, result.error_line);
}
