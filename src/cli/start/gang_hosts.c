/* gang_hosts.c - see gang_hosts.h. */
#include "cli/start/gang_hosts.h"

#include <string.h>

#include "launch/hosts/hosts.h"

int gang_hosts_fit(struct task_record *record, char **text, struct error *error)
{
    struct hosts hosts = {.list = NULL};
    uint32_t count = 1;
    *text = NULL;
    if (strcmp(record->program, "gang") != 0 || !task_record_option(record, "--by-node"))
        return ONWARD_OK;
    if (*record->hosts) {
        int code = hosts_parse_list(record->hosts, "hosts", &hosts, error);
        if (code != ONWARD_OK)
            return code;
        for (uint32_t i = 0; i < hosts.count; i++)
            hosts.list[i].slots = 1;
        count = hosts.count;
        *text = hosts_text(&hosts);
        hosts_clear(&hosts);
        if (!*text)
            return error_set(error, ONWARD_ERR_MEMORY, "hosts: out of memory");
        record->hosts = *text;
    }
    if (count < record->min_workers)
        return error_set(error, ONWARD_ERR_INPUT, "--nnodes: %u host%s: expected at least %u",
                         count, count == 1 ? "" : "s", record->min_workers);
    record->workers = record->workers < count ? record->workers : count;
    return ONWARD_OK;
}
