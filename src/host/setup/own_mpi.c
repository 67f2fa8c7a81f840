/* own_mpi.c - see own_mpi.h. */
#include "host/setup/own_mpi.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "preload/guard/guard.h"

/* mpirun would forward a name that begins with ONWARD_, and each host has its own values. */
#define FOLDER_VARIABLE "MPI_OF_ONWARD"
#define HIDDEN "HIDDEN_BY_ONWARD_"

static const char *const hidden[] = {"OPAL_", "OMPIHOME=", "HWLOC_LIBXML", NULL};
static const char *const dropped[] = {"OMPI_", "PMIX_", "PRTE_", NULL};

/* A choice of interfaces or ports holds for any Open MPI. */
static const char *const of_the_network[] = {"OMPI_MCA_btl_tcp_", "OMPI_MCA_oob_tcp_",
                                             "PRTE_MCA_oob_tcp_", "PRTE_MCA_prte_if_", NULL};

/* The wheel leaves out UCX, UCC, libfabric, libnl, libxml2 and all plugins, so no component may
 * call them (packaging/pip/portable.py). */
static const char *const settings[][2] = {{"OMPI_MCA_pml", "ob1"},
                                          {"OMPI_MCA_btl", "self,sm,tcp"},
                                          {"OMPI_MCA_mtl", "^ofi"},
                                          {"OMPI_MCA_osc", "^ucx"},
                                          {"OMPI_MCA_coll", "^ucc"},
                                          {"OMPI_MCA_reachable", "weighted"},
                                          {"PRTE_MCA_prtereachable", "weighted"},
                                          {"PRTE_MCA_schizo_proxy", "ompi"},
                                          {"PMIX_MCA_gds", "hash"},
                                          {"PMIX_MCA_pcompress_base_silence_warning", "1"},
                                          {"HWLOC_LIBXML", "0"}};

/* A variable such as OPAL_PREFIX would make mpirun change the ranks' PATH and LD_LIBRARY_PATH. */
static const char *const places[][2] = {{FOLDER_VARIABLE, ""},
                                        {"OPAL_PKGDATADIR", "/share/openmpi"},
                                        {"PMIX_PKGDATADIR", "/share/pmix"},
                                        {"PRTE_PKGDATADIR", "/share/prte"},
                                        {"PRTE_SYSCONFDIR", "/etc"}};

static bool remove_pair(const char *pair, bool hides)
{
    char *name;
    int name_bytes = (int)strcspn(pair, "=");
    if (asprintf(&name, HIDDEN "%.*s", name_bytes, pair) < 0)
        return false;
    bool is_done = (!hides || setenv(name, pair + name_bytes + 1, 1) == 0) &&
                   unsetenv(name + strlen(HIDDEN)) == 0;
    free(name);
    return is_done;
}

static bool remove_sites(bool preloads_mpi)
{
    /* An agent such as srun gives a daemon the variables of its mpirun, which are hidden already.
     */
    bool has_entered = getenv(FOLDER_VARIABLE) != NULL;
    for (size_t i = 0; environ[i];) {
        const char *pair = environ[i];
        bool hides =
            begins_with_any(pair, hidden) || (preloads_mpi && begins_with(pair, "LD_PRELOAD="));
        bool drops = begins_with_any(pair, dropped) && !begins_with_any(pair, of_the_network);
        if (!strchr(pair, '=') || (!hides && !drops))
            i++;
        else if (!remove_pair(pair, hides && !has_entered)) /* The next pair moves to i. */
            return false;
    }
    return true;
}

/* The command of a daemon puts the folders of PRRTE's build in front of this list. The wheel has
 * moved these below /dev/null. */
static bool remove_built_folders(const char *name)
{
    const char *list = getenv(name), *rest = list;
    while (rest && begins_with(rest, "/dev/null/") && strchr(rest, ':'))
        rest = strchr(rest, ':') + 1;
    return rest == list || (*rest ? setenv(name, rest, 1) : unsetenv(name)) == 0;
}

bool own_mpi_enter(const char *folder, bool preloads_mpi)
{
    char *guard = preloads_mpi ? guard_leave_preload() : NULL; /* The guard is not hidden. */
    bool is_done = remove_sites(preloads_mpi) && (!guard || setenv("LD_PRELOAD", guard, 1) == 0) &&
                   remove_built_folders("LD_LIBRARY_PATH") &&
                   remove_built_folders("DYLD_LIBRARY_PATH");
    free(guard);
    for (size_t i = 0; is_done && i < sizeof settings / sizeof *settings; i++)
        is_done = setenv(settings[i][0], settings[i][1], 1) == 0;
    for (size_t i = 0; is_done && i < sizeof places / sizeof *places; i++) {
        char *path;
        if (asprintf(&path, "%s%s", folder, places[i][1]) < 0)
            return false;
        is_done = setenv(places[i][0], path, 1) == 0;
        free(path);
    }
    return is_done;
}

char *own_mpi_leave(char *pair)
{
    if (!getenv(FOLDER_VARIABLE))
        return pair;
    if (begins_with(pair, HIDDEN))
        return pair + strlen(HIDDEN);
    return begins_with_any(pair, hidden) || begins_with(pair, FOLDER_VARIABLE "=") ? NULL : pair;
}
