/* rundir_claim.c - who owns the task, and under which incarnation.
 *
 * The owner holds an open-file-description lock on the file `lock`. The lock is released however
 * the process ends, and over NFS also when the host dies. Children do not inherit it, because the
 * descriptor closes on exec. The file names the owner, for error messages and for hosts that cannot
 * see the lock (rundir_life.c). incarnation.json holds the newest incarnation; a process that works
 * under an older one is fenced. So is a process on a host that the incarnation has lost. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/match.h"
#include "base/private_mode.h"
#include "store/rundir/lease.h"
#include "store/rundir/rundir_completion.h"
#include "store/rundir/rundir_internal.h"

/* A claim waits half a second for an owner that may be about to be refused. It waits a tenth of a
 * second for an owner to write its name into the lock file. */
enum { LOOK_NS = 10000000, LOCK_LOOKS = 50, OWNER_LOOKS = 10, CLAIM_ATTEMPTS = 8 };

/* The content of incarnation.json; all zero if the file is missing. */
struct claim {
    int64_t incarnation, start; /* start: see rundir_name_start */
    bool is_own;                /* this process made the claim */
    bool has_lost_this_host;
};

static bool is_own(const json_t *root, const char *host)
{
    const char *owner = json_string_value(json_object_get(root, "host"));
    return owner && strcmp(owner, host) == 0 &&
           json_integer_value(json_object_get(root, "pid")) == (json_int_t)getpid();
}

static int read_claim(const struct rundir *rundir, struct claim *claim, struct error *error)
{
    char host[RUNDIR_HOST_BYTES] = "";
    json_t *root;
    *claim = (struct claim){.incarnation = 0};
    int code = rundir_read_json(rundir, "incarnation.json", &root, error);
    if (code == ONWARD_ERR_NOT_FOUND)
        return ONWARD_OK;
    if (code == ONWARD_ERR_CORRUPT)
        root = NULL;
    else if (code != ONWARD_OK)
        return code;
    json_int_t number = json_integer_value(json_object_get(root, "incarnation"));
    claim->start = json_integer_value(json_object_get(root, "start"));
    gethostname(host, sizeof host - 1);
    claim->is_own = is_own(root, host);
    claim->has_lost_this_host = json_object_get(json_object_get(root, "lost_hosts"), host) != NULL;
    json_decref(root);
    if (number < 1)
        return error_set(
            error, ONWARD_ERR_CORRUPT,
            "%s/incarnation.json: expected \"incarnation\" of at least 1. To continue the task, "
            "write {\"incarnation\": N} into it, with the highest such N of events.jsonl",
            rundir->path);
    claim->incarnation = number;
    return ONWARD_OK;
}

int rundir_newest_incarnation(const struct rundir *rundir, int64_t *incarnation,
                              struct error *error)
{
    struct claim claim;
    int code = read_claim(rundir, &claim, error);
    *incarnation = claim.incarnation;
    return code;
}

static json_t *describe_owner(int64_t incarnation, int64_t start)
{
    char host[RUNDIR_HOST_BYTES] = "", time[40];
    gethostname(host, sizeof host - 1);
    time_text(time, sizeof time);
    return json_pack("{s:s, s:I, s:I, s:I, s:s}", "host", host, "pid", (json_int_t)getpid(),
                     "incarnation", (json_int_t)incarnation, "start", (json_int_t)start, "time",
                     time);
}

int rundir_read_owner(const struct rundir *rundir, char *host, int64_t *pid, struct error *error)
{
    json_t *root;
    int code = rundir_read_json(rundir, "lock", &root, error);
    if (code != ONWARD_OK)
        return code;
    const char *name = json_string_value(json_object_get(root, "host"));
    if (!name || !*name || strlen(name) >= RUNDIR_HOST_BYTES)
        code = error_set(error, ONWARD_ERR_CORRUPT, "%s/lock: expected \"host\", the owner's",
                         rundir->path);
    else
        strcpy(host, name);
    *pid = json_integer_value(json_object_get(root, "pid"));
    json_decref(root);
    return code;
}

