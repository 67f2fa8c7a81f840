/* settings.c - see settings.h. Unused variables are unset, because an inherited value would belong
 * to another task. */
#include "cli/start/settings.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/shield.h"
#include "launch/batch/batch.h"
#include "launch/programs/find.h"
#include "launch/programs/library_use.h"

/* ---- farms and gangs ----
 * Prepares the environment for the commands of a farm or a gang. */

static const char variable[] = "ONWARD_MPI_VARIABLES";

static bool is_for_mpi(const char *each)
{
    static const char *const prefixes[] = {"OMPI_", "PMIX_",           "PRTE_",
                                           "PMI_",  "UCX_MEM_EVENTS=", "HWLOC_PLUGINS_PATH="};
    for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++)
        if (!strncmp(each, prefixes[i], strlen(prefixes[i])))
            return true;
    return false;
}

/* Saves the user's MPI variables (OMPI_MCA_... and the like) in ONWARD_MPI_VARIABLES, one per line.
 * mpirun overrides some for the members, but the commands must get the user's values
 * (host/runner/runner_environment.c).
 *
 * The members of a task with commands send little over MPI, so three features that take a third of
 * their start time are disabled. These are UCX's memory hooks, hwloc's plugins for finding devices,
 * and the memory that PMIx shares between the ranks of a host. */
static void farm_environment_export(bool has_commands)
{
    char *text = NULL;
    size_t size;
    unsetenv(variable); /* An enclosing task may have set the variable. */
    /* Under another mpirun, the MPI variables identify the process and are not the user's
     * settings. */
    FILE *stream = getenv("PMIX_NAMESPACE") ? NULL : open_memstream(&text, &size);
    if (!stream)
        return;
    for (char **each = environ; *each; each++)
        if (is_for_mpi(*each) && !strchr(*each, '\n'))
            fprintf(stream, "%s\n", *each);
    if (fclose(stream) == 0 && *text)
        setenv(variable, text, 1);
    free(text);
    if (!has_commands)
        return;
    setenv("UCX_MEM_EVENTS", "n", 0);
    setenv("HWLOC_PLUGINS_PATH", "/nonexistent", 0);
    setenv("PMIX_MCA_gds", "hash", 0);
}

/* ---- any task ---- */

static void export_number(const char *name, int64_t number, bool is_set)
{
    char text[32];
    snprintf(text, sizeof text, "%" PRId64, number);
    if (is_set)
        setenv(name, text, 1);
    else
        unsetenv(name);
}

static void export_text(const char *name, const char *text)
{
    if (text && *text)
        setenv(name, text, 1);
    else
        unsetenv(name);
}

static bool needs_shield(const struct task_record *record)
{
    char path[PATH_MAX];
    if (task_record_has_fixed_ranks(record))
        return true;
    return batch_now() && task_kind_of(record)->links_library && record->argument_count > 0 &&
           find_program(record->arguments[0], path, sizeof path, NULL) == ONWARD_OK &&
           library_keep_is_used(path);
}

void settings_export(const struct launch_options *options, const char *base,
                     const struct task_record *record)
{
    export_text("ONWARD_TASK", record->task);
    export_text("ONWARD_DIR", base);
    launch_options_export(options, record);
    export_number("ONWARD_FIXED_RANKS", record->workers, task_record_has_fixed_ranks(record));
    export_number(SHIELD_VARIABLE, 1, needs_shield(record));
    export_text("ONWARD_INJECTED", NULL);
    export_text("ONWARD_HOSTS", NULL);
    export_text("ONWARD_HOST_NAMES", NULL);
    export_text("ONWARD_DRAINED_HOSTS", NULL);
    export_text("ONWARD_JOINED", NULL);
    farm_environment_export(task_kind_of(record)->starts_commands);
}

void settings_export_spawns(bool can_spawn)
{
    export_number("ONWARD_NO_SPAWN", 1, !can_spawn);
}

/* The members need the grace period because they wait for one another at the end. */
static void export_grace(double grace_s)
{
    char text[32];
    snprintf(text, sizeof text, "%g", grace_s);
    if (grace_s > 0)
        setenv("ONWARD_GRACE_S", text, 1);
    else
        unsetenv("ONWARD_GRACE_S");
}

static double grace_s(const struct task_record *record)
{
    const char *grace = task_record_option(record, "--grace");
    double default_s = task_kind_of(record)->grace_s;
    return grace && default_s > 0 ? strtod(grace, NULL) : default_s;
}

double settings_export_grace(const struct task_record *record)
{
    double seconds = grace_s(record);
    export_grace(seconds);
    return seconds;
}
