/* slots.c - see slots.h. */
#include "launch/mpirun/slots.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "launch/mpirun/trial.h"

/* Clears `list`, and gives its text to the line. */
static int write_hosts(struct mpirun_line *line, struct hosts *list, char **hosts,
                       struct error *error)
{
    char *text = hosts_text(list);
    line->lacks_memory |= !text;
    *hosts = line_format(line, "%s", text ? text : "");
    free(text);
    hosts_clear(list);
    return line_check_memory(line, error);
}

static int add_named(struct hosts *all, const char *entry, struct error *error)
{
    struct hosts named = {.list = NULL};
    int code = hosts_parse_list(entry, "--host", &named, error);
    for (uint32_t i = 0; code == ONWARD_OK && i < named.count; i++) {
        uint32_t at = 0, slots = named.list[i].slots ? named.list[i].slots : 1;
        while (at < all->count && strcmp(all->list[at].name, named.list[i].name) != 0)
            at++;
        if (at == HOSTS_MAX || all->list[at].slots + slots > HOSTS_MAX_SLOTS) {
            code =
                error_set(error, ONWARD_ERR_INPUT, "--host: expected at most 4096 hosts and slots");
            break;
        }
        all->count += at == all->count;
        named.list[i].slots = all->list[at].slots + slots;
        all->list[at] = named.list[i];
    }
    hosts_clear(&named);
    return code;
}

int slots_of_named_hosts(struct mpirun_line *line, char **hosts, struct error *error)
{
    struct hosts all = {.list = calloc(HOSTS_MAX, sizeof *all.list)};
    int code = all.list ? ONWARD_OK : error_set(error, ONWARD_ERR_MEMORY, "--host: out of memory");
    for (uint32_t i = 0; code == ONWARD_OK && i < line->hosts.count; i++) {
        char *rest, *entry = strtok_r(line_format(line, "%s", line->hosts.at[i]), ",", &rest);
        code = add_named(&all, entry ? entry : "", error);
        while (code == ONWARD_OK && entry && (entry = strtok_r(NULL, ",", &rest)))
            code = add_named(&all, entry, error);
    }
    if (code == ONWARD_OK)
        return write_hosts(line, &all, hosts, error);
    hosts_clear(&all);
    return code;
}

/* Returns N of a placement such as --npernode N or ppr:N:node, or 0. */
static uint32_t given_per_host(const struct mpirun_line *line)
{
    const struct texts *list = &line->placement;
    for (uint32_t i = 0; i < list->count; i++) {
        const char *word = list->at[i], *ppr = strcasestr(word, "ppr:");
        char *end;
        if (!strcmp(word, "--pernode"))
            return 1;
        if (i > 0 && !strcmp(list->at[i - 1], "--npernode"))
            return (uint32_t)strtoul(word, NULL, 10);
        unsigned long count = strtoul(ppr ? ppr + 4 : word, &end, 10);
        if (!strncasecmp(end, ":node", 5))
            return (uint32_t)count;
    }
    return 0;
}

static bool has_value(const struct mpirun_line *line, const char *option, const char *beginning)
{
    for (uint32_t i = 1; i < line->placement.count; i++)
        if (!strcmp(line->placement.at[i - 1], option) &&
            !strncasecmp(line->placement.at[i], beginning, strlen(beginning)))
            return true;
    return false;
}

int slots_check(uint32_t slots, uint32_t ranks, struct error *error)
{
    return slots >= ranks ? ONWARD_OK
                          : error_set(error, ONWARD_ERR_INPUT,
                                      "the hosts have %u slot%s for %u ranks: expected NAME:SLOTS, "
                                      "or --oversubscribe",
                                      slots, slots == 1 ? "" : "s", ranks);
}

void slots_add(struct hosts *list, uint32_t workers)
{
    for (uint32_t slots = hosts_slots(list), i = 0; slots < workers; slots++, i++)
        list->list[i % list->count].slots++;
}

/* `exact` and `most` are ranks a host, or 0. */
static int fit_list(struct mpirun_line *line, char **hosts, uint32_t exact, uint32_t most,
                    uint32_t workers, struct error *error)
{
    struct hosts list = {.list = NULL};
    bool all_have_slots = true;
    int code = hosts_parse_list(*hosts, "hosts", &list, error);
    if (code != ONWARD_OK)
        return code;
    for (struct host *host = list.list; host < list.list + list.count; host++) {
        if (exact || (most && (host->slots == 0 || host->slots > most)))
            host->slots = exact ? exact : most;
        all_have_slots &= host->slots > 0;
    }
    if (all_have_slots && !exact && line_places_by(line, "oversub") &&
        !line_places_by(line, "noover"))
        slots_add(&list, workers);
    return write_hosts(line, &list, hosts, error);
}

int slots_fit(struct mpirun_line *line, const struct command_settings *command, char **hosts,
              uint32_t *workers, struct error *error)
{
    static struct trial trial;
    bool is_pattern = line_places_by(line, "ppr") || line_places_by(line, "npersocket");
    bool is_wide = line_places_by(line, ":pe=") || line_places_by(line, "cpus-per-proc");
    uint32_t exact = given_per_host(line), most = 0, host_count = 1;
    if (line->placement.count == 0 || (!**hosts && *workers > 0))
        return ONWARD_OK;
    if (exact > HOSTS_MAX_SLOTS)
        return error_set(error, ONWARD_ERR_INPUT, "%u ranks a host: expected at most 4096", exact);
    if (!exact && !command->dialect->is_hydra && (is_pattern || is_wide || !**hosts)) {
        int code = trial_place(command, &line->placement, 0, &trial, error);
        if (code != ONWARD_OK)
            return code;
        *(is_pattern || !**hosts ? &exact : &most) = trial.rank_count;
    }
    if (!**hosts) {
        *workers = exact;
        return ONWARD_OK;
    }
    /* A program with libonward fills one host after the other, whatever the mapping. */
    for (const char *comma = *hosts; (comma = strchr(comma + 1, ','));)
        host_count++;
    uint32_t even = (*workers + host_count - 1) / host_count;
    if (!command->is_plain && even && (!most || even < most) &&
        (line_places_by(line, "bynode") || has_value(line, "--map-by", "node")))
        most = even;
    return fit_list(line, hosts, exact, most, *workers, error);
}
