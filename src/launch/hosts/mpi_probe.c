/* mpi_probe.c - see mpi_probe.h. */
#include "launch/hosts/mpi_probe.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "launch/programs/find.h"

static const double here_limit_s = 20;

bool mpi_probe_says(const char *output, const char *name, char *detail, size_t detail_bytes)
{
    size_t length = strlen(name);
    for (const char *line = output; line; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (strncmp(line, name, length) != 0 || line[length] != ' ')
            continue;
        const char *answer = line + length + 1;
        const char *space = strchr(answer, ' ');
        size_t bytes = space ? strcspn(space + 1, "\n") : 0;
        snprintf(detail, detail_bytes, "%.*s", (int)bytes, space ? space + 1 : "");
        return !strncmp(answer, "yes", 3);
    }
    snprintf(detail, detail_bytes, "the probe did not get that far");
    return false;
}

void mpi_probe_run(char *const *command, double limit_s, struct captured_result *result,
                   struct error *error)
{
    result->output[0] = '\0';
    if (captured_run(command, limit_s, result, error) != ONWARD_OK || result->output[0])
        return;
    if (result->timed_out)
        error_set(error, ONWARD_ERR_TIMEOUT, "the probe did not end in %g s", limit_s);
    else
        error_set(error, ONWARD_ERR_MPI, "the probe said nothing: %.200s", result->error_line);
}

void mpi_probe_here(const struct command_settings *settings, const char *mode, uint32_t ranks,
                    struct captured_result *result, struct error *error)
{
    char path[PATH_MAX], **command = NULL;
    const char *program[] = {path, mode};
    struct command_settings here = {.mpirun = settings->mpirun,
                                    .guard = settings->guard,
                                    .transports = settings->transports,
                                    .dialect = settings->dialect,
                                    .is_root = settings->is_root,
                                    .in_allocation = settings->in_allocation,
                                    .rank_count = ranks,
                                    .program = program,
                                    .program_count = mode ? 2 : 1};
    result->output[0] = '\0';
    if (find_own("onward-probe", "ONWARD_PROBE", path, sizeof path, error) == ONWARD_OK &&
        command_build(&here, &command, error) == ONWARD_OK)
        mpi_probe_run(command, here_limit_s, result, error);
    free(command);
}

bool mpi_probe_allows_spawns(const struct command_settings *settings)
{
    static struct captured_result result;
    struct error error;
    char detail[160];
    if (!command_recovers_in_place(settings) || !settings->dialect->may_fail_to_spawn)
        return true;
    mpi_probe_here(settings, "spawn", 1, &result, &error);
    return mpi_probe_says(result.output, "spawn", detail, sizeof detail);
}
