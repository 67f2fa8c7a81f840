/* farm_conclude.c - starts a farm, prints what is left of its outputs when it has ended, and says
 * what failed. */
#include "apps/farm/verbs/farm_conclude.h"

#include <errno.h>
#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "apps/farm/commands/commands.h"
#include "apps/farm/farm.h"
#include "apps/farm/journal/farm_log.h"
#include "apps/farm/journal/farm_print.h"
#include "apps/farm/journal/journal_again.h"
#include "apps/farm/journal/journal_tally.h"
#include "apps/farm/schedule/halt.h"
#include "base/clock.h"
#include "base/error.h"
#include "base/say.h"
#include "cli/options/launch_options.h"
#include "cli/start/start.h"
#include "cli/view/display.h"
#include "launch/follow/event.h"
#include "launch/programs/find.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"
#include "store/rundir/rundir.h"
#include "store/rundir/rundir_request.h"

/* ---- the stream of outputs ----
 * Follows the journal of a running farm, to show outputs and write result rows. */

struct farm_stream {
    const struct launch_options *options;
    const struct task_record *record;
    char base[PATH_MAX], run[PATH_MAX];
    bool in_order;
    bool has_looked; /* the stream saw the task running */
    bool reader_gone;
    uint64_t offset; /* the read position in the journal */
    int64_t start;   /* identifies this start of the launcher in the journal */
    /* The records being read belong to this start. `done` and `failed` count only such records. */
    bool is_own;
    uint32_t done, failed;
    uint32_t not_found; /* commands that exited with 127 */
    struct farm_print *print;
    struct farm_log *log;
    double look_s; /* the time of the next look at the journal */
};

enum { MOST_BYTES = 1 << 24, NOT_FOUND = 127 /* a shell's exit status for an unknown command */ };

static const double look_every_s = 0.1, reader_pause_s = 0.01;

static void farm_stream_open(struct farm_stream *stream, const struct launch_options *options,
                             const struct task_record *record)
{
    *stream = (struct farm_stream){.options = options, .record = record};
    if (rundir_base(options->directory, stream->base, sizeof stream->base, NULL) != ONWARD_OK ||
        file_join(stream->run, sizeof stream->run, stream->base, record->task, NULL) != ONWARD_OK)
        return;
    stream->in_order = task_record_option(record, "--keep-order") != NULL;
}

static void farm_stream_close(struct farm_stream *stream)
{
    farm_print_destroy(stream->print);
    farm_log_destroy(stream->log);
    stream->print = NULL;
    stream->log = NULL;
}

/* The printer is created late, because it needs the run directory with the commands. */
static void begin(struct farm_stream *stream)
{
    const struct farm_print_settings settings = {
        .run = stream->run,
        .count = stream->record->subtask_count,
        .in_order = stream->in_order,
        .has_tags = task_record_option(stream->record, "--tag") != NULL};
    if (!stream->print && !stream->options->json)
        stream->print = farm_print_create(&settings);
}

static void take(void *context, const struct journal_record *record)
{
    struct farm_stream *stream = context;
    if (record->kind == JOURNAL_INCARNATION)
        stream->is_own = record->run_us == stream->start;
    stream->done += stream->is_own && record->kind == JOURNAL_DONE;
    stream->failed +=
        stream->is_own && (record->kind == JOURNAL_FAILED || record->kind == JOURNAL_POISON);
    stream->not_found += record->kind == JOURNAL_FAILED && record->exit_status == NOT_FOUND;
    if (stream->print)
        farm_print_take(stream->print, record);
    if (stream->log)
        farm_log_take(stream->log, record);
}

/* Returns whether the --halt condition ended the task, and if so sets *exit_code. */
static bool farm_stream_has_halted(const struct farm_stream *stream, int *exit_code)
{
    const char *text = task_record_option(stream->record, "--halt");
    struct halt halt;
    if (!text || !halt_read(text, &halt) || halt.cause == HALT_FAIL ||
        !halt_is_due(&halt, stream->done, stream->failed, stream->record->subtask_count))
        return false;
    *exit_code = halt.cause == HALT_DONE && stream->failed > 0;
    return true;
}

static bool follow(struct farm_stream *stream)
{
    char path[PATH_MAX];
    int code = file_join(path, sizeof path, stream->run, "journal", NULL);
    if (code == ONWARD_OK)
        code = journal_follow(path, stream->record->subtask_count, &stream->offset, take, stream,
                              NULL);
    if (stream->log)
        farm_log_flush(stream->log);
    return code == ONWARD_OK;
}

static void stop_for_reader(struct farm_stream *stream, struct display *display)
{
    struct run_request request = {.request = "stop"};
    struct rundir *rundir = NULL;
    struct error error;
    stream->reader_gone = true;
    int code = rundir_open(stream->base, stream->record->task, NULL, &rundir, &error);
    if (code == ONWARD_OK)
        code = rundir_put_request(rundir, &request, &error);
    display_clear(display);
    if (code == ONWARD_OK)
        say("the reader of the outputs has gone: asked the task to stop");
    else
        say("the reader of the outputs has gone, and the task cannot be asked to stop: %s",
            error.text);
    rundir_close(rundir);
}

