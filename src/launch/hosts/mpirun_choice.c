/* mpirun_choice.c - see mpirun_choice.h. */
#include "launch/hosts/mpirun_choice.h"

#include <stdlib.h>
#include <string.h>

#include "base/match.h"
#include "base/say.h"
#include "launch/hosts/network.h"
#include "launch/programs/find.h"
#include "preload/guard/guard.h"

/* Without the guard mpirun is as open as it is without onward, so the task may still run. */
static const char *find_guard(char path[PATH_MAX])
{
    struct error error;
    int code = find_library(GUARD_LIBRARY, path, PATH_MAX, &error);
    if (code == ONWARD_OK && strpbrk(path, " :"))
        code = error_set(&error, ONWARD_ERR_INPUT,
                         "%.400s: expected a path without blanks and colons", path);
    if (code != ONWARD_OK)
        say("warning: other users of a host can connect to mpirun: %s", error.text);
    return code == ONWARD_OK ? path : NULL;
}

int mpirun_choose(struct mpirun_choice *choice, enum mpirun_user user,
                  struct command_settings *command, struct error *error)
{
    char devices[256];
    const char *prterun = getenv("OMPI_PRTERUN");
    if (prterun && ends_with(prterun, "/" PRTERUN_PROGRAM)) /* The launcher needs the real one. */
        unsetenv("OMPI_PRTERUN");
    bool has_own = find_own_mpirun(choice->path, sizeof choice->path);
    command->mpirun = choice->path;
    if (has_own && user == MPIRUN_FOR_MEMBERS) {
        command->dialect = dialect_of_wheel();
        command->guard = find_guard(choice->guard);
        return ONWARD_OK;
    }
    const char *variable = getenv("ONWARD_MPIRUN");
    bool is_named = choice->given || (variable && *variable);
    int code = find_mpirun(choice->given, choice->path, sizeof choice->path, error);
    if (code != ONWARD_OK && has_own && !is_named)
        return error_set(error, code,
                         "the command runs as an MPI program, which needs the site's MPI: expected "
                         "its mpirun in PATH, as after `module load openmpi', or in --mpirun");
    if (code != ONWARD_OK)
        return code;
    command->dialect = dialect_ask(choice->path);
    if (command->dialect->is_hydra && !command->is_plain)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s is of MPICH or Intel MPI, and onward's own programs need Open MPI: "
                         "name its mpirun with --mpirun",
                         choice->path);
    command->guard = command->dialect->is_hydra ? NULL : find_guard(choice->guard);
    network_find("/sys/class", devices, sizeof devices);
    command->needs_only_tcp =
        command->saves_ranks && !*devices && !getenv("OMPI_MCA_btl") && !getenv("OMPI_MCA_pml");
    /* The question takes 0.2 s, so it is left out where nothing suggests UCX. */
    if (command_recovers_in_place(command) && (*devices || getenv("OMPI_MCA_btl")))
        command->transports = network_choose_transports(choice->path);
    return ONWARD_OK;
}
