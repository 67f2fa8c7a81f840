/* unnamed_task.c - see unnamed_task.h. The file RUN/variables holds one checksum of all variables,
 * and the job's count of requeues. A lock on that file is the reservation. */
#include "store/inputs/unnamed_task.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

#include "base/match.h"
#include "base/private_mode.h"
#include "base/process/own_job.h"
#include "base/say.h"
#include "base/words.h"
#include "store/inputs/read_files.h"
#include "store/io/file.h"
#include "store/rundir/rundir_completion.h"

enum {
    SUM_BYTES = 17,
    NOTE_BYTES = SUM_BYTES + 11,
    MOST_TASKS = 1000000,
    NAME_BYTES = 128,
    REASON_BYTES = 1024
};
enum { LEAST_JOB_DIGITS = 3 }; /* A shorter number is part of too many values. */

/* The members of an mpirun that has just ended may still be saving. */
static const double owner_limit_s = 3, look_every_s = 0.1;

/* The best fit wins, and of equal ones the task that has run last. */
enum fit { FIT_NONE, FIT_OTHER_VARIABLES, FIT_OTHER_JOB, FIT_SAME };

struct search {
    struct unnamed_task *task;
    struct own_job job;
    char base[PATH_MAX], sum[SUM_BYTES];
    enum fit fit;                 /* of the task whose name is in `task` */
    double changed_s, newest_s;   /* when that task has last changed, and when any has */
    int own_count;                /* the tasks of this job that have the command's inputs */
    char busy[RUNDIR_TASK_BYTES]; /* a task that would fit, but runs; or "" */
    char reason[REASON_BYTES];    /* why the newest task, if unfinished, does not fit, or "" */
};

/* Leaves out what differs between two logins, nodes, allocations or starts of mpirun. */
static bool may_steer_program(const char *pair, const char *job)
{
    /* clang-format off */
    static const char *const beginnings[] = {
        "ONWARD_", "SLURM", "SBATCH_", "SRUN_", "PBS_", "LSB_", "LSF_", "ENVIRONMENT=",
        "SLINGSHOT_", "OMPI_", "OPAL_", "PMI_", "PMIX_", "PRTE_", "HWLOC_", "UCX_", "FI_", "PSM_",
        "PSM2_", "PSM3_", "IPATH_", "HFI_", "I_MPI_", "HYDRA_", "OMP_", "CUDA_", "GPU_DEVICE_",
        "ROCR_", "ZE_", "ZES_", "PATH=", "LD_", "DYLD_", "MANPATH=", "PKG_CONFIG_", "MODULEPATH=",
        "LOADEDMODULES=", "SSH_", "XDG_", "DBUS_", "KRB5", "GPG_", "TMUX", "STY=", "TERM=",
        "TERM_", "COLORTERM=", "DISPLAY=", "XAUTHORITY=", "WINDOWID=", "VSCODE_", "TMPDIR=",
        "TMP=", "_", "BASH_", "SHLVL=", "PWD=", "OLDPWD=", "LINES=", "COLUMNS=", "MOTD_",
        "LS_COLORS=", "LC_", "LANG=", "MAIL=", NULL};
    static const char *const words[] = {
        "_ADDR_", "_PORT_", "_HOST_", "_HOSTNAME_", "_HOSTFILE_", "_NODE_", "_NODELIST_", "_JOB_",
        "_JOBID_", "_KEY_", "_TOKEN_", "_SECRET_", "_PASSWORD_", NULL};
    /* clang-format on */
    char name[NAME_BYTES];
    snprintf(name, sizeof name, "_%.*s_", (int)strcspn(pair, "="), pair);
    bool is_folder_of_job =
        strchr(pair, '/') && strlen(job) >= LEAST_JOB_DIGITS && strstr(pair, job);
    return !begins_with_any(pair, beginnings) && !contains_any(name, words) && !is_folder_of_job;
}

static void sum_variables(struct search *search)
{
    char job[24];
    unsigned long long sum = 0;
    snprintf(job, sizeof job, "%lld", search->job.number);
    for (char **each = environ; *each; each++)
        if (may_steer_program(*each, job))
            sum += XXH3_64bits(*each, strlen(*each));
    snprintf(search->sum, sizeof search->sum, "%016llx", sum);
}

static void write_name(const struct own_job *job, int number, char name[RUNDIR_TASK_BYTES])
{
    struct words words = words_start(name, RUNDIR_TASK_BYTES);
    words_add(&words, "task");
    if (job->number > 0)
        words_add(&words, "-job%lld", job->number);
    if (job->element >= 0)
        words_add(&words, "_%lld", job->element);
    if (number > 1)
        words_add(&words, ".%d", number);
}

