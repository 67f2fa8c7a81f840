/* journal_row.h - formats a command's outcome as a line of text, and keeps the names of hosts. */
#ifndef FARM_JOURNAL_ROW_H
#define FARM_JOURNAL_ROW_H

#include <stdint.h>
#include <stdio.h>

#include "apps/farm/journal/journal.h"

/* Maps the host numbers in journal records to names, as the JOURNAL_HOST records define them. */
struct journal_hosts {
    char (*list)[JOURNAL_HOST_BYTES]; /* NUL-terminated; "" for a number that has none */
    uint32_t count;
};
/* Remembers the name of a host number. If memory runs out, the host stays unnamed. */
void journal_hosts_add(struct journal_hosts *hosts, uint32_t number, const char *name);
const char *journal_hosts_name(const struct journal_hosts *hosts, uint32_t number);
/* Returns the number of the named host, or UINT32_MAX if it is unknown. */
uint32_t journal_hosts_find(const struct journal_hosts *hosts, const char *name);
void journal_hosts_clear(struct journal_hosts *hosts);

/* The columns of a GNU parallel joblog. */
struct journal_row {
    uint32_t number; /* the command's number, from 1 */
    const char *host;
    double start_s, run_s;
    uint64_t out_bytes;
    int exit_status; /* -1: timed out, or set aside */
    int signal;
    const char *command;
};
struct journal_row journal_row_of(const struct journal_record *record,
                                  const struct journal_hosts *hosts, const char *command);

/* Selects how a row encodes the bytes of a command that would end a column or a line. */
enum journal_style {
    JOURNAL_TABLE,   /* quoted as pandas and spreadsheets expect (base/cell.h) */
    JOURNAL_PARALLEL /* a newline as NUL, as GNU parallel writes and reads it */
};
void journal_put_title(FILE *file);
void journal_put_row(FILE *file, const struct journal_row *row, enum journal_style style);

#endif
