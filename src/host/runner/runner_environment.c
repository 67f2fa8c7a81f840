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

void runner_put_variable(struct texts *environment, const char *text)
{
    size_t length = strcspn(text, "=");
    uint32_t kept = 0;
    for (uint32_t i = 0; i < environment->count; i++)
        if (strncmp(environment->at[i], text, length) != 0 || environment->at[i][length] != '=')
            environment->at[kept++] = environment->at[i];
        else
            free(environment->at[i]);
    environment->count = kept;
    if (environment->at)
        environment->at[kept] = NULL;
    if (text[length])
        texts_add(environment, "%s", text);
}

/* The user's MPI variables are restored, because mpirun overwrites some of them. The launcher
 * passes the originals in a single variable, one per line. */
struct texts runner_environment(void)
{
    struct texts environment = {.at = NULL};
    for (char **each = environ; *each; each++) {
        const char *pair = own_mpi_leave(*each);
        if (pair && is_handed_on(pair))
            runner_put_variable(&environment, pair);
    }
    for (const char *line = getenv("ONWARD_MPI_VARIABLES"); line && *line;) {
        int length = (int)strcspn(line, "\n");
        if (length > 0)
            texts_add(&environment, "%.*s", length, line);
        line += length + (line[length] == '\n');
    }
    return environment;
}