/* Returns false for a name that write_name does not make. */
static bool read_name(const char *name, struct own_job *job)
{
    char again[RUNDIR_TASK_BYTES];
    const char *dot = strchr(name, '.');
    *job = (struct own_job){.element = -1};
    if (sscanf(name, "task-job%18lld_%18lld", &job->number, &job->element) < 1)
        job->number = 0;
    write_name(job, dot ? (int)(strtol(dot + 1, NULL, 10) % MOST_TASKS) : 1, again);
    return strcmp(name, again) == 0;
}

bool unnamed_task_has_name(const char *name)
{
    return read_name(name, &(struct own_job){0});
}

static int open_variables(const struct search *search, const char *name, int flags)
{
    char path[PATH_MAX + RUNDIR_TASK_BYTES + 16];
    snprintf(path, sizeof path, "%s/%s/variables", search->base, name);
    return open(path, flags, 0600);
}

struct note {
    bool has_same_variables, is_reserved;
    long long requeues; /* of the job, when the task last started */
};

/* A task without the file, as one of an earlier release, may have had any variables. */
static struct note read_note(const struct search *search, const char *name)
{
    char text[NOTE_BYTES + 1] = "";
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    int fd = open_variables(search, name, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return (struct note){.has_same_variables = errno == ENOENT};
    struct note note = {read(fd, text, NOTE_BYTES) > 0 && begins_with(text, search->sum),
                        fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK,
                        strtoll(text + SUM_BYTES, NULL, 10)};
    close(fd);
    return note;
}

/* The start reports a task whose inputs cannot be read. `reason` may be NULL. */
static bool has_same_inputs(struct search *search, const char *name, const struct rundir *rundir,
                            bool is_complete, char *reason)
{
    struct inputs_verdict verdict;
    struct inputs *inputs = search->task->collect(search->task->context);
    bool is_same = inputs_judge(inputs, rundir, !is_complete, &verdict, NULL) != ONWARD_OK ||
                   !verdict.is_changed;
    inputs_destroy(inputs);
    if (!is_same && !is_complete && reason)
        snprintf(reason, REASON_BYTES,
                 "the unfinished task %.63s had other inputs: %s. "
                 "ONWARD_TASK=%.63s " INPUTS_RULE_VARIABLE "=go-on continues that one",
                 name, verdict.changes, name);
    return is_same;
}

static bool are_reads_known(const char *name, const struct rundir *rundir, char *reason)
{
    char why[PATH_MAX];
    bool are_unknown = read_files_are_unknown(rundir_path(rundir), why);
    if (are_unknown)
        snprintf(reason, REASON_BYTES,
                 "onward cannot compare the input files of task %.63s, because %.200s. "
                 "ONWARD_TASK=%.63s continues that one",
                 name, why, name);
    return !are_unknown;
}

static enum fit find_fit(struct search *search, const char *name, const struct own_job *job,
                         const struct rundir *rundir, char reason[REASON_BYTES])
{
    bool is_own = job->number == search->job.number, is_complete = false, is_owned;
    rundir_read_completion(rundir, &(struct run_completion){0}, &is_complete, NULL);
    if (is_complete && !(is_own && search->task->takes_complete))
        return FIT_NONE;
    struct note note = read_note(search, name);
    bool is_same = note.has_same_variables;
    bool is_busy =
        note.is_reserved || rundir_is_owned(rundir, &is_owned, NULL) != ONWARD_OK || is_owned;
    if ((is_busy && !is_own) ||
        !has_same_inputs(search, name, rundir, is_complete, is_busy ? NULL : reason))
        return FIT_NONE;
    search->own_count += is_own;
    if (is_busy && is_same)
        snprintf(search->busy, sizeof search->busy, "%.63s", name);
    if (is_busy || (is_complete && !is_same) || !are_reads_known(name, rundir, reason))
        return FIT_NONE;
    if (is_same && is_own)
        return FIT_SAME;
    if (is_same)
        return job->number > 0 && own_job_is_active(job) ? FIT_NONE : FIT_OTHER_JOB;
    snprintf(reason, REASON_BYTES,
             "the unfinished task %s had other environment variables. ONWARD_TASK=%s continues "
             "that one",
             name, name);
    return is_own && note.requeues < search->job.requeues ? FIT_OTHER_VARIABLES : FIT_NONE;
}

static void weigh(struct search *search, const char *name)
{
    struct own_job job;
    struct rundir *rundir;
    struct stat status;
    if (!read_name(name, &job) || job.element != search->job.element ||
        rundir_open(search->base, name, NULL, &rundir, NULL) != ONWARD_OK)
        return;
    bool is_users = stat(rundir_path(rundir), &status) == 0 && status.st_uid == geteuid();
    char reason[REASON_BYTES] = "";
    enum fit fit = is_users ? find_fit(search, name, &job, rundir, reason) : FIT_NONE;
    rundir_close(rundir);
    double changed_s =
        is_users ? (double)status.st_mtim.tv_sec + (double)status.st_mtim.tv_nsec / 1e9 : 0;
    if (changed_s > search->newest_s) {
        search->newest_s = changed_s;
        memcpy(search->reason, reason, sizeof reason);
    }
    if (fit == FIT_NONE || fit < search->fit ||
        (fit == search->fit && changed_s < search->changed_s))
        return;
    search->fit = fit;
    search->changed_s = changed_s;
    snprintf(search->task->name, sizeof search->task->name, "%.63s", name);
}

/* A requeued script may set variables anew, as from the date. So the job's only task with these
 * inputs fits in spite of them, for the first command that asks. Of several, only the variables
 * tell which is whose. */
static bool find_old_task(struct search *search)
{
    DIR *folder = opendir(search->base);
    search->fit = FIT_NONE;
    search->own_count = 0;
    search->newest_s = 0;
    *search->busy = *search->reason = '\0';
    for (const struct dirent *entry; folder && (entry = file_next_entry(folder));)
        weigh(search, entry->d_name);
    if (folder)
        closedir(folder);
    return search->fit > FIT_OTHER_VARIABLES ||
           (search->fit == FIT_OTHER_VARIABLES && search->own_count == 1);
}

static bool has_record(const struct search *search)
{
    char path[PATH_MAX + RUNDIR_TASK_BYTES + 16];
    snprintf(path, sizeof path, "%s/%s/task.yaml", search->base, search->task->name);
    return access(path, F_OK) == 0;
}

/* Returns false if another command was faster. Any other trouble is left to the start, which needs
 * the same directory. Without locks, the task's own lock still keeps a second command out. */
static bool reserve(struct search *search, bool is_new)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    int fd = open_variables(search, search->task->name, O_RDWR | O_CREAT);
    if (fd < 0)
        return true;
    if ((fcntl(fd, F_OFD_SETLK, &lock) != 0 && (errno == EAGAIN || errno == EACCES)) ||
        (is_new && has_record(search))) {
        close(fd);
        return false;
    }
    if (dprintf(fd, "%s %10lld\n", search->sum, search->job.requeues) < 0)
        say("warning: a later mpirun may not find task %s: %m", search->task->name);
    search->task->reservation = fd;
    return true;
}

