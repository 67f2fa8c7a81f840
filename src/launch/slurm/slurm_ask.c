/* slurm_ask.c - see slurm_ask.h.
 *
 * A busy controller lets its clients time out, and a backup takes over only after SlurmctldTimeout,
 * 120 s by default. A missing answer therefore says nothing about the job. */
#include "launch/slurm/slurm_ask.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "base/say.h"
#include "launch/batch/ask.h"
#include "launch/slurm/slurm.h"
#include "launch/slurm/slurm_script.h"

extern char **environ;

static const double query_limit_s = 15;
/* An scontrol call may have to wait for the backup controller. After requeue_limit_s the call is
 * retried. */
static const double requeue_limit_s = 180, requeue_again_s = 86400, longest_pause_s = 30;

/* These variables would change the output of squeue and sinfo. */
static const char *const settings[] = {"SQUEUE_", "SINFO_", "SLURM_TIME_FORMAT=", NULL};

/* Returns the environment without the user's settings for Slurm's commands, or NULL if memory runs
 * out. The caller frees the array. */
static char **plain_environment(void)
{
    size_t count = 0, kept = 0;
    while (environ[count])
        count++;
    char **plain = malloc((count + 2) * sizeof *plain);
    if (!plain)
        return NULL;
    for (size_t i = 0; i < count; i++)
        if (!begins_with_any(environ[i], settings))
            plain[kept++] = environ[i];
    plain[kept++] = (char *)"SLURM_TIME_FORMAT=%s";
    plain[kept] = NULL;
    return plain;
}

bool slurm_ask(char *const *command, double limit_s, struct captured_result *result)
{
    char **own = environ, **plain = plain_environment();
    if (!plain) {
        *result = (struct captured_result){.exit_status = ASK_NOT_EXECUTED,
                                           .error_line = "out of memory"};
        return false;
    }
    environ = plain;
    bool answered = batch_ask(command, limit_s, result);
    environ = own;
    free(plain);
    return answered;
}

/* ask_of_job returns one squeue field of a job, or "" if squeue prints nothing. It returns NULL
 * if the query fails, with the reason in result.error_line. */
static struct captured_result result;
static const char *ask_of_job(const char *id, const char *format)
{
    char *const command[] = {(char *)"squeue", (char *)"-h", (char *)"-o",
                             (char *)format,   (char *)"-t", (char *)"all",
                             (char *)"-j",     (char *)id,   NULL};
    bool answered = slurm_ask(command, query_limit_s, &result);
    result.output[strcspn(result.output, "\n")] = '\0';
    if (!answered && strstr(result.error_line, "Invalid job id"))
        return "over";
    return answered ? result.output : NULL;
}

static const char *ask_field(const char *format)
{
    return ask_of_job(slurm_job_name(), format);
}

bool slurm_ask_has_ended(const char *id)
{
    static const char *const ends[] = {"over",      "COMPLETED", "FAILED",        "CANCELLED",
                                       "TIMEOUT",   "NODE_FAIL", "OUT_OF_MEMORY", "DEADLINE",
                                       "BOOT_FAIL", NULL};
    const char *state = ask_of_job(id, "%T");
    return state && is_one_of(state, ends);
}

const char *slurm_ask_state(void)
{
    const char *state = ask_field("%T");
    if (state && !strcmp(state, "SIGNALING")) /* It runs, and a signal waits for a dead node. */
        return "RUNNING";
    return state && *state ? state : NULL;
}

/* The end of a job that is over is no time limit, since the task may go on in a joined job. */
const char *slurm_ask_end_time(void)
{
    static char end[32];
    const char *text = ask_field("%e");
    snprintf(end, sizeof end, "%.31s", text ? text : "");
    double end_s = strtod(end, NULL);
    const char *state = end_s > 0 && end_s <= clock_since_1970_s() ? slurm_ask_state() : NULL;
    return state && strcmp(state, "RUNNING") != 0 ? "" : end;
}

double slurm_ask_submit_time_s(void)
{
    const char *text = ask_field("%V");
    return text ? strtod(text, NULL) : 0;
}

int slurm_ask_hosts(struct hosts *hosts, struct error *error)
{
    const char *text = ask_field("%N");
    *hosts = (struct hosts){.list = NULL};
    if (text)
        return hosts_parse_list(text, "hosts of the job", hosts, error);
    return error_set(error, ONWARD_ERR_IO, "squeue: %s", result.error_line);
}

/* A large job has more steps than the answer has room for. The launcher is silent meanwhile, so the
 * limit is short. For a step that waits, Slurm lists all nodes of the job. */
