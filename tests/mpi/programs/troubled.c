/* troubled.c - fits a line, and meets a trouble on the way. -DBLOCK builds it with onward_world.h.
 *
 *     troubled [SETUP]       SETUP: scatter, rank, dup, server or mask; only without -DBLOCK
 *
 * A scenario steers it by files in the folder $CUES. Each file holds the number of a step.
 *     crash, nan     all ranks crash, or the weight becomes NaN, in that step
 *     memory         rank 0 takes memory without end
 *     hang           rank 0 waits in a read; the file is removed first
 *     sleep, spin    rank 0 sleeps or computes for 12 s
 *     ask            rank 0 waits at a terminal for 12 s
 *     write          rank 0 appends a byte to a file twice a second, for 12 s
 *     hold           the steps from there on take 0.1 s, and the last one waits for the file to go
 *     away           the file `data' cannot be opened from that step on, nor in the setup
 *     stale          from that step on, a read fails with ESTALE
 *     setup          the setup waits until the file is gone
 * Each step appends its number to $CUES/steps, and the end prints the weight. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <errno.h>
#include <fcntl.h>
#include <math.h>
#include <mpi.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <termios.h>
#include <time.h>
#include <unistd.h>
#ifdef BLOCK
#include <onward_world.h>
#else
#include <onward.h>
#endif

enum { STEPS = 100, SHARES = 8, LONG_S = 12 };

static double weight;

static const char *path_of(const char *cue)
{
    static char path[4096];
    snprintf(path, sizeof path, "%s/%s", getenv("CUES") ? getenv("CUES") : ".", cue);
    return path;
}

/* Returns a step beyond all others if the cue is missing. */
static long step_of(const char *cue)
{
    long step = 2 * STEPS;
    FILE *file = fopen(path_of(cue), "r");
    if (file && fscanf(file, "%ld", &step) != 1)
        step = 0;
    if (file)
        fclose(file);
    return step;
}

static void append(const char *name, long number)
{
    FILE *file = fopen(path_of(name), "a");
    if (!file || fprintf(file, "%ld\n", number) < 0 || fclose(file) != 0)
        exit(9);
}

static void give_up(int error)
{
    errno = error;
    perror("data");
    MPI_Abort(MPI_COMM_WORLD, 3);
}

static void wait_at_terminal(void)
{
    struct termios modes;
    int keyboard = posix_openpt(O_RDWR | O_NOCTTY);
    int terminal = unlockpt(keyboard) == 0 ? open(ptsname(keyboard), O_RDWR | O_NOCTTY) : -1;
    if (tcgetattr(terminal, &modes) != 0)
        exit(9);
    modes.c_lflag &= ~(tcflag_t)ICANON;
    modes.c_cc[VMIN] = 0;
    modes.c_cc[VTIME] = 10 * LONG_S;
    if (tcsetattr(terminal, TCSANOW, &modes) != 0 || read(terminal, &keyboard, 1) != 0)
        exit(9);
}

static void take_long(long step)
{
    int ends[2];
    time_t end = time(NULL) + LONG_S;
    if (step == step_of("hang") && unlink(path_of("hang")) == 0 && pipe(ends) == 0)
        while (read(ends[0], ends, 1) < 0)
            continue;
    for (bool sleeps = step == step_of("sleep"); sleeps && time(NULL) < end;)
        sleep(1);
    for (bool spins = step == step_of("spin"); spins && time(NULL) < end;)
        continue;
    for (bool writes = step == step_of("write"); writes && time(NULL) < end; usleep(500000))
        append("written", 0);
    if (step == step_of("ask"))
        wait_at_terminal();
    for (bool takes = step == step_of("memory"); takes;) {
        char *volatile page = malloc(4096);
        takes = page != NULL;
        if (takes)
            *page = 1;
    }
}

static void meet_trouble(long step, int rank)
{
    usleep(step >= step_of("hold") ? 100000 : 2000);
    while (step == STEPS - 1 && step_of("hold") < STEPS)
        usleep(100000);
    if (step == step_of("crash"))
        raise(SIGSEGV);
    if (step == step_of("nan"))
        weight = NAN;
    if (step >= step_of("away"))
        give_up(ENOENT);
    if (step >= step_of("stale"))
        give_up(ESTALE);
    if (rank == 0)
        take_long(step);
}

static void set_up(void)
{
    while (step_of("setup") == 0)
        usleep(100000);
    if (step_of("away") <= STEPS && step_of("steps") <= STEPS)
        give_up(ENOENT);
}

#ifdef BLOCK
int main(int argc, char **argv)
{
    int rank, size;
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &size);
    set_up();
    for (long step = 0; step < STEPS; step++) {
        double slope = 0;
        ONWARD_STATE {
            ONWARD_KEEP(step, weight);
        }
        meet_trouble(step, rank);
        for (int share = rank; share < SHARES; share += size)
            slope += weight - share;
        MPI_Allreduce(MPI_IN_PLACE, &slope, 1, MPI_DOUBLE, MPI_SUM, MPI_COMM_WORLD);
        weight -= 0.001 * slope;
        if (rank == 0)
            append("steps", step);
    }
    if (rank == 0)
        printf("weight %.9f\n", weight);
    return MPI_Finalize();
}
#else
/* Returns the communicator on which a step broadcasts. */
static MPI_Comm misuse_world(const char *setup)
{
    int numbers[64] = {0}, own;
    MPI_Comm comm = MPI_COMM_WORLD;
    if (!strcmp(setup, "scatter"))
        MPI_Scatter(numbers, 1, MPI_INT, &own, 1, MPI_INT, 0, comm);
    if (!strcmp(setup, "rank"))
        MPI_Comm_rank(comm, &own);
    if (!strcmp(setup, "dup"))
        MPI_Comm_dup(MPI_COMM_WORLD, &comm);
    return comm;
}

int main(int argc, char **argv)
{
    const char *setup = argc > 1 ? argv[1] : "";
    float mask[2] = {1, strcmp(setup, "mask") ? 0 : NAN};
    struct onward_options options;
    struct onward_role role;
    struct onward *ow;
    onward_options_init(&options);
    options.subtask_count = SHARES;
    options.step_count = STEPS;
    options.wants_finish = true;
    if (onward_open(MPI_COMM_NULL, &options, &ow) != ONWARD_OK)
        return 1;
    MPI_Comm comm = misuse_world(setup);
    set_up();
    onward_protect(ow, "mask", mask, ONWARD_FLOAT, 1, (uint64_t[]){2}, ONWARD_REPLICATED);
    onward_protect(ow, "weight", &weight, ONWARD_DOUBLE, 1, (uint64_t[]){1}, ONWARD_REPLICATED);
    for (int verdict; (verdict = onward_next(ow, &role)) > ONWARD_DONE;) {
        double slope;
        if (verdict == ONWARD_FINISH) {
            if (role.rank == 0)
                printf("weight %.9f\n", weight);
            continue;
        }
        meet_trouble((long)role.step, role.rank);
        MPI_Bcast(&weight, 1, MPI_DOUBLE, 0, comm);
        onward_sum_begin(ow, ONWARD_DOUBLE, 1);
        for (uint32_t share = role.first; share < role.first + role.count; share++)
            onward_sum_add(ow, share, &(double){weight - share});
        if (onward_sum_end(ow, &slope) != ONWARD_OK)
            continue;
        if (role.rank == 0 || strcmp(setup, "server") != 0)
            weight -= 0.001 * slope;
        if (role.rank == 0)
            append("steps", (long)role.step);
    }
    return onward_exit_code(onward_close(ow));
}
#endif