/* Prints a bounded amount of new output; the next call prints more. Asks the task to stop if the
 * reader of the output has gone. */
static void farm_stream_look(void *farm_stream, struct display *display)
{
    struct farm_stream *stream = farm_stream;
    if (clock_now_s() < stream->look_s)
        return;
    begin(stream);
    if (!stream->has_looked)
        stream->log = farm_log_create(stream->run, task_record_option(stream->record, "--joblog"));
    stream->has_looked = true;
    stream->look_s = clock_now_s() + look_every_s;
    if (!follow(stream) || !stream->print || stream->reader_gone ||
        !farm_print_has_next(stream->print))
        return;
    display_clear(display);
    enum farm_print_verdict verdict = farm_print_some(stream->print, MOST_BYTES);
    if (verdict == PRINT_GONE)
        stop_for_reader(stream, display);
    else if (verdict == PRINT_DONE && farm_print_has_next(stream->print))
        stream->look_s = 0;
}

/* Prints the remaining output after the task has ended. Returns false if some was not printed. */
static bool farm_stream_finish(struct farm_stream *stream, bool is_complete)
{
    enum farm_print_verdict verdict = PRINT_DONE;
    begin(stream);
    /* A task that was already complete prints its output again if --keep-order joined it. */
    bool prints = stream->print && !stream->reader_gone &&
                  (stream->has_looked || stream->in_order || farm_print_was_cut(stream->print));
    if (!follow(stream))
        return false;
    while (prints && (verdict == PRINT_DONE || verdict == PRINT_WAITS) &&
           farm_print_has_next(stream->print)) {
        if (verdict == PRINT_WAITS)
            sleep_s(reader_pause_s);
        verdict = farm_print_some(stream->print, MOST_BYTES);
    }
    if (prints && verdict == PRINT_DONE && is_complete)
        farm_print_end(stream->print);
    return verdict == PRINT_DONE;
}

enum { EXIT_FAILED = 1 };

/* ---- failed commands ----
 * Makes the failed commands of a farm run again, for `onward resume --failed'. Outputs that were
 * joined in order are first split into one file per command, because the task joins them again at
 * its end. */

static int copy_piece(FILE *from, uint64_t size, const char *path, struct error *error)
{
    struct file_stream stream;
    int code = file_stream_open(&stream, path, error);
    if (code != ONWARD_OK)
        return code;
    code = commands_copy(from, &size, stream.file, path, error);
    if (code == ONWARD_OK && size > 0)
        code = error_set(error, ONWARD_ERR_CORRUPT, "%s: the joined outputs end too early", path);
    return file_stream_finish(code, &stream, error);
}

/* Splits a joined output into one file per command. If the file is missing, there is nothing to
 * split. */
static int take_apart(const char *run, const char *name, const char *ending, const uint64_t *bytes,
                      uint32_t count, struct error *error)
{
    char path[PATH_MAX];
    int code = file_join(path, sizeof path, run, name, error);
    FILE *joined = code == ONWARD_OK ? fopen(path, "re") : NULL;
    if (!joined)
        return code != ONWARD_OK || errno == ENOENT
                   ? code
                   : error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    for (uint32_t i = 0; i < count && code == ONWARD_OK; i++) {
        commands_output_path(run, i + 1, ending, path, sizeof path);
        if (bytes[i] > 0)
            code = copy_piece(joined, bytes[i], path, error);
    }
    fclose(joined);
    return code;
}

static int remove_named(const char *run, const char *name, struct error *error)
{
    char path[PATH_MAX];
    int code = file_join(path, sizeof path, run, name, error);
    if (code != ONWARD_OK || unlink(path) == 0 || errno == ENOENT)
        return code;
    return error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
}

static int reopen(const char *run, const char *journal, const struct journal_tally *tally,
                  uint32_t count, struct error *error)
{
    /* The completion record is removed first. Joined outputs are removed only after being split. */
    static const char *const ended[] = {"complete.json", "status.json", "summary.json", "stdout",
                                        "stderr"};
    uint32_t dropped, settled = 0;
    int code = take_apart(run, "stdout", "out", tally->sizes[0], count, error);
    if (code == ONWARD_OK)
        code = take_apart(run, "stderr", "err", tally->sizes[1], count, error);
    for (size_t i = 0; i < sizeof ended / sizeof *ended && code == ONWARD_OK; i++)
        code = remove_named(run, ended[i], error);
    if (code == ONWARD_OK)
        code = journal_reopen_failed(journal, count, &dropped, &settled, error);
    return code == ONWARD_OK ? farm_print_skip(run, settled, error) : code;
}

