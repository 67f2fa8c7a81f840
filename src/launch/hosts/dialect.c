/* dialect.c - see dialect.h. */
#include "launch/hosts/dialect.h"

#include <stdlib.h>
#include <string.h>

#include "base/process/captured_command.h"

static const double version_limit_s = 5;

const struct dialect dialect_prrte = {
    .name = "Open MPI 5",
    .has_fault_tolerance = true,
    .parameter = "--prtemca",
    .session = "prte_local_tmpdir_base",
    .ssh = "ssh",
    .agent = "plm_ssh_agent",
    .no_tree = "plm_ssh_no_tree_spawn",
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
    .daemon_command = "orte_launch_agent",
    .daemon = "orted",
    .keepalive = "oob_tcp",
};

static const struct dialect hydra = {.name = "MPICH", .is_hydra = true};

/* Open MPI 6 takes the options of Open MPI 5. */
static const struct dialect *newer_prrte(void)
{
    static struct dialect newer;
    newer = dialect_prrte;
    newer.name = "Open MPI 6";
    newer.may_outlive_hosts = newer.may_fail_to_spawn = true;
    return &newer;
}

static long major_version(const char *output, const char *label)
{
    const char *found = strstr(output, label);
    return found ? strtol(found + strlen(label), NULL, 10) : 0;
}

const struct dialect *dialect_ask(const char *path)
{
    static struct captured_result result;
    char *const command[] = {(char *)path, (char *)"--version", NULL};
    if (captured_run(command, version_limit_s, &result, NULL) != ONWARD_OK)
        return &dialect_prrte;
    long major = major_version(result.output, "(Open MPI) ");
    if (major >= 6)
        return newer_prrte();
    if (major == 4 || major_version(result.output, "(OpenRTE) ") == 4)
        return &orte;
    return strstr(result.output, "HYDRA") ? &hydra : &dialect_prrte;
}
