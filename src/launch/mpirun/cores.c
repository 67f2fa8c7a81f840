/* cores.c - see cores.h. */
#include "launch/mpirun/cores.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/match.h"
#include "base/process.h"
#include "base/say.h"
#include "host/setup/core_sets.h"
#include "launch/mpirun/trial.h"

enum { STATUS_BYTES = 16384, MAX_THREADS = 4096 };

static const char threads_variable[] = "OMP_NUM_THREADS";

/* Returns the value that the program will see, or "". */
static const char *variable(const struct mpirun_line *line, const char *name)
{
    size_t length = strlen(name);
    for (uint32_t i = line->variables.count; i > 0; i--)
        if (begins_with(line->variables.at[i - 1], name) &&
            line->variables.at[i - 1][length] == '=')
            return line->variables.at[i - 1] + length + 1;
    const char *value = getenv(name);
    return value ? value : "";
}

static uint32_t number(const struct mpirun_line *line, const char *name)
{
    long value = strtol(variable(line, name), NULL, 10);
    return value > 1 && value <= MAX_THREADS ? (uint32_t)value : 1;
}

/* OpenMP then binds the first thread of each process to the first core that the process may use. */
static bool binds_threads(const struct mpirun_line *line)
{
    const char *bind = variable(line, "OMP_PROC_BIND"), *intel = variable(line, "KMP_AFFINITY");
    return (*bind ? strcasecmp(bind, "false") != 0 : *variable(line, "OMP_PLACES") != '\0') ||
           strstr(intel, "compact") || strstr(intel, "scatter");
}

/* PBS sets OMP_NUM_THREADS and NCPUS to the cores of a chunk, however many ranks share it. */
static void forget_threads_of_pbs(const struct mpirun_line *line, struct cores_request request)
{
    const char *threads = getenv(threads_variable), *chunk = getenv("NCPUS");
    if (!getenv("PBS_JOBID") || !threads || !chunk || strcmp(threads, chunk) != 0)
        return;
    unsigned long count = strtoul(threads, NULL, 10);
    if (count <= 1 ||
        (request.habit != CORES_FIXED && count * request.workers <= core_sets_count_cores()))
        return;
    unsetenv(threads_variable);
    if (!*variable(line, threads_variable))
        say("OMP_NUM_THREADS=%lu comes from PBS, and is ignored: `unset NCPUS' keeps it", count);
    if (request.habit == CORES_FIXED)
        setenv(threads_variable, "1", 1);
}

/* mpirun chooses among all CPUs of the cgroup, even if taskset or a batch system has confined this
 * process to fewer. Writes the list of all, and returns whether this process has fewer. */
static bool list_all_cpus(char *list, size_t list_bytes)
{
    static const char key[] = "Cpus_allowed_list:\t";
    static char status[STATUS_BYTES];
    cpu_set_t own, all;
    memset(&all, 0xff, sizeof all);
    list[0] = '\0';
    if (sched_getaffinity(0, sizeof own, &own) != 0 || sched_setaffinity(0, sizeof all, &all) != 0)
        return false;
    process_read_file(getpid(), "status", status, sizeof status);
    bool is_confined = sched_getaffinity(0, sizeof all, &all) == 0 && !CPU_EQUAL(&own, &all);
    sched_setaffinity(0, sizeof own, &own);
    const char *found = strstr(status, key);
    if (found)
        snprintf(list, list_bytes, "%.*s", (int)strcspn(found + sizeof key - 1, "\n"),
                 found + sizeof key - 1);
    return is_confined;
}

/* mpirun itself would report that no rank is bound. */
static void report(const char *sets)
{
    for (int i = 0; (sets = strchr(sets, ';')); i++) {
        sets++;
        say("worker %d of each host is bound to the CPUs %.*s", i, (int)strcspn(sets, ";"), sets);
    }
}

