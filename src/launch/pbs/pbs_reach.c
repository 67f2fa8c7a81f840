/* pbs_reach.c - runs a command on another host of the job, as a task of PBS.
 *
 * pbs_tmrsh starts the task there, so that PBS knows it and ends it with the job, and no ssh is
 * needed. But PBS puts the task's output into that of the job, and starts it with the variables
 * that the job was submitted with. So the PBS task runs onward-host, which connects back, receives
 * the job script's variables, and sends the command's output. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/say.h"
#include "launch/pbs/pbs.h"

extern char **environ;

enum { TOKEN_BYTES = 33, MAX_WORDS = 1024, NOT_EXECUTED = 127, TURN_MS = 100 };

static const int call_limit_s = 15; /* Limits the waits for a connection and for the token. */

/* The token distinguishes the PBS task from other clients that connect to the port. */
static bool make_token(char token[TOKEN_BYTES])
{
    unsigned char bytes[(TOKEN_BYTES - 1) / 2];
    if (getrandom(bytes, sizeof bytes, 0) != sizeof bytes)
        return false;
    for (size_t i = 0; i < sizeof bytes; i++)
        snprintf(token + 2 * i, 3, "%02x", bytes[i]);
    return true;
}

/* Listens on a free port and writes its number to `port`. Returns the socket, or -1 on failure. */
static int listen_somewhere(char *port, size_t port_bytes)
{
    struct sockaddr_in address = {.sin_family = AF_INET};
    socklen_t size = sizeof address;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return -1;
    if (bind(fd, (struct sockaddr *)&address, size) != 0 || listen(fd, 4) != 0 ||
        getsockname(fd, (struct sockaddr *)&address, &size) != 0) {
        close(fd);
        return -1;
    }
    snprintf(port, port_bytes, "%u", ntohs(address.sin_port));
    return fd;
}

/* The child process executes: pbs_tmrsh HOST onward-host answer SELF PORT TOKEN COMMAND... */
static void become_caller(int argc, char **argv, const char *port, const char *token, pid_t parent)
{
    char program[PATH_MAX], self[256];
    const char *words[MAX_WORDS + 8] = {"pbs_tmrsh", argv[0], program, "answer", self, port, token};
    ssize_t length = readlink("/proc/self/exe", program, sizeof program - 1);
    for (int i = 1; i < argc; i++)
        words[6 + i] = argv[i];
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (length <= 0 || gethostname(self, sizeof self) != 0 || getppid() != parent)
        _exit(NOT_EXECUTED);
    program[length] = '\0';
    execvp(words[0], (char *const *)words);
    dprintf(STDERR_FILENO, "pbs_tmrsh: %m\n");
    _exit(NOT_EXECUTED);
}

/* Each variable is sent with its NUL. PBS_* variables are skipped, because they differ between PBS
 * tasks. */
static bool send_variables(int fd)
{
    bool sent = true;
    for (char **each = environ; sent && *each; each++) {
        size_t size = strlen(*each) + 1;
        if (strncmp(*each, "PBS_", 4) != 0)
            sent = send(fd, *each, size, MSG_NOSIGNAL) == (ssize_t)size;
    }
    return sent && shutdown(fd, SHUT_WR) == 0;
}

/* Returns the connection to the PBS task, or -1 if there is none. A client without the token is
 * disconnected. */
static int accept_task(int listener, const char *token)
{
    char line[TOKEN_BYTES];
    struct timeval limit = {.tv_sec = call_limit_s};
    int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
    if (fd < 0)
        return -1;
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    if (recv(fd, line, sizeof line, MSG_WAITALL) == sizeof line &&
        !memcmp(line, token, sizeof line) && send_variables(fd))
        return fd;
    close(fd);
    return -1;
}

/* Copies pending output. Returns false once no more will come. */
static bool copy_output(int fd)
{
    char bytes[4096];
    ssize_t got = recv(fd, bytes, sizeof bytes, MSG_DONTWAIT);
    for (ssize_t done = 0, put; done < got; done += put)
        if ((put = write(STDOUT_FILENO, bytes + done, (size_t)(got - done))) <= 0)
            return false;
    return got > 0 || (got < 0 && (errno == EAGAIN || errno == EINTR));
}

