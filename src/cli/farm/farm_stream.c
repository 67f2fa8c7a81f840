/* farm_stream.c - see farm_stream.h. */
#include "cli/farm/farm_stream.h"

#include "apps/farm/schedule/halt.h"
#include "base/say.h"
#include "store/rundir/rundir_request.h"

enum { MOST_BYTES = 1 << 24, NOT_FOUND = 127 /* a shell's exit status for an unknown command */ };

static const double look_every_s = 0.1, reader_pause_s = 0.01;

void farm_stream_open(struct farm_stream *stream, const struct launch_options *options,
                      const struct task_record *record)
{
    *stream = (struct farm_stream){.options = options, .record = record};
    if (rundir_base(options->directory, stream->base, sizeof stream->base, NULL) != ONWARD_OK ||
        file_join(stream->run, sizeof stream->run, stream->base, record->task, NULL) != ONWARD_OK)
        return;
    stream->in_order = task_record_option(record, "--keep-order") != NULL;
}

void farm_stream_close(struct farm_stream *stream)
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

bool farm_stream_has_halted(const struct farm_stream *stream, int *exit_code)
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

void farm_stream_look(void *farm_stream, struct display *display)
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

bool farm_stream_finish(struct farm_stream *stream, bool is_complete)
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
