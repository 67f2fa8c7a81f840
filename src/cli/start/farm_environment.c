/* farm_environment.c - see farm_environment.h. */
#include "cli/start/farm_environment.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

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

void farm_environment_export(bool has_commands)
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
