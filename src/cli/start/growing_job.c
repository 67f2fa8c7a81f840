/* growing_job.c - see growing_job.h. */
#include "cli/start/growing_job.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/say.h"
#include "cli/start/follower.h"
#include "launch/batch/batch.h"

enum { FINISH_ATTEMPTS = 5 };

static const double look_s = 0.2;

static bool await_launcher(const struct rundir *rundir)
{
    for (double missed_s = 0; follower_sees_launcher(rundir, &missed_s); sleep_s(look_s))
        if (missed_s == 0)
            return true;
    return false;
}

bool growing_job_leads(const struct launch_options *options, const struct task_record *record,
                       int *exit_code)
{
    char base[PATH_MAX], own[PATH_MAX];
    struct rundir *rundir = NULL;
    *exit_code = EXIT_USAGE;
    if (!batch_now() || !batch_now()->growing || !options->task || *record->hosts ||
        task_kind_of(record)->counts_commands) {
        say("--grow: expected a job of Slurm with --task, without --hosts, and no farm; `onward "
            "submit --grow' writes one");
        return false;
    }
    bool exists = rundir_base(options->directory, base, sizeof base, NULL) == ONWARD_OK &&
                  rundir_open(base, record->task, NULL, &rundir, NULL) == ONWARD_OK;
    bool is_needless = getenv(BATCH_EXTRA_JOB) && (!exists || follower_knows_exit(rundir));
    bool runs = exists && !is_needless && await_launcher(rundir);
    rundir_close(rundir);
    if (is_needless)
        say("task %s has ended, and needs this job no more", record->task);
    if (runs && (!realpath("/proc/self/exe", own) ||
                 execl(own, own, "join", "--dir", base, record->task, (char *)NULL) != 0))
        say("onward join cannot be started: %m");
    if (!runs && !is_needless)
        batch_now()->growing->prepare();
    *exit_code = runs;
    return !runs && !is_needless;
}

void growing_job_finish(const struct rundir *rundir, const struct succession *succession,
                        bool goes_on, bool was_signalled)
{
    struct batch_family family = {rundir, json_object_get(succession->charter, "environment")};
    struct error error;
    for (int attempt = 0; attempt < FINISH_ATTEMPTS; sleep_s(++attempt))
        if (batch_now()->growing->finish(&family, goes_on, was_signalled, &error))
            return;
    say("--grow: %s; %s", error.text,
        goes_on ? "no job goes on with the task" : "pending jobs will end as they start");
}
