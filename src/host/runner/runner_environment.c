/* runner_environment.c - what commands find in their environment. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "host/runner/runner.h"
#include "host/setup/own_mpi.h"

/* MPI's variables are removed, or an MPI program among the commands would act as the worker. Of
 * onward's variables, only those that identify the task's processes stay. */
static bool is_handed_on(const char *variable)
{
    static const char *const ours[] = {
        "OMPI_", "PMIX_", "PRTE_", "PMI_", "ONWARD_", "UCX_MEM_EVENTS=", "HWLOC_PLUGINS_PATH=",
        NULL};
    static const char *const marks[] = {"ONWARD_TASK=", "ONWARD_DIR=", "ONWARD_INCARNATION=", NULL};
    return begins_with_any(variable, marks) || !begins_with_any(variable, ours);
}

/* Whether one of our variables overrides this inherited one. getenv() would find only the first. */
static bool is_replaced(const char *variable, char *const *own, size_t own_count)
{
    size_t length = strcspn(variable, "=") + 1;
    for (size_t i = 0; i < own_count; i++)
        if (strncmp(variable, own[i], length) == 0)
            return true;
    return false;
}

/* Restores the user's MPI variables, because mpirun overwrites some of them. The launcher passes
 * the originals in a single variable, one per line. */
static size_t add_users(char *lines, char **environment)
{
    size_t count = 0;
    for (char *line; (line = strsep(&lines, "\n")) != NULL;)
        if (*line)
            environment[count++] = line;
    return count;
}

char **runner_environment(char *const *own, size_t own_count)
{
    const char *users = getenv("ONWARD_MPI_VARIABLES");
    size_t count = 0, kept = 0, lines = 1;
    for (const char *byte = users ? users : ""; *byte; byte++)
        lines += *byte == '\n';
    while (environ[count])
        count++;
    size_t most = count + own_count + lines + 1;
    char **environment = malloc(most * sizeof *environment + strlen(users ? users : "") + 1);
    if (!environment)
        return NULL;
    for (size_t i = 0; i < count; i++) {
        char *pair = own_mpi_leave(environ[i]);
        if (pair && is_handed_on(pair) && !is_replaced(pair, own, own_count))
            environment[kept++] = pair;
    }
    /* The text is stored after the pointers, so that one free() is enough. */
    kept += add_users(strcpy((char *)(environment + most), users ? users : ""), environment + kept);
    for (size_t i = 0; i < own_count; i++)
        environment[kept++] = own[i];
    environment[kept] = NULL;
    return environment;
}