/* The owner writes the lock file in place, so a read may find it incomplete and is retried. */
static int report_owner(const struct rundir *rundir, struct error *error)
{
    char host[RUNDIR_HOST_BYTES] = "unknown";
    int64_t pid = 0;
    for (int i = 0; i < OWNER_LOOKS; i++) {
        if (rundir_read_owner(rundir, host, &pid, NULL) == ONWARD_OK)
            break;
        sleep_ns(LOOK_NS);
    }
    return error_set(error, ONWARD_ERR_IN_USE,
                     "task %s is in use by process %lld on host %s (%s): wait for its end, or "
                     "end it by `onward stop %s'",
                     rundir->task, (long long)pid, host, rundir->path, rundir->task);
}

/* Whether errno means a file system without locks, such as Lustre with noflock. */
static bool has_no_locks(int problem)
{
    return problem == ENOSYS || problem == EOPNOTSUPP || problem == ENOLCK;
}

static int take_lock(struct rundir *rundir, struct error *error)
{
    char path[PATH_MAX];
    int code = file_join(path, sizeof path, rundir->path, "lock", error);
    if (code == ONWARD_OK)
        code = rundir_check_trust(rundir, error);
    if (code != ONWARD_OK)
        return code;
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0644);
    if (fd < 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    int problem = fcntl(fd, F_OFD_SETLK, &lock) == 0 ? 0 : errno;
    bool is_free = problem == 0 || has_no_locks(problem);
    if (is_free && !rundir_owner_lives(rundir, problem == 0)) {
        rundir->lock_fd = fd;
        rundir->shares_locks = problem == 0 && rundir_shares_locks(path);
        return ONWARD_OK;
    }
    close(fd);
    if (is_free || problem == EAGAIN || problem == EACCES)
        return report_owner(rundir, error);
    return error_set_errno(error, ONWARD_ERR_IO, problem, "%s: cannot be locked", path);
}

/* Writes this process's name into the lock file. The write is in place, because a new file would
 * not be locked. A failure, as on a full disk, does not stop the task. */
static void sign_lock(const struct rundir *rundir, int64_t incarnation)
{
    json_t *owner = describe_owner(incarnation, rundir->start);
    char *text = owner ? json_dumps(owner, JSON_COMPACT) : NULL;
    if (text && ftruncate(rundir->lock_fd, 0) == 0) {
        ssize_t written = pwrite(rundir->lock_fd, text, strlen(text), 0);
        (void)written;
    }
    free(text);
    json_decref(owner);
}

/* Whether the locked file still has its name. The previous owner may have removed the directory. */
static bool is_current(const struct rundir *rundir)
{
    char path[PATH_MAX];
    struct stat ours, there;
    return file_join(path, sizeof path, rundir->path, "lock", NULL) == ONWARD_OK &&
           fstat(rundir->lock_fd, &ours) == 0 && stat(path, &there) == 0 &&
           ours.st_dev == there.st_dev && ours.st_ino == there.st_ino;
}

int rundir_own(struct rundir *rundir, bool create, struct error *error)
{
    int code = ONWARD_ERR_IN_USE;
    for (int i = 0; i < LOCK_LOOKS && code == ONWARD_ERR_IN_USE; i++) {
        if (i > 0)
            sleep_ns(LOOK_NS);
        bool made = create && mkdir(rundir->path, RUN_DIRECTORY_MODE) == 0;
        rundir->made |= made;
        code = create && !made && errno != EEXIST
                   ? error_set_errno(error, ONWARD_ERR_IO, errno, "%s", rundir->path)
                   : take_lock(rundir, error);
        if (code == ONWARD_OK && !is_current(rundir)) {
            rundir_let_go(rundir);
            code = report_owner(rundir, error);
        }
    }
    if (code == ONWARD_OK)
        sign_lock(rundir, 0);
    return rundir_judge_access(code, error);
}

