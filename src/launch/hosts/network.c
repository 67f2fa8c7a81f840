/* network.c - see network.h. */
#include "launch/hosts/network.h"

#include <dirent.h>
#include <stdio.h>
#include <string.h>

#include "base/process/captured_command.h"
#include "store/io/file.h"

enum { MAX_DEVICES = 64, INFO_LIMIT_S = 10 };

static void add_devices(const char *root, const char *class, char *devices, size_t devices_bytes)
{
    char path[4096];
    snprintf(path, sizeof path, "%s/%s", root, class);
    DIR *list = opendir(path);
    const struct dirent *entry;
    size_t used = strlen(devices);
    for (int i = 0; list && i < MAX_DEVICES && (entry = file_next_entry(list)) != NULL; i++)
        if (entry->d_name[0] != '.' && used + strlen(entry->d_name) + 2 <= devices_bytes)
            used += (size_t)snprintf(devices + used, devices_bytes - used, "%s%s", used ? " " : "",
                                     entry->d_name);
    if (list)
        closedir(list);
}

void network_find(const char *root, char *devices, size_t devices_bytes)
{
    devices[0] = '\0';
    add_devices(root, "infiniband", devices, devices_bytes); /* This class includes Omni-Path. */
    add_devices(root, "cxi", devices, devices_bytes);        /* Slingshot */
}

static bool has_uct(const char *mpirun)
{
    static const char script[] = "info=${0%/*}/ompi_info; [ -x \"$info\" ] || info=ompi_info\n"
                                 "\"$info\" --parsable | grep -q '^mca:btl:uct:'";
    static struct captured_result result;
    char *const command[] = {(char *)"sh", (char *)"-c", (char *)script, (char *)mpirun, NULL};
    return captured_run(command, INFO_LIMIT_S, &result, NULL) == ONWARD_OK &&
           result.exit_status == 0;
}

/* Whether recovery in place uses one of these devices. The Open MPI of this mpirun needs the
 * component uct for that, which by default takes only the devices mlx4_0 and mlx5_0. */
static bool network_survives(const char *devices, const char *mpirun)
{
    return (strstr(devices, "mlx5_0") || strstr(devices, "mlx4_0")) && has_uct(mpirun);
}

const char *network_text(const char *devices, const struct command_settings *command, bool restarts)
{
    if (!*devices)
        return "TCP";
    if (command->dialect && command->dialect->is_of_wheel)
        return "TCP, because the wheel's Open MPI has no drivers for the fast network";
    if (restarts)
        return "the fast network that MPI chooses";
    return network_survives(devices, command->mpirun)
               ? "InfiniBand"
               : "TCP, not the fast network (see --recovery)";
}