/* Relays output until the PBS task has ended and all output has arrived. The task's connection may
 * show up one turn after its exit. */
static int relay(int listener, const char *token, pid_t caller)
{
    int status = 0, fd = -1;
    for (bool ended = false, is_open = true;;) {
        struct pollfd source = {fd < 0 ? listener : is_open ? fd : -1, POLLIN, 0};
        int ready = poll(&source, 1, TURN_MS);
        if (ready > 0 && fd < 0)
            fd = accept_task(listener, token);
        else if (ready > 0)
            is_open = copy_output(fd);
        else if (ended && (fd < 0 || !is_open))
            break;
        ended = ended || waitpid(caller, &status, WNOHANG) == caller;
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

int pbs_reach(int argc, char **argv)
{
    char token[TOKEN_BYTES], port[8];
    if (argc < 2 || argc > MAX_WORDS || !getenv("PBS_NODEFILE")) {
        say("onward-host reach: expected HOST COMMAND, in a job of PBS (PBS_NODEFILE)");
        return EXIT_USAGE;
    }
    int listener = listen_somewhere(port, sizeof port);
    if (listener < 0 || !make_token(token)) {
        say("onward-host reach: no socket for the output: %m");
        return 1;
    }
    pid_t parent = getpid(), caller = fork();
    if (caller == 0)
        become_caller(argc, argv, port, token, parent);
    if (caller > 0)
        return relay(listener, token, caller);
    say("onward-host reach: no process: %m");
    return 1;
}

static int call(const char *host, const char *port)
{
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM}, *found = NULL;
    int fd = -1, code = getaddrinfo(host, port, &hints, &found);
    if (code != 0) {
        say("onward-host answer: %s: %s", host, gai_strerror(code));
        return -1;
    }
    for (struct addrinfo *each = found; each && fd < 0; each = each->ai_next) {
        fd = socket(each->ai_family, each->ai_socktype, 0);
        if (fd >= 0 && connect(fd, each->ai_addr, each->ai_addrlen) != 0) {
            close(fd);
            fd = -1;
        }
    }
    if (fd < 0)
        say("onward-host answer: %s port %s: %m", host, port);
    freeaddrinfo(found);
    return fd;
}

static void take_variables(int fd)
{
    char *variable = NULL;
    size_t size = 0;
    FILE *stream = fdopen(dup(fd), "r");
    while (stream && getdelim(&variable, &size, '\0', stream) > 0) {
        char *equals = strchr(variable, '=');
        if (equals) {
            *equals = '\0';
            setenv(variable, equals + 1, 1);
        }
    }
    free(variable);
    if (stream)
        fclose(stream);
}

/* Joins the words into one shell command, as ssh does. */
static char *join_words(int count, char **words)
{
    char *text = NULL;
    size_t size;
    FILE *stream = open_memstream(&text, &size);
    for (int i = 0; stream && i < count; i++)
        fprintf(stream, "%s%s", i ? " " : "", words[i]);
    return stream && fclose(stream) == 0 ? text : NULL;
}

int pbs_answer(int argc, char **argv)
{
    if (argc < 4 || strlen(argv[2]) != TOKEN_BYTES - 1) {
        say("onward-host answer: expected HOST PORT TOKEN COMMAND, from onward-host reach");
        return EXIT_USAGE;
    }
    alarm((unsigned)call_limit_s);
    int fd = call(argv[0], argv[1]), nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
    char *command = join_words(argc - 3, argv + 3);
    if (fd < 0 || nothing < 0 || !command || send(fd, argv[2], TOKEN_BYTES, 0) != TOKEN_BYTES)
        return 1;
    take_variables(fd);
    alarm(0);
    dup2(nothing, STDIN_FILENO);
    dup2(fd, STDOUT_FILENO);
    dup2(fd, STDERR_FILENO);
    close(fd);
    execl("/bin/sh", "sh", "-c", command, (char *)NULL);
    say("sh: %m");
    return NOT_EXECUTED;
}
