/* farm_log.c - see farm_log.h. Both files are written anew by each start, from the journal. */
#include "apps/farm/journal/farm_log.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "apps/farm/commands/commands.h"
#include "apps/farm/journal/journal_row.h"
#include "store/io/file.h"

struct farm_log {
    FILE *results, *joblog;
    struct journal_hosts hosts;
    struct commands *commands;
    char text[COMMANDS_MAX_BYTES + 1];
};

/* Replaces results.tsv by a rename, so that a reader never finds the file missing. */
static FILE *open_results(const char *run)
{
    char path[PATH_MAX], temporary[PATH_MAX + 64];
    int fd;
    if (file_join(path, sizeof path, run, "results.tsv", NULL) != ONWARD_OK ||
        file_temporary(path, temporary, sizeof temporary, &fd, NULL) != ONWARD_OK)
        return NULL;
    FILE *file = fdopen(fd, "w");
    if (file && rename(temporary, path) == 0)
        return file;
    unlink(temporary);
    if (file)
        fclose(file);
    else
        close(fd);
    return NULL;
}

struct farm_log *farm_log_create(const char *run, const char *joblog)
{
    struct farm_log *log = calloc(1, sizeof *log);
    if (!log)
        return NULL;
    if (commands_open(run, "commands", true, &log->commands, NULL) == ONWARD_OK) {
        log->results = open_results(run);
        log->joblog = joblog ? fopen(joblog, "we") : NULL;
    }
    if (log->results)
        journal_put_title(log->results);
    if (log->joblog)
        journal_put_title(log->joblog);
    if (log->results || log->joblog)
        return log;
    farm_log_destroy(log);
    return NULL;
}

void farm_log_destroy(struct farm_log *log)
{
    if (!log)
        return;
    if (log->results)
        fclose(log->results);
    if (log->joblog)
        fclose(log->joblog);
    journal_hosts_clear(&log->hosts);
    commands_close(log->commands);
    free(log);
}

void farm_log_take(struct farm_log *log, const struct journal_record *record)
{
    if (record->kind == JOURNAL_HOST)
        journal_hosts_add(&log->hosts, record->host, record->name);
    if (!journal_is_final(record))
        return;
    commands_text(log->commands, record->subtask, log->text, NULL);
    struct journal_row row = journal_row_of(record, &log->hosts, log->text);
    if (log->results)
        journal_put_row(log->results, &row, JOURNAL_TABLE);
    if (log->joblog)
        journal_put_row(log->joblog, &row, JOURNAL_PARALLEL);
}

/* A full disk costs rows here and nothing else: results.tsv is written again at the end. */
void farm_log_flush(struct farm_log *log)
{
    if (log->results)
        fflush(log->results);
    if (log->joblog)
        fflush(log->joblog);
}

bool farm_log_may_replace(const char *joblog)
{
    static const char title[] = "Seq\tHost\t";
    char begin[sizeof title] = "";
    FILE *file = fopen(joblog, "re");
    if (!file)
        return true;
    size_t got = fread(begin, 1, sizeof title - 1, file);
    bool is_empty = got == 0 && feof(file);
    fclose(file);
    return is_empty || !strcmp(begin, title);
}
