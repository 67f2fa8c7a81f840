/* slurm_news.c - listens to Slurm through child processes that print one line per event.
 *
 * `onward-host hear' is a job step, so it receives the same signals from Slurm that kill mpirun's
 * daemons. The launcher thus learns that their death was no accident.
 *
 * `onward-host watch' queries Slurm's controller, so a hanging query does not block the launcher.
 * Slurm's manual discourages polling. Queries therefore run once a minute, less often after slow
 * answers, and only if the answer matters. */
#include "launch/slurm/slurm_news.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/process/child.h"
#include "base/say.h"
#include "base/slurm_step.h"
#include "launch/slurm/slurm.h"
#include "launch/slurm/slurm_ask.h"
#include "launch/slurm/slurm_joined.h"

enum { LINE_BYTES = 512 };
enum { HEAR, WATCH, LIMIT, DEPUTIZE, SOURCES };

/* The output of each child. One set is enough, because a launcher runs in one job. */
static struct source {
    struct child child;
    bool runs;
    char line[LINE_BYTES];
    size_t used;
} sources[SOURCES];

#ifndef SLURM_NEWS_INTERVAL_S /* Tests define a shorter interval. */
#define SLURM_NEWS_INTERVAL_S 60
#endif
static const double interval_s = SLURM_NEWS_INTERVAL_S, longest_interval_s = 600, slow_factor = 20,
                    query_limit_s = 20, least_interval_s = SLURM_NEWS_INTERVAL_S / 12.0,
                    no_end_s = 4e9;

/* `program` is split into words at blanks. Without ONWARD_INCARNATION, the sweep after a restart of
 * mpirun does not take the child for a process of the task. */
static void start(struct source *source, const char *program, const char *first, const char *second)
{
    static const char script[] = "export ONWARD_HELPER=1; unset ONWARD_INCARNATION\n"
                                 "set -f; exec $0 ${1:+\"$1\"} \"$2\"";
    const char *const arguments[] = {"sh", "-c", script, program, first, second, NULL};
    const struct child_plan plan = {.arguments = (char *const *)arguments,
                                    .input = CHILD_NULL,
                                    .output = CHILD_PIPE,
                                    .error_output = CHILD_NULL};
    source->runs = child_launch(&source->child, &plan, NULL) == ONWARD_OK;
    if (source->runs)
        child_spare(source->child.pid);
}

/* After SIGTERM, srun cancels its job step. After SIGKILL the step might stay. */
static void stop(struct source *source)
{
    if (!source->runs)
        return;
    child_signal(&source->child, SIGTERM);
    child_close(&source->child);
    source->runs = false;
}

/* Returns the usable host with that index, or NULL. Hosts of joined jobs are not counted. */
static const char *usable_host(const struct places *places, uint32_t number)
{
    for (uint32_t i = 0; i < places->count; i++)
        if (places->list[i].usable && !places->list[i].job[0] && number-- == 0)
            return places->list[i].host.name;
    return NULL;
}

/* Starts `onward-host WHAT' as a job step on the host. */
static void start_step(struct source *source, const struct places *places, const char *host,
                       const char *what)
{
    char command[4200], agent[4200];
    snprintf(agent, sizeof agent, "%.4000s reach", places->program);
    snprintf(command, sizeof command, "exec '%.4000s' %s", places->program, what);
    start(source, batch_reaches(places->agent) ? places->agent : agent, host, command);
}

static void start_news(const struct places *places, bool gives_back, bool needs_deputy)
{
    memset(sources, 0, sizeof sources);
    const char *first = usable_host(places, 0), *second = usable_host(places, 1);
    if (!first || !slurm_is_inside())
        return;
    bool by_step = batch_reaches(places->agent);
    const char *own = slurm_is_in_step() ? NULL : getenv("SLURMD_NODENAME");
    if (by_step || own) /* A task on the script's node alone has no other step. */
        start_step(&sources[HEAR], places, by_step ? first : own, "hear");
    if (gives_back && second) /* A job cannot give back its only node. */
        start(&sources[WATCH], places->program, "", "watch");
    if (needs_deputy && by_step && second && places_is_local(first))
        start_step(&sources[DEPUTIZE], places, second, "deputize");
}