/* Spares that find no cores of their own get those of the workers that they replace. */
static int export_sets(struct mpirun_line *line, const struct texts *options,
                       struct cores_request request, const struct command_settings *command,
                       struct error *error)
{
    static struct trial trial;
    char all[TRIAL_SETS_BYTES];
    int code = trial_place(command, options, request.workers, &trial, error);
    if (code != ONWARD_OK && request.spares > 0 && request.spares < request.workers)
        code = trial_place(command, options, request.workers - request.spares, &trial, error);
    if (code != ONWARD_OK)
        return code;
    if (line_take_flag(line, "--report-bindings"))
        report(trial.sets);
    list_all_cpus(all, sizeof all);
    const char *sets = line_format(line, "%lx.%llx;%s%s", (long)getpid(),
                                   (unsigned long long)clock_ns(), all, trial.sets);
    line->lacks_memory |= setenv(CORE_SETS_VARIABLE, sets, 1) != 0;
    return line_check_memory(line, error);
}

/* Tries one option with its value, or mpirun's default for NULL. Returns whether the ranks fit. */
static bool try_sets(struct mpirun_line *line, const char *option, char *value,
                     struct cores_request request, const struct command_settings *command)
{
    char *words[] = {(char *)option, value};
    return export_sets(line, &(struct texts){.at = words, .count = option ? 2 : 0}, request,
                       command, NULL) == ONWARD_OK;
}

/* Slurm counts hardware threads as CPUs at most sites, so those are tried if cores are too few. */
static bool try_width(struct mpirun_line *line, uint32_t width, struct cores_request request,
                      const struct command_settings *command)
{
    return try_sets(line, "--map-by", line_format(line, "slot:PE=%u", width), request, command) ||
           try_sets(line, "--map-by", line_format(line, "slot:PE=%u:HWTCPUS", width), request,
                    command);
}

static void plan_unasked(struct mpirun_line *line, struct cores_request request,
                         struct command_settings *command)
{
    char all[TRIAL_SETS_BYTES];
    bool is_pinned = binds_threads(line), is_fixed = request.habit == CORES_FIXED;
    bool is_crowded = request.workers - request.spares > core_sets_count_cores();
    uint32_t width = number(line, "SLURM_CPUS_PER_TASK");
    if (request.habit == CORES_UNBOUND || (is_fixed && !is_pinned))
        return;
    if (is_fixed && width == 1)
        width = number(line, threads_variable) * number(line, "ONWARD_THREADS");
    if ((width > 1 || is_fixed) && try_width(line, width, request, command))
        return;
    /* mpirun's default gives a rank more or fewer cores as the number of ranks changes. The bits of
     * a program with libonward must not depend on that. */
    if (is_crowded || !command->is_plain)
        setenv(threads_variable, "1", 0);
    if (is_crowded && is_pinned)
        try_sets(line, "--bind-to", (char *)"core:overload-allowed", request, command);
    else if (command->is_plain && !list_all_cpus(all, sizeof all))
        command->binding = BINDING_DEFAULT;
    else if (!is_crowded)
        try_sets(line, NULL, NULL, request, command);
}

int cores_plan(struct mpirun_line *line, struct cores_request request,
               struct command_settings *command, struct error *error)
{
    request.spares = request.spares < request.workers ? request.spares : 0;
    unsetenv(CORE_SETS_VARIABLE); /* An enclosing task may have set it. */
    forget_threads_of_pbs(line, request);
    if (line->placement.count == 0) {
        if (!command->dialect->is_hydra)
            plan_unasked(line, request, command);
        return line_check_memory(line, error);
    }
    if (command->is_plain) {
        command->binding = BINDING_AS_GIVEN;
        return ONWARD_OK;
    }
    if (line_places_by(line, "rankfile") || line_places_by(line, "seq"))
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: ranks change in a program with libonward: expected --hosts, and a "
                         "--map-by that holds for every host",
                         line_places_by(line, "rankfile") ? "--rankfile" : "--map-by seq");
    return export_sets(line, &line->placement, request, command, error);
}
