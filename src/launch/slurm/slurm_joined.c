/* slurm_joined.c - see slurm_joined.h. */
#include "launch/slurm/slurm_joined.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char variable[] = "ONWARD_JOINED";

uint32_t slurm_count_gpus(void)
{
    const char *count = getenv("SLURM_GPUS_ON_NODE");
    return count ? (uint32_t)strtoul(count, NULL, 10) : 0;
}

/* One HOST=JOB[:GPUS] of the text. */
struct entry {
    const char *host, *job;
    size_t size, host_size, job_size;
};

/* Reads the next valid entry, and advances *text past it. Returns false at the end. */
static bool take_entry(const char **text, struct entry *entry)
{
    while (*text && **text) {
        size_t size = strcspn(*text, ",");
        const char *equals = memchr(*text, '=', size);
        entry->host = *text;
        *text += size + ((*text)[size] ? 1 : 0);
        if (!equals)
            continue;
        entry->host_size = (size_t)(equals - entry->host);
        entry->job = equals + 1;
        entry->job_size = strcspn(entry->job, ":,");
        entry->size = size;
        return true;
    }
    return false;
}

static bool is_text(const char *found, size_t size, const char *text)
{
    return strlen(text) == size && !memcmp(found, text, size);
}

/* Adds `hosts` to the job's entries in the variable. NULL removes all its entries. */
static int rewrite(const struct hosts *hosts, const char *job, uint32_t gpus, struct error *error)
{
    char *text = NULL;
    size_t size;
    struct entry entry;
    const char *before = getenv(variable);
    FILE *stream = open_memstream(&text, &size);
    const char *comma = "";
    while (stream && take_entry(&before, &entry)) {
        if (!hosts && is_text(entry.job, entry.job_size, job))
            continue;
        fprintf(stream, "%s%.*s", comma, (int)entry.size, entry.host);
        comma = ",";
    }
    for (uint32_t i = 0; stream && hosts && i < hosts->count; i++) {
        fprintf(stream, "%s%s=%s", comma, hosts->list[i].name, job);
        if (gpus > 0)
            fprintf(stream, ":%u", gpus);
        comma = ",";
    }
    bool written = stream && fclose(stream) == 0 &&
                   (*text ? setenv(variable, text, 1) : unsetenv(variable)) == 0;
    free(text);
    return written ? ONWARD_OK : error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", variable);
}

int slurm_joined_add(const struct hosts *hosts, const char *job, uint32_t gpus, struct error *error)
{
    return rewrite(hosts, job, gpus, error);
}

int slurm_joined_drop(const char *job, struct error *error)
{
    return rewrite(NULL, job, 0, error);
}

bool slurm_joined_find(const char *host, char job[SLURM_JOINED_JOB_BYTES], uint32_t *gpus)
{
    struct entry entry;
    const char *text = getenv(variable);
    while (take_entry(&text, &entry)) {
        if (!is_text(entry.host, entry.host_size, host) || entry.job_size >= SLURM_JOINED_JOB_BYTES)
            continue;
        memcpy(job, entry.job, entry.job_size);
        job[entry.job_size] = '\0';
        const char *rest = entry.job + entry.job_size;
        *gpus = *rest == ':' ? (uint32_t)strtoul(rest + 1, NULL, 10) : 0;
        return true;
    }
    return false;
}

char *slurm_joined_names(void)
{
    char *names = NULL;
    size_t size;
    struct entry entry;
    const char *text = getenv(variable);
    FILE *stream = open_memstream(&names, &size);
    while (stream && take_entry(&text, &entry))
        fprintf(stream, ",%.*s", (int)entry.host_size, entry.host);
    if (stream && fclose(stream) == 0)
        return names;
    free(names);
    return NULL;
}