static void follow_limit(const struct places *places)
{
    start(&sources[LIMIT], places->program, "", "limit");
}

/* Moves the source's next whole line to text. Returns false if there is none yet. */
static bool take_line(struct source *source, char *text)
{
    if (source->runs && source->used < sizeof source->line) {
        ssize_t got = read(source->child.output, source->line + source->used,
                           sizeof source->line - source->used);
        source->used += got > 0 ? (size_t)got : 0;
        if (got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR))
            stop(source);
    }
    char *end = memchr(source->line, '\n', source->used);
    if (!end) {
        if (source->used == sizeof source->line) /* too long for a valid line */
            source->used = 0;
        return false;
    }
    size_t length = (size_t)(end - source->line) + 1;
    memcpy(text, source->line, length - 1);
    text[length - 1] = '\0';
    source->used -= length;
    memmove(source->line, source->line + length, source->used);
    return true;
}

static bool read_item(const char *line, struct batch_news *item)
{
    char verb[16];
    *item = (struct batch_news){.signal = 0};
    if (sscanf(line, "signal %d", &item->signal) == 1)
        return item->signal > 0;
    if (sscanf(line, "end %lf", &item->end_time_s) == 1)
        return item->end_time_s > 0;
    if (sscanf(line, "%15s %255s", verb, item->host) != 2)
        return false;
    item->drains = !strcmp(verb, "drain");
    return item->drains || !strcmp(verb, "undrain");
}

static bool take_news(struct batch_news *item)
{
    char line[LINE_BYTES];
    for (int i = 0; i < SOURCES; i++)
        while (take_line(&sources[i], line))
            if (read_item(line, item))
                return true;
    return false;
}

static bool may_signal(void)
{
    return sources[HEAR].runs;
}

static void stop_news(void)
{
    for (int i = 0; i < SOURCES; i++)
        stop(&sources[i]);
    memset(sources, 0, sizeof sources);
}

const struct batch_listener slurm_listener = {start_news, follow_limit, take_news, may_signal,
                                              stop_news};

int slurm_hear(void)
{
    static const int heard[] = {SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGUSR2};
    sigset_t set;
    int number;
    sigemptyset(&set);
    for (size_t i = 0; i < sizeof heard / sizeof *heard; i++)
        sigaddset(&set, heard[i]);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    sigprocmask(SIG_BLOCK, &set, NULL);
    if (sigwait(&set, &number) != 0)
        return 1;
    printf("signal %d\n", number);
    return finish_output(0);
}

/* The queries come closer together as the end nears. Slurm extends the limit of a suspended job,
 * and then sends SIGCONT. */
int slurm_follow_limit(void)
{
    double end_s = slurm_end_time_s();
    sigset_t resumed;
    int code = 0;
    sigemptyset(&resumed);
    sigaddset(&resumed, SIGCONT);
    sigprocmask(SIG_BLOCK, &resumed, NULL);
    while (code == 0) {
        double pause_s = end_s > 0 ? (end_s - clock_since_1970_s()) / 4 : interval_s;
        pause_s = fmin(fmax(pause_s, least_interval_s), interval_s);
        sigtimedwait(&resumed, NULL,
                     &(struct timespec){(time_t)pause_s, (long)(fmod(pause_s, 1) * 1e9)});
        const char *text = slurm_ask_end_time();
        if (!*text)
            continue;
        end_s = isdigit((unsigned char)*text) ? strtod(text, NULL) : no_end_s;
        printf("end %.0f\n", end_s);
        code = finish_output(0);
    }
    return code;
}

/* Is the name a line of the output? */
static bool has_line(const char *output, const char *name)
{
    size_t length = strlen(name);
    for (const char *line = output; line; line = strchr(line, '\n')) {
        line += *line == '\n' ? 1 : 0;
        if (!strncmp(line, name, length) && strchr(" \n", line[length]))
            return true;
    }
    return false;
}

