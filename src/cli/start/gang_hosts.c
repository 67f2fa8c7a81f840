/* gang_hosts.c - see gang_hosts.h. */
#include "cli/start/gang_hosts.h"

#include <stdlib.h>
#include <string.h>

#include "launch/hosts/hosts.h"

/* A gang has one worker for each host, and a script one for each rank. */
static uint32_t count_per_host(const struct task_record *record)
{
    const char *ranks = task_record_option(record, "--nproc-per-worker");
    return ranks && task_kind_of(record)->saves_ranks ? (uint32_t)strtoul(ranks, NULL, 10) : 1;
}

int gang_hosts_fit(struct task_record *record, char **text, struct error *error)
{
    struct hosts hosts = {.list = NULL};
    uint32_t count = 1;
    *text = NULL;
    if (!task_kind_of(record)->has_ranks || !task_record_option(record, "--by-node"))
        return ONWARD_OK;
    uint32_t per_host = count_per_host(record);
    if (*record->hosts) {
        int code = hosts_parse_list(record->hosts, "hosts", &hosts, error);
        if (code != ONWARD_OK)
            return code;
        for (uint32_t i = 0; i < hosts.count; i++)
            hosts.list[i].slots = per_host;
        count = hosts.count;
        *text = hosts_text(&hosts);
        hosts_clear(&hosts);
        if (!*text)
            return error_set(error, ONWARD_ERR_MEMORY, "hosts: out of memory");
        record->hosts = *text;
    }
    uint32_t least = (record->min_workers + per_host - 1) / per_host;
    if (count < least)
        return error_set(error, ONWARD_ERR_INPUT, "--nnodes: %u host%s: expected at least %u",
                         count, count == 1 ? "" : "s", least);
    if (task_kind_of(record)->saves_ranks) { /* A spare host needs no member until it is used. */
        count = count >= least + record->spares ? count - record->spares : least;
        record->workers = record->workers ? record->workers : count * per_host;
        record->spares = 0;
    }
    record->workers = record->workers < count * per_host ? record->workers : count * per_host;
    return ONWARD_OK;
}
