/* pbs_reach.c - runs a command on another host of the job, as a task of PBS.
 *
 * pbs_tmrsh starts the task there, so that PBS knows it and ends it with the job, and no ssh is
 * needed. But PBS puts the task's output into that of the job, and starts it with the variables
 * that the job was submitted with. So the PBS task runs onward-host, which connects back once for
 * each standard stream. It receives the job script's variables, and then becomes the command. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/match.h"
#include "base/ports.h"
#include "base/process/child.h"
#include "base/say.h"
#include "launch/pbs/pbs.h"

extern char **environ;

const char *const pbs_host_variables[] = {"CUDA_VISIBLE_DEVICES", "OFFLOAD_DEVICES", "NCPUS", NULL};

enum { TOKEN_BYTES = 33, MAX_WORDS = 1024, NOT_EXECUTED = 127, TURN_MS = 100, STREAMS = 3 };

/* One standard stream on its way between this process and the PBS task. */
struct flow {
    int socket; /* -1 until the PBS task has connected */
    bool is_over;
    char bytes[PIPE_BUF]; /* A writable pipe takes this much without blocking. */
    size_t begin, end;
};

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

/* Any user can read a command line, and a PBS task gets neither input nor variables. So the token
 * waits in a private file, beside the run directories that all hosts share. */
static bool store_token(const char token[TOKEN_BYTES], char path[PATH_MAX])
{
    const char *const folders[] = {getenv("ONWARD_DIR"), getenv("PBS_O_WORKDIR"), getenv("HOME")};
    int fd = -1;
    errno = ENOENT;
    for (size_t i = 0; fd < 0 && i < sizeof folders / sizeof *folders; i++)
        if (folders[i] && *folders[i] == '/' &&
            snprintf(path, PATH_MAX, "%s/.onward-token-XXXXXX", folders[i]) < PATH_MAX)
            fd = mkostemp(path, O_CLOEXEC);
    if (fd < 0)
        return false;
    bool is_written = write(fd, token, TOKEN_BYTES) == TOKEN_BYTES;
    if (close(fd) == 0 && is_written)
        return true;
    unlink(path);
    return false;
}

static bool load_token(const char *path, char token[TOKEN_BYTES])
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool is_read = fd >= 0 && read(fd, token, TOKEN_BYTES) == TOKEN_BYTES;
    if (!is_read)
        say("onward-host answer: %s: expected a token, in a folder that all hosts share", path);
    if (fd >= 0)
        close(fd);
    return is_read;
}

/* Listens on a free port and writes its number to `port`. Returns the socket, or -1 on failure. */
static int listen_somewhere(char *port, size_t port_bytes)
{
    uint16_t number = 0;
    int fd = ports_listen(false, 4, &number);
    snprintf(port, port_bytes, "%u", number);
    return fd;
}

/* Starts: pbs_tmrsh HOST onward-host answer SELF PORT TOKEN_FILE COMMAND...
 * Standard input and output are for the command alone. */