/* Prints each host whose draining state has changed, and updates `drains`. */
static void compare(const char *output, const struct hosts *hosts, bool *drains)
{
    for (uint32_t i = 0; i < hosts->count; i++) {
        if (has_line(output, hosts->list[i].name) == drains[i])
            continue;
        drains[i] = !drains[i];
        printf("%s %s\n", drains[i] ? "drain" : "undrain", hosts->list[i].name);
    }
}

/* Runs a query, and sets the pause before the next one. A slow answer makes the pause longer. */
static bool ask(char *const *command, struct captured_result *result, double *pause_s)
{
    double begin_s = clock_now_s();
    bool answered = slurm_ask(command, query_limit_s, result);
    *pause_s = slow_factor * (clock_now_s() - begin_s);
    *pause_s = *pause_s < interval_s ? interval_s : *pause_s;
    *pause_s = *pause_s < longest_interval_s ? *pause_s : longest_interval_s;
    return answered;
}

/* Returns a node list of this job and all joined jobs, or NULL on failure. The caller frees the
 * list. */
static char *list_nodes(struct hosts *hosts)
{
    const char *own = getenv("SLURM_JOB_NODELIST");
    char *joined = slurm_joined_names(), *list = NULL;
    if (!own || !joined || asprintf(&list, "%s%s", own, joined) < 0)
        list = NULL;
    free(joined);
    if (list && hosts_parse_list(list, "SLURM_JOB_NODELIST", hosts, NULL) == ONWARD_OK)
        return list;
    free(list);
    return NULL;
}

int slurm_watch(void)
{
    static struct captured_result result;
    struct hosts hosts = {.list = NULL};
    char *list = slurm_is_inside() ? list_nodes(&hosts) : NULL;
    if (!list)
        return EXIT_USAGE;
    bool *drains = calloc(hosts.count, sizeof *drains);
    char *const command[] = {(char *)"sinfo", (char *)"-ahN", (char *)"-t",
                             (char *)"drain", (char *)"-n",   list,
                             (char *)"-o",    (char *)"%N",   NULL};
    int code = drains ? 0 : 1;
    /* Sleep first, because Slurm never gives a new job a draining node. */
    for (double pause_s = interval_s; code == 0;) {
        sleep_s(pause_s);
        if (ask(command, &result, &pause_s))
            compare(result.output, &hosts, drains);
        code = finish_output(0);
    }
    free(drains);
    free(list);
    hosts_clear(&hosts);
    return code;
}

/* Parses "STATE SCRIPT_NODE NODES". Returns true if a running job has lost the node of its
 * script. */
static bool has_lost_script(char *line)
{
    char state[32], node[HOSTS_NAME_BYTES];
    struct hosts hosts = {.list = NULL};
    int list = 0;
    line[strcspn(line, "\n")] = '\0';
    if (sscanf(line, "%31s %255s %n", state, node, &list) != 2 || list == 0 ||
        strcmp(state, "RUNNING") != 0 ||
        hosts_parse_list(line + list, "nodes", &hosts, NULL) != ONWARD_OK)
        return false;
    bool lost = true;
    for (uint32_t i = 0; i < hosts.count; i++)
        lost = lost && strcmp(hosts.list[i].name, node) != 0;
    hosts_clear(&hosts);
    return lost;
}

int slurm_deputize(void)
{
    static struct captured_result result;
    char *const command[] = {
        (char *)"squeue", (char *)"-h",       (char *)"-j", (char *)slurm_job_name(),
        (char *)"-o",     (char *)"%T %B %N", NULL};
    if (!slurm_job())
        return EXIT_USAGE;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    for (double pause_s = interval_s;;) {
        sleep_s(pause_s);
        if (ask(command, &result, &pause_s) && has_lost_script(result.output)) {
            slurm_requeue();
            return 0;
        }
    }
}
