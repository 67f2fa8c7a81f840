/* dialect.c - see dialect.h. */
#include "launch/hosts/dialect.h"

#include <stdlib.h>
#include <string.h>

#include "base/process/captured_command.h"

enum { MOST_ATTEMPTS = 3 };
static const double version_limit_s = 5;

const struct dialect dialect_prrte = {
    .name = "Open MPI 5",
    .has_fault_tolerance = true,
    .parameter = "--prtemca",
    .session = "prte_local_tmpdir_base",
    .ssh = "ssh",
    .agent = "plm_ssh_agent",
    .no_tree = "plm_ssh_no_tree_spawn",
    .agent_limit = "plm_ssh_num_concurrent",
    .daemon_command = "prte_launch_agent",
    .daemon = "prted",
};

static const struct dialect orte = {
    .name = "Open MPI 4",
    .parameter = "--mca",
    .session = "orte_tmpdir_base",
    .ssh = "rsh",
    .agent = "plm_rsh_agent",
    .no_tree = "plm_rsh_no_tree_spawn",
    .agent_limit = "plm_rsh_num_concurrent",
    .daemon_command = "orte_launch_agent",
    .daemon = "orted",
    .keepalive = "oob_tcp",
};

static const struct dialect hydra = {.name = "MPICH", .is_hydra = true};

static const struct dialect *open_mpi_6(void)
{
    static struct dialect newer;
    newer = dialect_prrte;
    newer.name = "Open MPI 6";
    newer.may_fail_to_spawn = true;
    return &newer;
}

const struct dialect *dialect_of_wheel(void)
{
    static struct dialect own;
    own = dialect_prrte;
    own.is_of_wheel = true;
    own.keepalive = "oob_tcp";
    return &own;
}

static long major_version(const char *output, const char *label)
{
    const char *found = strstr(output, label);
    return found ? strtol(found + strlen(label), NULL, 10) : 0;
}

/* Returns "" if the program does not run. A program that is killed is asked again. */
static const char *ask_version(const char *path)
{
    static struct captured_result result;
    char *const command[] = {(char *)path, (char *)"--version", NULL};
    for (int attempt = 0; attempt < MOST_ATTEMPTS; attempt++) {
        if (captured_run(command, version_limit_s, &result, NULL) != ONWARD_OK)
            return "";
        if (result.exit_status >= 0 || result.timed_out)
            break;
    }
    return result.output;
}

const struct dialect *dialect_ask(const char *path)
{
    const char *output = ask_version(path);
    long major = major_version(output, "(Open MPI) ");
    if (major == 4 || major_version(output, "(OpenRTE) ") == 4)
        return &orte;
    if (strstr(output, "HYDRA") || strstr(output, "Intel(R) MPI Library")) /* which uses Hydra */
        return &hydra;
    return major >= 6 ? open_mpi_6() : &dialect_prrte;
}
