/* stand_in.c - a small relay for the scenarios of vacant members. Its program is a child process,
 * which computes the contributions of trial.c in the library's memory. The bits are those of trial.
 *
 *     stand_in [--steps N] [--length N] [--pause US] [--start MS] [--late RANK] [--successors N]
 *              [--hang-at STEP] [--exit-at STEP] [--discard-at STEP] [--poison SUBTASK]
 *              [--crawl-below WORKERS]
 *
 * --start: how long a successor takes to get ready. --late: the first program of that MPI rank is
 * as slow; 0 means all ranks. --successors: how many programs a relay starts after its first.
 * --hang-at, --exit-at, --discard-at: in that step the program of worker 1 does not answer, exits,
 * or throws the step away, once in a task. --poison: from step 40 on, that subtask is deadly.
 * --crawl-below: the steps are slow while workers are missing. It obeys hold_end (lib/await.sh). */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "onward.h"
#include "runtime/vacancy.h"

enum { SUBTASKS = 16, EXIT_STATUS = 3, POISON_STEP = 40 };

struct settings {
    int64_t steps, length, pause_us, start_ms, late, successors, crawl_below;
    int64_t hang_at, exit_at, discard_at, poison; /* -1: none */
};

struct relay {
    struct settings settings;
    struct onward *ow;
    pid_t program;    /* 0: none */
    int socket;       /* to the program */
    int64_t start_ns; /* when the next program is ready; 0: none is coming */
    int array;
    float *total;
};

struct place {
    int fd;
    uint64_t offset, file_bytes;
};

struct job {
    int64_t step;
    uint32_t subtask;
    bool hangs, exits;
    struct place state, part;
};

static void read_arguments(struct settings *settings, int argc, char **argv)
{
    const struct {
        const char *name;
        int64_t *value;
    } known[] = {{"--steps", &settings->steps},
                 {"--length", &settings->length},
                 {"--pause", &settings->pause_us},
                 {"--start", &settings->start_ms},
                 {"--late", &settings->late},
                 {"--successors", &settings->successors},
                 {"--hang-at", &settings->hang_at},
                 {"--exit-at", &settings->exit_at},
                 {"--poison", &settings->poison},
                 {"--discard-at", &settings->discard_at},
                 {"--crawl-below", &settings->crawl_below}};
    for (int i = 1; i + 1 < argc; i++)
        for (size_t k = 0; k < sizeof known / sizeof *known; k++)
            if (strcmp(argv[i], known[k].name) == 0)
                *known[k].value = atoll(argv[i + 1]);
}

static char *map_place(const struct place *place)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%ld/fd/%d", (long)getppid(), place->fd);
    int fd = open(path, O_RDWR);
    void *base = mmap(NULL, place->file_bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (base == MAP_FAILED)
        _exit(1);
    close(fd);
    return base;
}

static void contribute(const struct settings *settings, const struct job *job)
{
    char *state_file = map_place(&job->state), *part_file = map_place(&job->part);
    const float *state = (void *)(state_file + job->state.offset);
    float *part = (void *)(part_file + job->part.offset);
    for (int64_t i = 0; i < settings->length; i++) {
        float x = state[i] + (float)(job->subtask + 1) * 0.001f;
        part[i] = x * (1.0f - x) * 0.37f + (float)((job->step * 7 + i) % 11) * 1e-3f;
    }
    munmap(state_file, job->state.file_bytes);
    munmap(part_file, job->part.file_bytes);
}

static void run_program(const struct settings *settings, int socket)
{
    struct job job;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    signal(SIGSEGV, SIG_DFL);
    while (read(socket, &job, sizeof job) == sizeof job) {
        if (job.exits)
            _exit(EXIT_STATUS);
        if (job.hangs)
            pause();
        if (job.step >= POISON_STEP && job.subtask == settings->poison)
            raise(SIGSEGV);
        contribute(settings, &job);
        if (write(socket, "", 1) != 1)
            break;
    }
    _exit(0);
}

static void start_program(struct relay *relay)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends) != 0 || (relay->program = fork()) < 0)
        abort();
    if (relay->program == 0) { /* MPI's sockets must close when the relay dies */
        dup2(ends[1], STDIN_FILENO);
        for (int fd = STDERR_FILENO + 1; fd < 1024; fd++)
            close(fd);
        run_program(&relay->settings, STDIN_FILENO);
    }
    close(ends[1]);
    relay->socket = ends[0];
    relay->start_ns = 0;
    vacancy_occupy(relay->ow, relay->program);
}

static void reap_program(struct relay *relay, int flags)
{
    int status;
    const char *replace = getenv("ONWARD_REPLACE");
    if (relay->program == 0 || waitpid(relay->program, &status, flags) != relay->program)
        return;
    close(relay->socket);
    relay->program = 0;
    vacancy_vacate(relay->ow, status);
    if (!replace || strcmp(replace, "spawn") == 0)
        relay->start_ns = clock_ns() + relay->settings.start_ms * 1000000;
}