int rundir_is_owned(const struct rundir *rundir, bool *owned, struct error *error)
{
    char path[PATH_MAX];
    *owned = false;
    int code = file_join(path, sizeof path, rundir->path, "lock", error);
    if (code != ONWARD_OK)
        return code;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT ? ONWARD_OK
                               : error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    int problem = fcntl(fd, F_OFD_GETLK, &lock) == 0 ? 0 : errno;
    if (problem != 0 && !has_no_locks(problem))
        code = error_set_errno(error, ONWARD_ERR_IO, problem, "%s", path);
    else
        *owned =
            (problem == 0 && lock.l_type != F_UNLCK) || rundir_owner_lives(rundir, problem == 0);
    close(fd);
    return code;
}

void rundir_name_start(struct rundir *rundir, int64_t start)
{
    rundir->start = start;
}

void rundir_name_term(struct rundir *rundir, int64_t term)
{
    rundir->term = term;
}

/* Refuses a member whose start of mpirun is not the claimed one. A member without a start number
 * always passes. */
static int check_start(const struct rundir *rundir, int64_t start, int64_t claimed,
                       struct error *error)
{
    if (start == 0 || claimed == start)
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_FENCED,
                     "task %s: start %lld of mpirun was given up for start %lld", rundir->task,
                     (long long)start, (long long)claimed);
}

static int check_newest(const struct rundir *rundir, int64_t incarnation, int64_t newest,
                        struct error *error)
{
    if (newest <= incarnation)
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_FENCED, "%s: start %lld took over from start %lld",
                     rundir->path, (long long)newest, (long long)incarnation);
}

/* Detects a lock that was lost silently: NFS hands the lock of a disconnected host to another host.
 * A newer claim by this process is no takeover; its write merely reported a late error. */
static int check_owner(const struct rundir *rundir, const struct claim *newest, struct error *error)
{
    struct lease lease;
    if (rundir->incarnation > 0 && !newest->is_own)
        return check_newest(rundir, rundir->incarnation, newest->incarnation, error);
    if (rundir->incarnation == 0 && rundir->term > 0 && lease_read(rundir->path, &lease) &&
        lease.term > rundir->term)
        return error_set(error, ONWARD_ERR_FENCED, "task %s has another launcher by now",
                         rundir->task);
    return ONWARD_OK;
}

static int remove_rival_drafts(const struct rundir *rundir, const char *own, struct error *error)
{
    const struct dirent *entry;
    DIR *list = opendir(rundir->path);
    while (list && (entry = file_next_entry(list)))
        if (begins_with(entry->d_name, "incarnation.json.tmp-") &&
            strcmp(entry->d_name, strrchr(own, '/') + 1) != 0 &&
            unlinkat(dirfd(list), entry->d_name, 0) != 0 && errno != ENOENT)
            break;
    int problem = errno;
    if (list)
        closedir(list);
    return problem ? error_set_errno(error, ONWARD_ERR_IO, problem,
                                     "%s: cannot remove unfinished claims", rundir->path)
                   : ONWARD_OK;
}

/* A compare-and-swap without locks. The claimant creates its draft, removes all other drafts, and
 * only then reads the newest claim. A rival that has read an older one has nothing left to rename,
 * however long it was paused. With lost_hosts, the claim is for the same incarnation again. */
