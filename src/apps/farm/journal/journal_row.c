/* journal_row.c - rows of results; see journal_row.h. */
#include "apps/farm/journal/journal_row.h"

#include <stdlib.h>
#include <string.h>

#include "base/cell.h"

enum { MAX_HOSTS = 65536, KILLED = 9 };

void journal_hosts_add(struct journal_hosts *hosts, uint32_t number, const char *name)
{
    if (number >= MAX_HOSTS)
        return;
    if (number >= hosts->count) {
        void *list = realloc(hosts->list, (number + 1) * sizeof *hosts->list);
        if (!list)
            return;
        hosts->list = list;
        memset(hosts->list[hosts->count], 0, (number + 1 - hosts->count) * sizeof *hosts->list);
        hosts->count = number + 1;
    }
    snprintf(hosts->list[number], JOURNAL_HOST_BYTES, "%.*s", JOURNAL_HOST_BYTES - 1, name);
}

const char *journal_hosts_name(const struct journal_hosts *hosts, uint32_t number)
{
    return number < hosts->count ? hosts->list[number] : "";
}

uint32_t journal_hosts_find(const struct journal_hosts *hosts, const char *name)
{
    for (uint32_t i = 0; i < hosts->count; i++)
        if (strncmp(hosts->list[i], name, JOURNAL_HOST_BYTES - 1) == 0)
            return i;
    return UINT32_MAX;
}

void journal_hosts_clear(struct journal_hosts *hosts)
{
    free(hosts->list);
    *hosts = (struct journal_hosts){NULL, 0};
}

struct journal_row journal_row_of(const struct journal_record *record,
                                  const struct journal_hosts *hosts, const char *command)
{
    struct journal_row row = {.number = record->subtask + 1,
                              .host = "",
                              .exit_status = -1,
                              .signal = KILLED,
                              .command = command};
    if (record->kind == JOURNAL_POISON) /* a command that was set aside has no known outcome */
        return row;
    row.host = journal_hosts_name(hosts, record->host);
    row.start_s = (double)record->start_us / 1e6;
    row.run_s = (double)record->run_us / 1e6;
    row.out_bytes = record->out_bytes;
    row.exit_status = record->timed_out ? -1 : record->exit_status;
    row.signal = record->signal;
    return row;
}

/* A blank in front means nothing to the shell that repeats the command. With it, the command is
 * neither a formula nor the start of a quoted cell. */
static void put_lines(FILE *file, const char *text)
{
    if (cell_is_formula(text) || *text == '"')
        putc(' ', file);
    for (; *text; text++)
        putc(*text == '\n' ? '\0' : *text, file);
}

void journal_put_title(FILE *file)
{
    fputs("Seq\tHost\tStarttime\tJobRuntime\tSend\tReceive\tExitval\tSignal\tCommand\n", file);
}

/* GNU parallel refuses a row without a host. */
void journal_put_row(FILE *file, const struct journal_row *row, enum journal_style style)
{
    fprintf(file, "%u\t%s\t%.3f\t%10.3f\t0\t%llu\t%d\t%d\t", row->number,
            *row->host ? row->host : "-", row->start_s, row->run_s,
            (unsigned long long)row->out_bytes, row->exit_status, row->signal);
    if (style == JOURNAL_TABLE)
        cell_write(file, '\t', cell_is_formula(row->command) ? "'" : "", row->command);
    else
        put_lines(file, row->command);
    putc('\n', file);
}