static void idle(void *context)
{
    struct relay *relay = context;
    reap_program(relay, WNOHANG);
    if (relay->start_ns == 0 || clock_ns() < relay->start_ns)
        return;
    if (relay->settings.successors-- > 0)
        start_program(relay);
    else
        vacancy_forsake(relay->ow);
}

/* The worker that takes over the role must not do the same. */
static bool is_due(const struct relay *relay, const struct onward_role *role, int64_t step)
{
    char path[4200];
    if (role->rank != 1 || role->step != step)
        return false;
    snprintf(path, sizeof path, "%s/done.%lld", onward_run_directory(relay->ow), (long long)step);
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL, 0666);
    return fd >= 0 && close(fd) == 0;
}

static struct place find(const struct relay *relay, const void *address)
{
    struct place place;
    if (!vacancy_find_memory(relay->ow, address, &place.fd, &place.offset, &place.file_bytes))
        abort();
    return place;
}

/* Returns false if the program has died. */
static bool add_subtask(struct relay *relay, const struct onward_role *role, uint32_t subtask)
{
    char answer;
    void *part = onward_sum_buffer(relay->ow);
    struct job job = {.step = role->step,
                      .subtask = subtask,
                      .hangs = is_due(relay, role, relay->settings.hang_at),
                      .exits = is_due(relay, role, relay->settings.exit_at),
                      .state = find(relay, onward_read(relay->ow, relay->array)),
                      .part = find(relay, part)};
    if (send(relay->socket, &job, sizeof job, MSG_NOSIGNAL) == sizeof job &&
        read(relay->socket, &answer, 1) == 1)
        return onward_sum_add(relay->ow, subtask, part) == ONWARD_OK;
    reap_program(relay, 0);
    return false;
}

/* Each slow step is longer than the one before, so 150 steps last for two minutes. */
static void crawl(const struct settings *settings, const struct onward_role *role)
{
    enum { GROWTH_NS = 10000000 };
    const char *hold = getenv("TRIAL_END_HELD");
    if (role->size < settings->crawl_below || (hold && access(hold, F_OK) == 0))
        sleep_ns(role->step * GROWTH_NS);
}

static void step(struct relay *relay, const struct onward_role *role)
{
    if (is_due(relay, role, relay->settings.discard_at) && onward_discard(relay->ow) == ONWARD_OK)
        return;
    onward_sum_begin(relay->ow, ONWARD_FLOAT, (size_t)relay->settings.length);
    for (uint32_t k = role->first; k < role->first + role->count; k++)
        if (!add_subtask(relay, role, k))
            return;
    sleep_ns(relay->settings.pause_us * 1000);
    crawl(&relay->settings, role);
    if (onward_sum_end(relay->ow, relay->total) != ONWARD_OK)
        return;
    const float *state = onward_read(relay->ow, relay->array);
    float *next = onward_write(relay->ow, relay->array);
    for (int64_t i = 0; i < relay->settings.length; i++)
        next[i] = state[i] + 0.05f * relay->total[i] / (float)SUBTASKS - 0.01f * state[i];
}

static void work(struct relay *relay)
{
    struct onward_role role;
    int rank;
    uint64_t dims[] = {(uint64_t)relay->settings.length};
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    onward_alloc(relay->ow, "state", ONWARD_FLOAT, 1, dims, ONWARD_REPLICATED, &relay->array);
    if (rank > 0 && (relay->settings.late == rank || relay->settings.late == 0))
        relay->start_ns = clock_ns() + relay->settings.start_ms * 1000000;
    else if (rank > 0)
        start_program(relay);
    while (onward_next(relay->ow, &role) == ONWARD_STEP)
        step(relay, &role);
}

int main(int argc, char **argv)
{
    struct relay relay = {.settings = {100, 1000, 0, 200, -1, 1000, 0, -1, -1, -1, -1}};
    struct onward_options options;
    read_arguments(&relay.settings, argc, argv);
    onward_options_init(&options);
    options.subtask_count = SUBTASKS;
    options.step_count = relay.settings.steps;
    options.program = "stand_in";
    int code = onward_open(MPI_COMM_NULL, &options, &relay.ow);
    if (code != ONWARD_OK) {
        fprintf(stderr, "stand_in: %s\n", onward_text(NULL));
        return onward_exit_code(code);
    }
    relay.total = calloc((size_t)relay.settings.length, sizeof *relay.total);
    if (!relay.total)
        abort();
    vacancy_enable(relay.ow, &(struct vacancy_hooks){&relay, idle});
    work(&relay);
    if (vacancy_is_changeover(relay.ow))
        puts("stand_in: changeover");
    code = onward_exit_code(onward_close(relay.ow));
    free(relay.total);
    return code;
}
