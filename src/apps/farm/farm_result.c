/* farm_result.c - writes a farm's final files from its journal: results.tsv, result.h5,
 * summary.json, and the joined outputs. results.tsv has the columns of a GNU parallel joblog. */
#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "apps/farm/commands/commands.h"
#include "apps/farm/farm.h"
#include "apps/farm/farm_result.h"
#include "apps/farm/journal/journal.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"

enum { COPY_BYTES = 1 << 20, ROWS_AT_ONCE = 1024 };

/* Polls the library now and then, or this worker would be killed as hung. */
static void give_time(const struct farm_table *table, uint32_t row)
{
    if (table->ow && row % ROWS_AT_ONCE == 0)
        onward_poll(table->ow);
}

/* A subtask's row shows its first final record, or else its newest attempt. */
static void take(void *context, const struct journal_record *record)
{
    struct farm_table *table = context;
    if (record->kind == JOURNAL_HOST)
        journal_hosts_add(&table->hosts, record->host, record->name);
    if (record->kind < JOURNAL_DONE)
        return;
    struct farm_columns *columns = &table->columns;
    uint32_t row = record->subtask;
    if (columns->state[row] != 0)
        return;
    columns->attempts[row] += record->kind != JOURNAL_POISON;
    if (record->kind == JOURNAL_LOST) {
        columns->host[row] = (int32_t)record->host;
        return;
    }
    columns->state[row] = record->kind == JOURNAL_DONE     ? FARM_DONE
                          : record->kind == JOURNAL_FAILED ? FARM_FAILED
                          : record->kind == JOURNAL_POISON ? FARM_SET_ASIDE
                                                           : 0;
    table->counts[columns->state[row]] += columns->state[row] != 0;
    if (record->kind == JOURNAL_POISON) {
        columns->exit_status[row] = -1;
        columns->signal[row] = 9;
        return;
    }
    columns->host[row] = (int32_t)record->host;
    columns->start_s[row] = (double)record->start_us / 1e6;
    columns->run_s[row] = (double)record->run_us / 1e6;
    columns->out_bytes[row] = (int64_t)record->out_bytes;
    columns->err_bytes[row] = (int64_t)record->err_bytes;
    columns->exit_status[row] = record->timed_out ? -1 : record->exit_status;
    columns->signal[row] = record->signal;
}

static void clear(struct farm_table *table)
{
    struct farm_columns *columns = &table->columns;
    free(columns->start_s);
    free(columns->run_s);
    free(columns->out_bytes);
    free(columns->err_bytes);
    free(columns->host);
    free(columns->exit_status);
    free(columns->signal);
    free(columns->attempts);
    free(columns->state);
    journal_hosts_clear(&table->hosts);
    commands_close(table->commands);
}

static bool make_columns(struct farm_table *table)
{
    size_t rows = table->rows;
    struct farm_columns *columns = &table->columns;
    columns->start_s = calloc(rows, sizeof *columns->start_s);
    columns->run_s = calloc(rows, sizeof *columns->run_s);
    columns->out_bytes = calloc(rows, sizeof *columns->out_bytes);
    columns->err_bytes = calloc(rows, sizeof *columns->err_bytes);
    columns->host = calloc(rows, sizeof *columns->host);
    columns->exit_status = calloc(rows, sizeof *columns->exit_status);
    columns->signal = calloc(rows, sizeof *columns->signal);
    columns->attempts = calloc(rows, sizeof *columns->attempts);
    columns->state = calloc(rows, sizeof *columns->state);
    return columns->start_s && columns->run_s && columns->out_bytes && columns->err_bytes &&
           columns->host && columns->exit_status && columns->signal && columns->attempts &&
           columns->state;
}

static int read_table(const char *run, struct farm_table *table, struct error *error)
{
    char path[4096];
    int code = commands_open(run, "commands", true, &table->commands, error);
    if (code != ONWARD_OK)
        return code;
    table->rows = commands_count(table->commands);
    if (!make_columns(table))
        return error_set(error, ONWARD_ERR_MEMORY, "no memory for the results of %u subtasks",
                         table->rows);
    code = file_join(path, sizeof path, run, "journal", error);
    return code == ONWARD_OK ? journal_read(path, table->rows, take, table, NULL, error) : code;
}

