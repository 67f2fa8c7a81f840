/* forks.c - the waiting process itself; see host/programs/waiting.h. */
#include <fcntl.h>
#include <limits.h>
#include <link.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/grow.h"
#include "base/match.h"
#include "base/resident.h"
#include "host/programs/waiting.h"
#include "host/relay/relay.h"

enum { REQUEST_LIMIT_MS = 5000 };

struct forked {
    struct child child;
    int connection;
};

/* Returns a list that ends with NULL, or NULL. The list lasts as long as the process. */
static char **read_environment(int fd)
{
    FILE *file = fdopen(fd, "r");
    char **list = NULL;
    for (size_t count = 0; file && (list = grow_by_one(list, count, sizeof *list)); count++) {
        size_t room = 0;
        list[count] = NULL;
        if (getdelim(&list[count], &room, '\0', file) > 0)
            continue;
        free(list[count]);
        list[count] = NULL;
        break;
    }
    if (file)
        fclose(file);
    return list;
}

/* Returns whether `other` has all the variables of `one` that libraries read while they load. */
static bool loads_alike(char *const *one, char *const *other)
{
    static const char *const read_early[] = {"LD_PRELOAD=", "UCX_", NULL};
    for (; *one; one++)
        if (begins_with_any(*one, read_early) && !is_one_of(*one, (const char *const *)other))
            return false;
    return true;
}

/* Returns 1 if the list of folders leads to another file than this loaded library. */
static int finds_other(struct dl_phdr_info *library, size_t size, void *folders)
{
    char path[PATH_MAX];
    struct stat loaded, found;
    const char *name = strrchr(library->dlpi_name, '/');
    (void)size;
    for (const char *folder = folders; name && *folder;) {
        int length = (int)strcspn(folder, ":");
        snprintf(path, sizeof path, "%.*s%s", length, folder, name);
        if (stat(path, &found) == 0)
            return stat(library->dlpi_name, &loaded) != 0 || loaded.st_ino != found.st_ino ||
                   loaded.st_dev != found.st_dev;
        folder += length + (folder[length] == ':');
    }
    return 0;
}

/* mpirun puts the folder of its own libraries in front of LD_LIBRARY_PATH. */
static bool has_same_libraries(void)
{
    char *folders = getenv("LD_LIBRARY_PATH");
    return !folders || dl_iterate_phdr(finds_other, folders) == 0;
}

/* A keeper in a container does not see the files of an mpirun outside. */
static bool has_same_mounts(pid_t asker)
{
    char path[64];
    struct stat own, other;
    snprintf(path, sizeof path, "/proc/%d/ns/mnt", asker);
    return stat("/proc/self/ns/mnt", &own) == 0 && stat(path, &other) == 0 &&
           own.st_ino == other.st_ino;
}

/* The kernel kills this process as the peer closes the connection, however the peer ends. */
static bool tie_to(int connection)
{
    struct pollfd closed = {connection, POLLIN, 0};
    return fcntl(connection, F_SETOWN, getpid()) == 0 &&
           fcntl(connection, F_SETSIG, SIGKILL) == 0 && fcntl(connection, F_SETFL, O_ASYNC) == 0 &&
           poll(&closed, 1, 0) == 0;
}

/* In the new process: takes what an executed relay would have inherited from `asker`. After a
 * failure, onward-rank executes a relay. */
static bool take_over(int connection, pid_t asker, struct wire_message *request)
{
    cpu_set_t cores;
    sigset_t none;
    char number[32];
    if (poll(&(struct pollfd){connection, POLLIN, 0}, 1, REQUEST_LIMIT_MS) <= 0 ||
        wire_receive(connection, request) != WIRE_RECEIVED || request->head.kind != WIRE_FORK ||
        request->head.code != WIRE_VERSION || fchdir(request->fds[WAITING_DIRECTORY]) != 0)
        return false;
    char **environment = read_environment(wire_take_fd(request, WAITING_ENVIRONMENT));
    if (!environment || !loads_alike(environment, environ) || !loads_alike(environ, environment))
        return false;
    environ = environment;
    if (!has_same_libraries() || !has_same_mounts(asker))
        return false;
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        if (dup2(request->fds[fd], fd) < 0)
            return false;
    wire_close_fds(request);
    if (sched_getaffinity(asker, sizeof cores, &cores) == 0)
        sched_setaffinity(0, sizeof cores, &cores);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    snprintf(number, sizeof number, "%d", asker);
    struct wire_head forked = {.kind = WIRE_FORKED, .a = getpid()};
    return setenv(PARENT_VARIABLE, number, 1) == 0 && setpgid(0, 0) == 0 && tie_to(connection) &&
           wire_send(connection, forked, NULL, 0, NULL, 0);
}

static void tell_ends(struct forked *list, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (!child_await(&list[i].child, 0))
            continue;
        struct wire_head ended = {.kind = WIRE_ENDED, .a = list[i].child.status};
        wire_send(list[i].connection, ended, NULL, 0, NULL, 0);
        wire_close(&list[i].connection);
        list[i].child = (struct child){.pid = 0};
    }
}

/* Returns a free entry, or NULL. */
static struct forked *find_room(struct forked **list, size_t *count)
{
    for (size_t i = 0; i < *count; i++)
        if ((*list)[i].child.pid == 0)
            return &(*list)[i];
    struct forked *grown = grow_by_one(*list, *count, sizeof *grown);
    if (!grown)
        return NULL;
    *list = grown;
    grown[*count] = (struct forked){.connection = -1};
    return &grown[(*count)++];
}

/* A batch system signals every process of the job. Only the keeper ends this one. */
void forks_serve(struct wire_message *request)
{
    struct forked *list = NULL;
    size_t count = 0;
    struct pollfd fds[] = {{STDIN_FILENO, POLLIN, 0}, {child_signals_open(), POLLIN, 0}};
    while (fds[1].fd >= 0 && poll(fds, 2, -1) >= 0) {
        child_signals_drop(fds[1].fd);
        tell_ends(list, count);
        pid_t asker;
        int connection = wire_accept(STDIN_FILENO, &asker);
        struct forked *room = connection >= 0 ? find_room(&list, &count) : NULL;
        pid_t pid = room ? child_fork(&room->child) : -1;
        if (pid < 0) {
            wire_close(&connection);
            continue;
        }
        wire_close(&room->child.input);
        if (pid > 0) {
            room->connection = connection;
            continue;
        }
        for (size_t i = 0; i < count; i++)
            wire_close(&list[i].connection);
        free(list);
        close(fds[1].fd);
        if (take_over(connection, asker, request))
            return;
        break;
    }
    _exit(EXIT_FAILURE);
}