static int start_caller(struct child *caller, int argc, char **argv, char *port, char *token_file,
                        struct error *error)
{
    char program[PATH_MAX] = "", self[256];
    char *words[MAX_WORDS + 8] = {"pbs_tmrsh", argv[0], program, "answer", self, port, token_file};
    const struct child_plan plan = {.arguments = words,
                                    .input = CHILD_NULL,
                                    .output = STDERR_FILENO,
                                    .error_output = CHILD_INHERIT,
                                    .same_group = true,
                                    .keeps_ignored_signals = true};
    memcpy(words + 7, argv + 1, (size_t)(argc - 1) * sizeof *argv);
    if (readlink("/proc/self/exe", program, sizeof program - 1) <= 0 ||
        gethostname(self, sizeof self) != 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "the name of this program or host");
    return child_launch(caller, &plan, error);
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

static void send_at_once(int fd)
{
    int yes = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
}

/* Takes a connection that begins with the token and the number of a stream, and disconnects any
 * other client. The variables go out on the connection for standard error. */
static void accept_stream(int listener, const char *token, struct flow *flows)
{
    unsigned char hello[TOKEN_BYTES + 1];
    struct timeval limit = {.tv_sec = call_limit_s};
    int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
    if (fd < 0)
        return;
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    send_at_once(fd);
    bool has_token = recv(fd, hello, sizeof hello, MSG_WAITALL) == sizeof hello &&
                     !memcmp(hello, token, TOKEN_BYTES);
    int stream = has_token ? hello[TOKEN_BYTES] : STREAMS;
    if (stream < STREAMS && flows[stream].socket < 0 &&
        (stream != STDERR_FILENO || send_variables(fd)))
        flows[stream].socket = fd;
    else
        close(fd);
}

/* Returns what the flow waits for: room for its bytes if it has any, and otherwise new bytes. */
static struct pollfd awaited(const struct flow *flow, int stream)
{
    bool has_bytes = flow->begin < flow->end;
    int fd = has_bytes == (stream == STDIN_FILENO) ? flow->socket : stream;
    return (struct pollfd){flow->socket < 0 || flow->is_over ? -1 : fd,
                           has_bytes ? POLLOUT : POLLIN, 0};
}

static void move(struct flow *flow, int fd)
{
    bool has_bytes = flow->begin < flow->end;
    const char *rest = flow->bytes + flow->begin;
    size_t size = flow->end - flow->begin;
    ssize_t moved = !has_bytes           ? read(fd, flow->bytes, sizeof flow->bytes)
                    : fd == flow->socket ? send(fd, rest, size, MSG_DONTWAIT | MSG_NOSIGNAL)
                                         : write(fd, rest, size);
    if (moved > 0 && has_bytes) {
        flow->begin += (size_t)moved;
    } else if (moved > 0) {
        flow->begin = 0;
        flow->end = (size_t)moved;
    } else if (moved == 0 || (errno != EAGAIN && errno != EINTR)) {
        flow->is_over = true;
        shutdown(flow->socket, SHUT_RDWR); /* For standard input, the command now reads its end. */
    }
}

/* Relays the streams until the PBS task has ended and all output has arrived. The task's
 * connections may show up one turn after its exit. */
static int relay(int listener, const char *token, const char *token_file, struct child *caller)
{
    struct flow flows[STREAMS] = {{.socket = -1}, {.socket = -1}, {.socket = -1}};
    for (;;) {
        struct pollfd fds[STREAMS + 1] = {[STREAMS] = {-1, POLLIN, 0}};
        for (int i = 0; i < STREAMS; i++) {
            fds[i] = awaited(&flows[i], i);
            if (flows[i].socket < 0)
                fds[STREAMS].fd = listener;
        }
        bool is_all_out = caller->ended && fds[STDOUT_FILENO].fd < 0 && fds[STDERR_FILENO].fd < 0;
        if (is_all_out)
            fds[STDIN_FILENO].fd = -1;
        if (poll(fds, STREAMS + 1, TURN_MS) <= 0 && is_all_out)
            break;
        for (int i = 0; i < STREAMS; i++)
            if (fds[i].revents)
                move(&flows[i], fds[i].fd);
        if (fds[STREAMS].revents)
            accept_stream(listener, token, flows);
        if (fds[STREAMS].revents && flows[STDIN_FILENO].socket >= 0)
            unlink(token_file);
        child_await(caller, 0);
    }
    return child_exit_code(caller->status);
}

int pbs_reach(int argc, char **argv)
{
    char token[TOKEN_BYTES], token_file[PATH_MAX], port[8];
    struct child caller;
    struct error error;
    if (argc < 2 || argc > MAX_WORDS || !getenv("PBS_NODEFILE")) {
        say("onward-host reach: expected HOST COMMAND, in a job of PBS (PBS_NODEFILE)");
        return EXIT_USAGE;
    }
    int listener = listen_somewhere(port, sizeof port);
    if (listener < 0 || !make_token(token)) {
        say("onward-host reach: no socket for the output: %m");
        return 1;
    }
    if (!store_token(token, token_file)) {
        say("onward-host reach: expected to write a file in ONWARD_DIR, PBS_O_WORKDIR or HOME: %m");
        return 1;
    }
    int code = start_caller(&caller, argc, argv, port, token_file, &error);
    int exit_code = code == ONWARD_OK              ? relay(listener, token, token_file, &caller)
                    : code == ONWARD_ERR_NOT_FOUND ? NOT_EXECUTED
                                                   : 1;
    if (code != ONWARD_OK)
        say("onward-host reach: %s", error.text);
    unlink(token_file);
    return exit_code;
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

/* The cgroup hook names each host's own GPUs by their UUIDs, so such a value must stay. */
static void take_variables(int fd)
{
    char *variable = NULL;
    size_t size = 0;
    FILE *stream = fdopen(dup(fd), "r");
    while (stream && getdelim(&variable, &size, '\0', stream) > 0) {
        char *equals = strchr(variable, '=');
        if (equals) {
            *equals = '\0';
            setenv(variable, equals + 1, !is_one_of(variable, pbs_host_variables));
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
    if (argc < 4) {
        say("onward-host answer: expected HOST PORT TOKEN_FILE COMMAND, from onward-host reach");
        return EXIT_USAGE;
    }
    alarm((unsigned)call_limit_s);
    char *command = join_words(argc - 3, argv + 3), hello[TOKEN_BYTES + 1];
    if (!load_token(argv[2], hello))
        return 1;
    for (int stream = 0; stream < STREAMS; stream++) {
        int fd = command ? call(argv[0], argv[1]) : -1;
        hello[TOKEN_BYTES] = (char)stream;
        if (fd < 0 || send(fd, hello, sizeof hello, 0) != sizeof hello || dup2(fd, stream) < 0)
            return 1;
        send_at_once(stream);
        if (fd != stream)
            close(fd);
    }
    take_variables(STDERR_FILENO);
    alarm(0);
    execl("/bin/sh", "sh", "-c", command, (char *)NULL);
    say("sh: %m");
    return NOT_EXECUTED;
}