void slurm_list_steps(const struct places *places, const char *launchers, struct batch_steps *steps)
{
    static const double limit_s = 4;
    static const char script[] =
        "scontrol -o show step \"$1\" | awk -v task=\"$ONWARD_TASK\" -v own=\" $2\" '\n"
        "function value(key, text) { text = $0; sub(\".* \" key, \"\", text); sub(/ .*/, \"\", "
        "text); return text }\n"
        "$1 !~ /^StepId=/ || $1 ~ /(batch|extern|interactive)$/ { next }\n"
        "/ Name=" SLURM_OWN_STEP "/ { if (value(\"Name=" SLURM_OWN_STEP
        "\") != task) print \"!other\"; next }\n"
        "index(own, \" \" value(\"SrunHost:Pid=[^ ]*:\") \" \") { print \"!own\"; next }\n"
        "/ State=PENDING / { print \"!other\"; next }\n"
        "{ print \"!other\"; print value(\"NodeList=\") }' | LC_ALL=C sort -u";
    const char *const command[] = {"sh", "-c", script, "sh", slurm_job_name(), launchers, NULL};
    char *rest;
    if (!slurm_ask((char *const *)command, limit_s, &result))
        return;
    for (const char *line = strtok_r(result.output, "\n", &rest); line;
         line = strtok_r(NULL, "\n", &rest)) {
        struct hosts nodes = {.list = NULL};
        steps->has_own |= !strcmp(line, "!own");
        steps->has_others |= !strcmp(line, "!other");
        hosts_parse_list(line, "", &nodes, NULL); /* The other lines leave the list empty. */
        for (uint32_t i = 0; i < nodes.count; i++) {
            const struct place *place = places_find(places, nodes.list[i].name);
            if (place)
                steps->is_busy[place - places->list] = true;
        }
        hosts_clear(&nodes);
    }
}

/* These errors are permanent, so a retry is useless. */
static const char *const refusals[] = {"presently disabled", "ermission denied", "Only batch jobs",
                                       NULL};

/* The limit may have been shortened a moment ago. *state stays valid. */
static bool has_timed_out(const char **state)
{
    static char kept[32];
    snprintf(kept, sizeof kept, "%.31s", *state);
    *state = kept;
    const char *reason = strcmp(kept, "COMPLETING") ? NULL : ask_field("%r");
    return reason && !strcmp(reason, "TimeLimit");
}

/* Returns true if no further attempt is needed or useful. */
static bool try_requeue(bool is_first)
{
    char *const command[] = {(char *)"scontrol", (char *)"requeue", (char *)slurm_job_name(), NULL};
    const char *state = slurm_ask_state();
    /* A job that is being cancelled must not be requeued. */
    if (state && strcmp(state, "RUNNING") != 0 && !(is_first && has_timed_out(&state))) {
        say(is_first ? "job %s is %s: it does not go back into the queue" : "job %s is %s",
            slurm_job_name(), state);
        return true;
    }
    if (slurm_submit_again())
        return true;
    if (is_first)
        say("job %s goes back into the queue", slurm_job_name());
    if (slurm_ask(command, requeue_limit_s, &result))
        return true;
    bool is_final =
        result.exit_status == ASK_NOT_EXECUTED || contains_any(result.error_line, refusals);
    if (is_first || is_final)
        say("scontrol requeue %s: %s%s", slurm_job_name(), result.error_line,
            is_final ? "" : "; it is asked again until Slurm agrees");
    return is_final;
}

void slurm_requeue(void)
{
    if (!slurm_job()) {
        say("--requeue: this is no job of Slurm (SLURM_JOB_ID)");
        return;
    }
    signal(SIGTERM, SIG_IGN); /* Slurm's warning before the end of the time may come now */
    double end_s = clock_now_s() + requeue_again_s, pause_s = 1;
    for (bool is_first = true; !try_requeue(is_first) && clock_now_s() < end_s; is_first = false) {
        sleep_s(pause_s);
        pause_s = 2 * pause_s < longest_pause_s ? 2 * pause_s : longest_pause_s;
    }
}

void slurm_avoid_hosts(const char *hosts)
{
    char job[128], *nodes = NULL;
    const char *before = ask_field("%x");
    snprintf(job, sizeof job, "JobId=%s", slurm_job_name());
    if (!before || asprintf(&nodes, "ExcNodeList=%s%s%s", before, *before ? "," : "", hosts) < 0) {
        say("warning: job %s may get %s again: squeue: %s", slurm_job_name(), hosts,
            result.error_line);
        return;
    }
    const char *obstacle = slurm_try_excluding(strchr(nodes, '=') + 1);
    if (obstacle)
        say("warning: job %s may get %s again, since it might never start otherwise: %s",
            slurm_job_name(), hosts, obstacle);
    else if (slurm_ask((char *const[]){(char *)"scontrol", (char *)"update", job, nodes, NULL},
                       query_limit_s, &result))
        say("job %s excludes %s from now on", slurm_job_name(), hosts);
    else
        say("warning: job %s may get %s again: scontrol: %s", slurm_job_name(), hosts,
            result.error_line);
    free(nodes);
}

void slurm_end_job(bool is_complete)
{
    char *const command[] = {(char *)"scancel", (char *)"--state=RUNNING", (char *)slurm_job_name(),
                             NULL};
    const char *state = slurm_ask_state();
    if (state && strcmp(state, "RUNNING") != 0)
        return;
    if (is_complete)
        slurm_requeue();
    if (!slurm_ask(command, requeue_limit_s, &result))
        say("scancel %s: %s", slurm_job_name(), result.error_line);
}