/* This `prepare` hook reopens the failed commands in the run directory. The task's owner calls it
 * before starting any member. Nothing changes if no command failed. After a kill at any instant,
 * the task can be resumed with or without --failed. */
static int farm_reopen_failed(void *task_record, const char *run, struct error *error)
{
    const struct task_record *record = task_record;
    uint32_t count = record->subtask_count;
    char path[PATH_MAX];
    struct journal_tally tally = {.kinds = NULL};
    int code = file_join(path, sizeof path, run, "journal", error);
    if (code == ONWARD_OK)
        code = journal_tally_read(&tally, path, count, error);
    if (code == ONWARD_OK && tally.failed == 0)
        say("no command of task %s has failed", record->task);
    else if (code == ONWARD_OK)
        code = reopen(run, path, &tally, count, error);
    journal_tally_clear(&tally);
    return code;
}

/* ---- the start and the end ---- */

/* Exit status 127 most often means that a command used `source' or a bash function. */
static void tell_not_found(const struct farm_stream *stream)
{
    if (stream->not_found > 0 && !task_record_option(stream->record, "--shell"))
        say("%u ended with 127: /bin/sh did not find a command; `--shell bash' knows those of bash",
            stream->not_found);
}

static int conclude(void *context, int exit_code)
{
    struct farm_stream *stream = context;
    const char *run = stream->run;
    bool printed = farm_stream_finish(stream, exit_code == 0);
    if (exit_code == EXIT_RESUMABLE && farm_stream_has_halted(stream, &exit_code))
        return exit_code;
    if (exit_code == EXIT_FAILED)
        say("%s/results.tsv says how each command ended", run);
    if (exit_code != 0)
        return exit_code;
    char appends[PATH_MAX];
    if (file_join(appends, sizeof appends, run, FARM_APPENDS, NULL) == ONWARD_OK)
        file_remove_tree(appends);
    json_t *summary = run_file_load(run, "summary.json");
    if (!summary) {
        say("%s/summary.json: expected what the farm came to; its event log says why it is missing",
            run);
        return EXIT_FAILED;
    }
    if (!printed) {
        say("%s: not all outputs could be printed from there; `onward resume %s' prints the rest",
            run, stream->record->task);
        exit_code = EXIT_FAILED;
    }
    long long failed = event_number(summary, "failed"), aside = event_number(summary, "set_aside");
    if (failed + aside > 0) {
        say("%lld of %lld commands failed, %lld were set aside: see %s/results.tsv", failed,
            event_number(summary, "subtasks"), aside, run);
        tell_not_found(stream);
        exit_code = EXIT_FAILED;
    }
    json_decref(summary);
    return exit_code;
}

static void count_settled(void *context, const struct journal_record *record)
{
    int64_t *settled = context;
    *settled += journal_is_final(record);
}

/* The status of a farm that ended on a full disk is older than its journal. */
static void correct_step(const struct rundir *rundir, const struct task_record *record,
                         struct run_status *status)
{
    char path[PATH_MAX + 16];
    int64_t settled = 0;
    snprintf(path, sizeof path, "%s/journal", rundir_path(rundir));
    if (journal_read(path, record->subtask_count, count_settled, &settled, NULL, NULL) == ONWARD_OK)
        status->step = settled;
    status->step_count = record->subtask_count;
}

int farm_start(struct launch_options *options, struct task_record *record, bool again)
{
    struct launch_options concluding = *options; /* the caller's options stay unchanged */
    struct farm_stream stream;
    const int64_t start_us = (int64_t)(1e6 * clock_since_1970_s());
    char room[32], start[32], library[PATH_MAX];
    snprintf(room, sizeof room, "%.0f", record->lost_hosts.wait_s);
    if (record->lost_hosts.wait_s >= 1) /* the farm waits as long for disk space as for hosts */
        setenv("ONWARD_ROOM_S", room, 1);
    else
        unsetenv("ONWARD_ROOM_S");
    snprintf(start, sizeof start, "%lld", (long long)start_us);
    setenv("ONWARD_FARM_START", start, 1); /* failures are counted from this start */
    if (find_library("libonward-entry.so.0", library, sizeof library, NULL) == ONWARD_OK &&
        !strpbrk(library, " :"))
        setenv(FARM_LIBRARY_VARIABLE, library, 1);
    farm_stream_open(&stream, options, record);
    stream.start = start_us;
    if (options->only_failed) {
        concluding.hooks.prepare = farm_reopen_failed;
        concluding.hooks.prepare_context = record;
    }
    concluding.hooks.look = farm_stream_look;
    concluding.hooks.look_context = &stream;
    concluding.hooks.correct_step = correct_step;
    concluding.hooks.conclude = conclude;
    concluding.hooks.conclude_context = &stream;
    int exit_code = start_task(&concluding, record, again);
    farm_stream_close(&stream);
    return exit_code;
}
