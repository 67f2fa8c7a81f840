/* mpirun_status.c - see mpirun_status.h. */
#define _GNU_SOURCE 1 /* F_NOTIFY */
#include "runtime/member/mpirun_status.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/background.h"
#include "base/clock.h"
#include "base/portable.h"
#include "base/process.h"
#include "store/io/file.h"

enum { MOST_WRAPPERS = 8 };

static struct {
    /* `watched` holds only `folder`, which has the files of all members of this host. */
    char session[PATH_MAX], watched[PATH_MAX + 16], folder[PATH_MAX + 32], file[PATH_MAX + 64];
    pid_t member; /* 0: nothing is guarded. A fork has another ID. */
    int fifo;     /* The file is a FIFO. A byte in it asks this member to let mpirun go. */
    int mpirun;   /* a pidfd, or -1 before Linux 5.3, where nothing is cleaned up */
    pid_t mpirun_pid;
    atomic_bool is_over; /* The file is removed. */
    struct background_task cleaner;
} guard;
static atomic_int request = -1; /* the descriptor of `watched`, which carries the request */

/* Returns 0 below a daemon, and -1 if neither is found. A shell may stand between a rank and
 * mpirun. */
static pid_t find_mpirun(void)
{
    struct process process = {.parent = getppid()};
    for (int i = 0; i < MOST_WRAPPERS && process_read(process.parent, &process); i++) {
        if (process_is_called(process.pid, "prterun"))
            return process.pid;
        if (process_is_called(process.pid, "prted") || process_is_called(process.pid, "prte"))
            return 0;
    }
    return -1;
}

static void remove_shared_memory(void)
{
    char line[PATH_MAX + 128];
    FILE *maps = fopen("/proc/self/maps", "re");
    while (maps && fgets(line, sizeof line, maps)) {
        line[strcspn(line, "\n")] = '\0';
        if (strstr(line, "/sm_segment."))
            unlink(strchr(line, '/'));
    }
    if (maps)
        fclose(maps);
}

static void remove_file(void)
{
    mpirun_status_allow();
    guard.is_over = true;
    unlink(guard.file);
}

/* Removes what the killed mpirun would have removed. */
static void clean_up(void *unused)
{
    struct pollfd events[] = {{guard.fifo, POLLIN, 0}, {guard.mpirun, POLLIN, 0}};
    (void)unused;
    while (poll(events, 2, MPIRUN_STATUS_RENEW_EVERY_MS) <= 0)
        utimensat(AT_FDCWD, guard.file, NULL, 0);
    bool was_killed = request >= 0 && events[1].revents != 0;
    remove_file();
    if (!was_killed)
        return;
    remove_shared_memory();
    file_remove_tree(guard.session);
}

static void close_descriptors(void)
{
    if (guard.fifo >= 0)
        close(guard.fifo);
    if (guard.mpirun >= 0)
        close(guard.mpirun);
}

/* F_NOTIFY makes the caller the receiver of the signal, so F_SETOWN comes last. */
static bool request_kill(pid_t mpirun)
{
    request = open(guard.watched, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return request >= 0 && fcntl(request, F_SETSIG, SIGKILL) == 0 &&
           fcntl(request, F_NOTIFY, DN_DELETE) == 0 && fcntl(request, F_SETOWN, mpirun) == 0;
}

/* Returns mpirun's session folder, or NULL. Its name differs between releases. PMIx names the
 * system's folder too, and an mpirun that used that one would not remove it. */
static const char *find_session(void)
{
    struct stat own, shared;
    const char *session = getenv("PMIX_SERVER_TMPDIR"), *system = getenv("PMIX_SYSTEM_TMPDIR");
    return session && system && stat(session, &own) == 0 && stat(system, &shared) == 0 &&
                   own.st_uid == geteuid() && !(own.st_mode & S_IWOTH) &&
                   (own.st_ino != shared.st_ino || own.st_dev != shared.st_dev)
               ? session
               : NULL;
}

bool mpirun_status_guard(void)
{
    const char *session = find_session();
    pid_t mpirun = find_mpirun();
    if (mpirun <= 0 || !session)
        return mpirun == 0;
    snprintf(guard.session, sizeof guard.session, "%s", session);
    snprintf(guard.watched, sizeof guard.watched, "%s/onward", guard.session);
    snprintf(guard.folder, sizeof guard.folder, "%s/unfinished", guard.watched);
    snprintf(guard.file, sizeof guard.file, "%s/%ld", guard.folder, (long)getpid());
    (void)mkdir(guard.watched, 0700); /* Another member may have made these. */
    (void)mkdir(guard.folder, 0700);
    bool is_made = mkfifo(guard.file, 0600) == 0;
    guard.mpirun_pid = mpirun;
    guard.is_over = false;
    guard.fifo = is_made ? open(guard.file, O_RDWR | O_NONBLOCK | O_CLOEXEC) : -1;
    guard.mpirun = portable_pidfd_open(mpirun);
    if (guard.fifo >= 0 && request_kill(mpirun) &&
        background_begin(&guard.cleaner, BACKGROUND_NORMAL, clean_up, NULL, NULL) == ONWARD_OK) {
        guard.member = getpid();
        return true;
    }
    remove_file();
    close_descriptors();
    return false;
}

const char *mpirun_status_folder(pid_t *mpirun)
{
    *mpirun = guard.mpirun_pid;
    return guard.mpirun_pid > 0 && !guard.is_over ? guard.folder : NULL;
}

void mpirun_status_allow(void)
{
    int fd = atomic_exchange(&request, -1);
    if (fd >= 0)
        close(fd);
}

/* The FIFO of a dead member has no reader, and cannot be opened. */
void mpirun_status_allow_on_host(void)
{
    static const double limit_s = 1, look_every_s = 0.005;
    char pattern[PATH_MAX + 64];
    glob_t files;
    double end_s = clock_now_s() + limit_s;
    snprintf(pattern, sizeof pattern, "%s/[0-9]*", guard.folder);
    if (guard.member != getpid() || glob(pattern, 0, NULL, &files) != 0)
        return;
    for (char **file = files.gl_pathv; *file; file++) {
        int fifo = open(*file, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
        if (fifo < 0)
            continue;
        bool is_asked = write(fifo, "", 1) == 1;
        close(fifo);
        while (is_asked && access(*file, F_OK) == 0 && clock_now_s() < end_s)
            sleep_s(look_every_s);
    }
    globfree(&files);
}

void mpirun_status_close(void)
{
    if (guard.member != getpid())
        return;
    mpirun_status_allow();
    if (write(guard.fifo, "", 1) == 1 || errno == EAGAIN) /* A full FIFO has woken the cleaner. */
        background_end(&guard.cleaner);
    close_descriptors();
    guard.member = 0;
}
