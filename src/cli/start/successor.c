/* successor.c - see successor.h. */
#include "cli/start/successor.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/match.h"
#include "base/say.h"
#include "host/keeper/channel.h"
#include "host/keeper/succession.h"
#include "launch/batch/batch.h"
#include "store/rundir/lease.h"

static const double look_every_s = 0.05, election_limit_s = 2, save_limit_s = 600;

static void add(json_t *list, const char *text)
{
    json_array_append_new(list, channel_encode(text, strlen(text)));
}

/* A keeper has the user's other variables. A keeper in a job that lends its hosts has the number of
 * that job, and its successor must act for the first one. */
void successor_begin(struct succession *succession)
{
    static const char *const lacking[] = {
        "ONWARD_", "OMPI_", "PRTE_", "SLURM_JOB_ID=", "SLURM_JOB_NODELIST=", NULL};
    const char *text = getenv(SUCCESSOR_VARIABLE);
    struct lease won = {.term = 0};
    int errand;
    *succession = (struct succession){.charter = NULL};
    if (text && sscanf(text, "%" SCNd64 " %" SCNd64 " %d", &won.lineage, &won.term, &errand) == 3)
        *succession = (struct succession){.won = won, .errand = (enum election_verdict)errand};
    unsetenv(SUCCESSOR_VARIABLE);
    json_t *variables = json_array();
    for (char **each = environ; *each; each++)
        if (begins_with_any(*each, lacking) && !begins_with(*each, "ONWARD_INCARNATION="))
            add(variables, *each);
    succession->charter = json_pack("{s:o}", "environment", variables);
}

/* Returns the path of the regular file behind a link of /proc, or NULL. */
static json_t *find_file(const char *link)
{
    char path[PATH_MAX];
    struct stat status;
    bool is_file = realpath(link, path) && stat(path, &status) == 0 && S_ISREG(status.st_mode);
    return is_file ? channel_encode(path, strlen(path)) : NULL;
}

/* Two launchers may write into the job's file, so both must append. */
static void share_output(json_t *charter, const char *key, int fd)
{
    char link[32];
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (json_object_set_new(charter, key, find_file(link)) == 0 &&
        fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_APPEND) != 0)
        json_object_del(charter, key);
}

/* A farm's launcher reads its commands and prints their output, which no other process can do. On
 * one machine only resident programs have something left to save. */
static bool can_outlive_launcher(const struct task_record *record, bool is_resident)
{
    const struct batch_system *batch = batch_now();
    return !task_kind_of(record)->counts_commands && (*record->hosts || is_resident) &&
           (!batch || batch->end_job);
}

void successor_write_charter(struct succession *succession, const struct launch_options *options,
                             const struct task_record *record, const char *base, bool is_resident)
{
    json_t *list = can_outlive_launcher(record, is_resident)
                       ? json_pack("[o, s, s]", find_file("/proc/self/exe"), "resume", record->task)
                       : NULL;
    if (json_object_set_new(succession->charter, "arguments", list) != 0) {
        json_decref(succession->charter);
        succession->charter = NULL;
        return;
    }
    add(list, "--dir");
    add(list, base);
    struct launch_options kept = *options;
    if (kept.supervise.job.follows_limit) /* A successor asks the batch system itself. */
        kept.supervise.end_time_s = 0;
    struct texts words = launch_options_list(&kept, record, SPAN_START);
    for (uint32_t i = 0; i < words.count; i++)
        add(list, words.at[i]);
    texts_clear(&words);
    if (!batch_now())
        return;
    share_output(succession->charter, "output", STDOUT_FILENO);
    share_output(succession->charter, "error_output", STDERR_FILENO);
}

/* A file server keeps the lock of a dead host for minutes, so the successor locks a new file. A
 * killed launcher has released its lock, and a user's resume may hold it by now. */
int successor_open_task(const struct succession *succession, const char *base, const char *task,
                        struct rundir **rundir, struct error *error)
{
    char run[PATH_MAX], lock[PATH_MAX];
    struct lease newest;
    int code = file_join(run, sizeof run, base, task, error);
    if (code == ONWARD_OK)
        code = file_join(lock, sizeof lock, run, "lock", error);
    if (code != ONWARD_OK)
        return code;
    if (!lease_read(run, &newest) || newest.term != succession->won.term)
        return error_set(error, ONWARD_ERR_IN_USE, "task %s has another launcher by now", task);
    if (succession->errand != ELECTION_SAVE || !rundir_shares_locks(run))
        unlink(lock); /* If the file stays, the next call names its owner. */
    return rundir_open_owned(base, task, NULL, rundir, error);
}

/* Returns how long to wait in all. Nobody follows a launcher whose workers hold no state. */
static double find_patience_s(const struct rundir *rundir)
{
    struct lease lease;
    bool is_owned;
    if (rundir_is_owned(rundir, &is_owned, NULL) != ONWARD_OK ||
        !lease_read(rundir_path(rundir), &lease))
        return 0;
    if (is_owned)
        return lease.only_saves ? save_limit_s : 0;
    return lease.state == LEASE_OVER ? 0 : (lease.only_saves ? 2 : 1) * election_limit_s;
}

void successor_await_save(const char *base, const char *task)
{
    struct rundir *rundir;
    bool has_told = false;
    if (rundir_open(base, task, NULL, &rundir, NULL) != ONWARD_OK)
        return;
    for (double begun_s = clock_now_s(), patience_s;
         (patience_s = find_patience_s(rundir)) > clock_now_s() - begun_s; sleep_s(look_every_s)) {
        if (patience_s < save_limit_s || has_told)
            continue;
        say("task %s: waiting until the %s of the killed launcher have saved", task,
            rundir_has_fixed_ranks(rundir) ? "ranks" : "workers");
        has_told = true;
    }
    rundir_close(rundir);
}
