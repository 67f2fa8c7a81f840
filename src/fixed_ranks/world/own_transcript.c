/* own_transcript.c - see own_transcript.h. */
#include "fixed_ranks/world/own_transcript.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#include "base/process/child.h"
#include "preload/files/job.h"
#include "preload/files/journal.h"

enum { PIECE_BYTES = 1 << 16, MOST_BYTES = 16 << 20, RELAY_LIMIT_S = 60 };

static struct {
    struct child process;
    int real;
    ino_t pipe; /* 0: there is no relay */
} relay;

/* The program's children may hold the pipe, so the socket tells when the rank is done. */
_Noreturn static void run_relay(const char *path, int socket)
{
    char piece[PIECE_BYTES];
    struct pollfd polled[] = {{STDIN_FILENO, POLLIN, 0}, {socket, POLLIN, 0}};
    int transcript = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_APPEND, 0600);
    prctl(PR_SET_NAME, "onward-log");
    while (poll(polled, 2, -1) > 0) {
        if (!polled[0].revents) {
            close(socket);
            polled[1].fd = -1;
            continue;
        }
        ssize_t count = read(STDIN_FILENO, piece, sizeof piece);
        if (count <= 0 || !write_all(STDOUT_FILENO, piece, (size_t)count))
            break;
        if (lseek(transcript, 0, SEEK_CUR) < MOST_BYTES || ftruncate(transcript, 0) == 0)
            write_all(transcript, piece, (size_t)count); /* The successor warns of a gap anyway. */
    }
    _exit(0);
}

/* The relay is a grandchild, since the program may wait for all its children. */
static bool start_relay(const char *path, int input)
{
    sigset_t all;
    pid_t pid = child_fork(&relay.process);
    if (pid != 0)
        return pid > 0 && child_await(&relay.process, RELAY_LIMIT_S) && relay.process.status == 0;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, NULL);
    dup2(input, STDIN_FILENO);
    if ((pid = child_fork(&(struct child){0})) != 0)
        _exit(pid < 0);
    run_relay(path, child_detach(relay.process.input));
}

static void put_relay_between(const char *path)
{
    int ends[2];
    struct stat status;
    bool is_terminal = isatty(STDOUT_FILENO); /* as under srun --unbuffered */
    if (fstat(STDOUT_FILENO, &status) != 0 || !(S_ISFIFO(status.st_mode) || is_terminal) ||
        (relay.real = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1)) < 0 ||
        pipe2(ends, O_CLOEXEC) != 0)
        return;
    if (fstat(ends[0], &status) == 0 && start_relay(path, ends[0]) &&
        dup2(ends[1], STDOUT_FILENO) >= 0)
        relay.pipe = status.st_ino;
    if (is_terminal && __fbufsize(stdout) == 0) /* The C library has not chosen a buffer yet. */
        setvbuf(stdout, NULL, _IOLBF, 0);
    close(ends[0]);
    close(ends[1]);
}

void own_transcript_begin(void)
{
    char path[PATH_MAX];
    if (files.rank != 0 || files.job.step_ns <= 0 || !job_path(path, JOB_FILES_PRINTED))
        return;
    files_suspended++;
    unlink(path);
    if (job_own_node() > 0)
        put_relay_between(path);
    files_suspended--;
}

/* A program may have sent its stream to a file of its own meanwhile. */
void own_transcript_end(void)
{
    struct stat status;
    if (!relay.pipe)
        return;
    fflush(stdout);
    shutdown(relay.process.input, SHUT_WR);
    poll(&(struct pollfd){.fd = relay.process.input, .events = POLLIN}, 1, 1000 * RELAY_LIMIT_S);
    if (fstat(STDOUT_FILENO, &status) == 0 && status.st_ino == relay.pipe)
        dup2(relay.real, STDOUT_FILENO);
    relay.pipe = 0;
}
