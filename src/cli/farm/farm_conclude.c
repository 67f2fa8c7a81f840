/* farm_conclude.c - starts a farm, prints what is left of its outputs when it has ended, and says
 * what failed. */
#include "cli/farm/farm_conclude.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/say.h"
#include "cli/farm/farm_again.h"
#include "cli/farm/farm_stream.h"
#include "cli/start/start.h"
#include "launch/follow/event.h"
#include "store/rundir/run_file.h"

enum { EXIT_FAILED = 1 };

/* The context of conclude(). */
struct farm {
    const struct task_record *record;
    struct farm_stream stream;
};

/* Exit status 127 most often means that a command used `source' or a bash function. */
static void tell_not_found(const struct farm *farm)
{
    if (farm->stream.not_found > 0 && !task_record_option(farm->record, "--shell"))
        say("%u ended with 127: /bin/sh did not find a command; `--shell bash' knows those of bash",
            farm->stream.not_found);
}

static int conclude(void *context, int exit_code)
{
    struct farm *farm = context;
    const char *run = farm->stream.run;
    bool printed = farm_stream_finish(&farm->stream, exit_code == 0);
    if (exit_code == EXIT_RESUMABLE && farm_stream_has_halted(&farm->stream, &exit_code))
        return exit_code;
    if (exit_code == EXIT_FAILED)
        say("%s/results.tsv says how each command ended", run);
    if (exit_code != 0)
        return exit_code;
    json_t *summary = run_file_load(run, "summary.json");
    if (!summary) {
        say("%s/summary.json: expected what the farm came to; its event log says why it is missing",
            run);
        return EXIT_FAILED;
    }
    if (!printed) {
        say("%s: not all outputs could be printed from there; `onward resume %s' prints the rest",
            run, farm->record->task);
        exit_code = EXIT_FAILED;
    }
    long long failed = event_number(summary, "failed"), aside = event_number(summary, "set_aside");
    if (failed + aside > 0) {
        say("%lld of %lld commands failed, %lld were set aside: see %s/results.tsv", failed,
            event_number(summary, "subtasks"), aside, run);
        tell_not_found(farm);
        exit_code = EXIT_FAILED;
    }
    json_decref(summary);
    return exit_code;
}

int farm_start(struct launch_options *options, struct task_record *record, bool again)
{
    struct launch_options concluding = *options; /* the caller's options stay unchanged */
    struct farm farm = {.record = record};
    const int64_t start_us = (int64_t)(1e6 * clock_since_1970_s());
    char room[32], start[32];
    snprintf(room, sizeof room, "%.0f", record->lost_hosts.wait_s);
    if (record->lost_hosts.wait_s >= 1) /* the farm waits as long for disk space as for hosts */
        setenv("ONWARD_ROOM_S", room, 1);
    else
        unsetenv("ONWARD_ROOM_S");
    snprintf(start, sizeof start, "%lld", (long long)start_us);
    setenv("ONWARD_FARM_START", start, 1); /* failures are counted from this start */
    farm_stream_open(&farm.stream, options, record);
    farm.stream.start = start_us;
    if (options->only_failed) {
        concluding.hooks.prepare = farm_reopen_failed;
        concluding.hooks.prepare_context = record;
    }
    concluding.hooks.look = farm_stream_look;
    concluding.hooks.look_context = &farm.stream;
    concluding.hooks.conclude = conclude;
    concluding.hooks.conclude_context = &farm;
    int exit_code = start_task(&concluding, record, again);
    farm_stream_close(&farm.stream);
    return exit_code;
}