static int swap_claim(const struct rundir *rundir, json_t *lost_hosts, int64_t *next,
                      struct error *error)
{
    char path[PATH_MAX];
    struct file_stream draft;
    struct claim newest = {.incarnation = 0};
    int code = file_join(path, sizeof path, rundir->path, "incarnation.json", error);
    if (code == ONWARD_OK)
        code = file_stream_open(&draft, path, error);
    if (code != ONWARD_OK)
        return code;
    code = remove_rival_drafts(rundir, draft.temporary, error);
    if (code == ONWARD_OK)
        code = read_claim(rundir, &newest, error);
    if (code == ONWARD_OK)
        code = check_owner(rundir, &newest, error);
    *next = newest.incarnation > rundir->incarnation ? newest.incarnation : rundir->incarnation;
    *next += !lost_hosts;
    json_t *owner = describe_owner(*next, rundir->start);
    if (lost_hosts)
        json_object_set(owner, "lost_hosts", lost_hosts);
    if (code == ONWARD_OK && json_dumpf(owner, draft.file, JSON_INDENT(1)) != 0)
        code = error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", path);
    json_decref(owner);
    return file_stream_finish(code, &draft, error);
}

/* Tries again if a rival has removed the draft. Two rivals may remove each other's. */
static int write_claim(const struct rundir *rundir, json_t *lost_hosts, int64_t *next,
                       struct error *error)
{
    for (int attempt = 1;; attempt++) {
        struct error problem = {.errno_value = 0};
        int code = swap_claim(rundir, lost_hosts, next, &problem);
        bool is_removed = code == ONWARD_ERR_IO &&
                          (problem.errno_value == ENOENT || problem.errno_value == ESTALE);
        if (code != ONWARD_OK && error)
            *error = problem;
        if (!is_removed || attempt == CLAIM_ATTEMPTS)
            return code;
        sleep_ns(clock_ns() % LOOK_NS * attempt);
    }
}

int rundir_claim(struct rundir *rundir, int64_t *incarnation, struct error *error)
{
    int64_t next = 0;
    bool had_lock = rundir->lock_fd >= 0;
    int code = had_lock ? ONWARD_OK : take_lock(rundir, error);
    if (code != ONWARD_OK)
        return rundir_judge_access(code, error);
    code = write_claim(rundir, NULL, &next, error);
    if (code == ONWARD_OK) {
        sign_lock(rundir, next);
        rundir->incarnation = *incarnation = next;
        rundir_drop_unfinished(rundir);
    } else if (!had_lock) {
        rundir_let_go(rundir);
    }
    return rundir_judge_access(code, error);
}

int rundir_fence_hosts(const struct rundir *rundir, json_t *hosts, struct error *error)
{
    return write_claim(rundir, hosts, &(int64_t){0}, error);
}

int rundir_join(struct rundir *rundir, int64_t incarnation, int64_t start, struct error *error)
{
    struct claim newest;
    int code = read_claim(rundir, &newest, error);
    if (code != ONWARD_OK)
        return code;
    if (incarnation < 1 || incarnation > newest.incarnation)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: start %lld was never made here, the newest is %lld", rundir->path,
                         (long long)incarnation, (long long)newest.incarnation);
    code = check_newest(rundir, incarnation, newest.incarnation, error);
    if (code == ONWARD_OK)
        code = check_start(rundir, start, newest.start, error);
    if (code == ONWARD_OK)
        rundir->incarnation = incarnation;
    return code;
}

int rundir_check_fence(const struct rundir *rundir, struct error *error)
{
    struct claim newest;
    int code = read_claim(rundir, &newest, error);
    if (code != ONWARD_OK)
        return code;
    if (rundir->incarnation == 0)
        return error_set(error, ONWARD_ERR_ORDER, "%s: neither claimed nor joined", rundir->path);
    if (newest.has_lost_this_host && !newest.is_own)
        return error_set(error, ONWARD_ERR_FENCED, "%s: start %lld goes on without this host",
                         rundir->path, (long long)newest.incarnation);
    return check_newest(rundir, rundir->incarnation, newest.incarnation, error);
}

static int check_fence(const void *rundir, struct error *error)
{
    return rundir_check_fence(rundir, error);
}

struct fence rundir_fence(const struct rundir *rundir)
{
    return (struct fence){check_fence, rundir};
}
