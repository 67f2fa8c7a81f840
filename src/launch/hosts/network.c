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

/* The components of Open MPI's framework btl that are installed, and that its settings allow. */
struct transports {
    bool has_self, has_tcp, has_uct;
};

/* `selection` names either the allowed components, or after ^ the excluded ones. */
static bool is_selected(const char *selection, const char *name)
{
    char list[256], word[16];
    bool excludes = *selection == '^';
    snprintf(list, sizeof list, ",%.*s,", (int)strcspn(selection + excludes, "\n"),
             selection + excludes);
    snprintf(word, sizeof word, ",%s,", name);
    return !strcmp(list, ",,") || (strstr(list, word) != NULL) != excludes;
}

/* ompi_info also lists the components that a site's parameter file excludes. */
static struct transports ask_transports(const char *mpirun)
{
    static const char script[] = "info=${0%/*}/ompi_info; [ -x \"$info\" ] || info=ompi_info\n"
                                 "\"$info\" --parsable --param btl all --level 2 |\n"
                                 "grep -e :param:btl:value: -e ^mca:btl:uct:version:";
    static const char value[] = ":param:btl:value:";
    static struct captured_result result;
    char *const command[] = {(char *)"sh", (char *)"-c", (char *)script, (char *)mpirun, NULL};
    if (captured_run(command, INFO_LIMIT_S, &result, NULL) != ONWARD_OK)
        result.output[0] = '\0';
    const char *line = strstr(result.output, value), *selection = line ? line + strlen(value) : "";
    return (struct transports){is_selected(selection, "self"), is_selected(selection, "tcp"),
                               is_selected(selection, "uct") && strstr(result.output, ":uct:")};
}

const char *network_choose_transports(const char *mpirun)
{
    struct transports allowed = ask_transports(mpirun);
    return allowed.has_self && allowed.has_tcp && !allowed.has_uct ? NULL : "self,sm,tcp";
}

const char *network_text(const char *devices, const struct command_settings *command, bool restarts)
{
    if (!*devices)
        return "TCP";
    if (command->dialect && command->dialect->is_of_wheel)
        return "TCP, because the wheel's Open MPI has no drivers for the fast network";
    return restarts ? "the fast network that MPI chooses"
                    : "TCP, not the fast network (see --recovery)";
}
