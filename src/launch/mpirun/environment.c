/* environment.c - see environment.h. */
#include "launch/mpirun/environment.h"

#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "host/keeper/channel.h"

static const char *const of_one_login[] = {"HOST=",
                                           "HOSTNAME=",
                                           "HOME=",
                                           "USER=",
                                           "LOGNAME=",
                                           "SHELL=",
                                           "SHLVL=",
                                           "PWD=",
                                           "OLDPWD=",
                                           "_=",
                                           "MAIL=",
                                           "SSH_",
                                           "DISPLAY=",
                                           "WAYLAND_",
                                           "XAUTHORITY=",
                                           "XDG_SESSION_",
                                           "XDG_RUNTIME_DIR=",
                                           "DBUS_",
                                           "KRB5CCNAME=",
                                           "GPG_",
                                           "TMUX",
                                           "STY=",
                                           "TMPDIR=",
                                           "TMP=",
                                           "TEMP=",
                                           "BASH_ENV=",
                                           "ENV=",
                                           NULL};

static const char *const of_devices[] = {"GPU_DEVICE_ORDINAL=",
                                         "ZE_AFFINITY_MASK=",
                                         "CUDA_MPS_",
                                         "HWLOC_",
                                         "OFFLOAD_DEVICES=",
                                         "NCPUS=",
                                         NULL};

/* A batch system sets its own on each host, and mpirun passes on those of MPI and of onward. */
static const char *const of_launchers[] = {"SLURM", "PBS_",  "LSB_",  "LSF_",    "PMI_",
                                           "PMIX_", "PRTE_", "OMPI_", "ONWARD_", NULL};

bool environment_is_shared(const char *pair)
{
    static const char *const endings[] = {"_VISIBLE_DEVICES=", "_OF_ONWARD=", NULL};
    const char *equals = strchr(pair, '=');
    /* A daemon reads some of these before those on its command line. */
    if (begins_with(pair, "PMIX_MCA_"))
        return true;
    for (const char *const *ending = endings; equals && *ending; ending++)
        if (memmem(pair, (size_t)(equals + 1 - pair), *ending, strlen(*ending)))
            return false;
    return equals && equals > pair && !begins_with_any(pair, of_one_login) &&
           !begins_with_any(pair, of_devices) && !begins_with_any(pair, of_launchers);
}

json_t *environment_list(void)
{
    json_t *list = json_array();
    for (char **each = environ; list && *each; each++) {
        if (!environment_is_shared(*each) ||
            json_array_append_new(list, channel_encode(*each, strlen(*each))) == 0)
            continue;
        json_decref(list);
        list = NULL;
    }
    return list;
}