static int put_rows(struct farm_table *table, FILE *file, struct error *error)
{
    const struct farm_columns *columns = &table->columns;
    char *text = malloc(COMMANDS_MAX_BYTES + 1);
    int code = text ? ONWARD_OK : error_set(error, ONWARD_ERR_MEMORY, "results: out of memory");
    journal_put_title(file);
    for (uint32_t row = 0; row < table->rows && code == ONWARD_OK; row++) {
        give_time(table, row);
        code = commands_text(table->commands, row, text, error);
        if (code != ONWARD_OK)
            break;
        journal_put_row(file,
                        &(struct journal_row){
                            .number = row + 1,
                            .host = journal_hosts_name(&table->hosts, (uint32_t)columns->host[row]),
                            .start_s = columns->start_s[row],
                            .run_s = columns->run_s[row],
                            .out_bytes = (uint64_t)columns->out_bytes[row],
                            .exit_status = columns->exit_status[row],
                            .signal = columns->signal[row],
                            .command = text},
                        JOURNAL_TABLE);
    }
    free(text);
    return code;
}

static int write_tsv(struct farm_table *table, const char *run, struct error *error)
{
    char path[4096];
    struct file_stream stream;
    int code = file_join(path, sizeof path, run, "results.tsv", error);
    if (code == ONWARD_OK)
        code = file_stream_open(&stream, path, error);
    if (code != ONWARD_OK)
        return code;
    return file_stream_finish(put_rows(table, stream.file, error), &stream, error);
}

static int write_summary(const struct farm_table *table, const char *run, struct error *error)
{
    json_t *summary = json_pack("{s:I, s:I, s:I, s:I}", "subtasks", (json_int_t)table->rows, "done",
                                (json_int_t)table->counts[FARM_DONE], "failed",
                                (json_int_t)table->counts[FARM_FAILED], "set_aside",
                                (json_int_t)table->counts[FARM_SET_ASIDE]);
    return run_file_save(run, "summary.json", summary, error);
}

static int append(const struct farm_table *table, const char *piece, struct file_stream *to,
                  struct error *error)
{
    int code = ONWARD_OK;
    FILE *from = fopen(piece, "re");
    if (!from) /* the output may have been lost with its host */
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s", piece);
    for (uint64_t missing = 0; code == ONWARD_OK && missing == 0; give_time(table, 0)) {
        missing = COPY_BYTES;
        code = commands_copy(from, &missing, to->file, to->path, error);
    }
    fclose(from);
    return code;
}

static int join_pieces(const struct farm_table *table, const char *run, const char *kind,
                       const char *path, struct error *error)
{
    const int64_t *sizes =
        strcmp(kind, "out") == 0 ? table->columns.out_bytes : table->columns.err_bytes;
    struct file_stream stream;
    int code = file_stream_open(&stream, path, error);
    if (code != ONWARD_OK)
        return code;
    for (uint32_t row = 0; row < table->rows && code == ONWARD_OK; row++) {
        char piece[4200];
        give_time(table, row);
        if (sizes[row] == 0)
            continue;
        commands_output_path(run, row + 1, kind, piece, sizeof piece);
        code = append(table, piece, &stream, error);
    }
    return file_stream_finish(code, &stream, error);
}

static void remove_pieces(const struct farm_table *table, const char *run, const char *kind)
{
    for (uint32_t row = 0; row < table->rows; row++) {
        char piece[4200];
        commands_output_path(run, row + 1, kind, piece, sizeof piece);
        if (table->columns.out_bytes[row] || table->columns.err_bytes[row])
            unlink(piece);
    }
}

/* Joins the subtasks' outputs into one file. The pieces are removed only after that file is in
 * place. */
static int join_output(const struct farm_table *table, const char *run, const char *kind,
                       const char *name, struct error *error)
{
    char path[4096];
    int code = file_join(path, sizeof path, run, name, error);
    if (code == ONWARD_OK && access(path, F_OK) != 0)
        code = join_pieces(table, run, kind, path, error);
    if (code == ONWARD_OK)
        remove_pieces(table, run, kind);
    return code;
}

int farm_write_results(struct onward *ow, const char *run, const char *task,
                       const struct farm_settings *settings, struct error *error)
{
    struct farm_table table = {.ow = ow};
    int code = read_table(run, &table, error);
    if (code == ONWARD_OK)
        code = write_tsv(&table, run, error);
    if (code == ONWARD_OK)
        code = farm_write_h5(&table, run, task, error);
    if (code == ONWARD_OK && settings->keep_order)
        code = join_output(&table, run, "out", "stdout", error);
    if (code == ONWARD_OK && settings->keep_order)
        code = join_output(&table, run, "err", "stderr", error);
    if (code == ONWARD_OK)
        code = write_summary(&table, run, error);
    clear(&table);
    return code;
}