/* A folder without a record is free, as one that a refused start has left. */
static int begin_task(struct search *search, struct error *error)
{
    char path[PATH_MAX + RUNDIR_TASK_BYTES], *name = search->task->name;
    int number = 0;
    file_make_user_directories(search->base, NULL);
    do {
        if (++number == MOST_TASKS)
            return error_set(error, ONWARD_ERR_LIMIT,
                             "%.400s: expected fewer tasks, or ONWARD_TASK", search->base);
        write_name(&search->job, number, name);
        snprintf(path, sizeof path, "%s/%s", search->base, name);
        mkdir(path, RUN_DIRECTORY_MODE);
    } while (has_record(search) || !reserve(search, true));
    if (*search->busy)
        say("task %s is new, and begins at step 0: another mpirun runs task %s", name,
            search->busy);
    else if (*search->reason)
        say("task %s is new, and begins at step 0: %s", name, search->reason);
    else if (number > 1)
        say("task %s is new, in %s", name, path);
    return ONWARD_OK;
}

/* ONWARD_IF_CHANGED says what becomes of a task with other inputs. It means the job's first task.
 */
static bool reserve_for_rule(struct search *search)
{
    struct rundir *rundir = NULL;
    const char *rule = getenv(INPUTS_RULE_VARIABLE);
    bool is_owned = true;
    write_name(&search->job, 1, search->task->name);
    if (rule && *rule &&
        rundir_open(search->base, search->task->name, NULL, &rundir, NULL) == ONWARD_OK)
        rundir_is_owned(rundir, &is_owned, NULL);
    rundir_close(rundir);
    return !is_owned && reserve(search, false);
}

int unnamed_task_choose(struct unnamed_task *task, struct error *error)
{
    struct search search = {.task = task, .job = own_job_find()};
    task->reservation = -1;
    int code = rundir_base(task->directory, search.base, sizeof search.base, error);
    if (code != ONWARD_OK)
        return code;
    sum_variables(&search);
    for (double end_s = clock_now_s() + owner_limit_s;; sleep_s(look_every_s)) {
        bool is_found = find_old_task(&search);
        if (is_found && reserve(&search, false))
            return ONWARD_OK;
        if ((!is_found && !*search.busy) || clock_now_s() > end_s)
            break;
    }
    /* A file server keeps a dead node's lock for minutes. A requeued job is then refused, with the
     * owner's name, instead of beginning anew. */
    if (*search.busy && search.job.requeues > 0) {
        memcpy(task->name, search.busy, sizeof task->name);
        return ONWARD_OK;
    }
    return reserve_for_rule(&search) ? ONWARD_OK : begin_task(&search, error);
}
