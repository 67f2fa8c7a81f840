/* worldly.c - a program with onward_world.h that goes right or wrong in many ways, for the
 * scenarios of tests/mpi/world.
 *
 *     worldly CASE [FILE]
 *
 * Rank r holds r times as many cells as steps are done. The steps are slow until FILE exists. */
#include <mpi.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "onward_world.h"

enum { STEPS = 20, SLOW_STEPS = 3000, AT_STEP = 10, MOST_RANKS = 8 };

static const char *which;
static int rank, size, step, count, parity, ghost, unkept;
static unsigned cells[SLOW_STEPS * MOST_RANKS], total, printed;

static volatile sig_atomic_t is_warned;

static bool is(const char *name)
{
    return strcmp(which, name) == 0;
}

static void keep_state(void)
{
    int process = getpid();
    struct {
        long length;
        const int *place;
    } list = {1, &process};
    ONWARD_STATE {
        if (is("harmless"))
            ONWARD_KEEP(process, list, ghost);
        if (is("changes") && !onward_world_loads())
            parity = 0;
        if (!is("no-step"))
            ONWARD_KEEP(step);
        if (!is("no-count"))
            ONWARD_KEEP(count);
        if (!is("no-parity"))
            ONWARD_KEEP(parity);
        ONWARD_KEEP(printed);
        ONWARD_KEEP(total);
        ONWARD_KEEP_ARRAY(cells, count);
        if (is("tells") && rank == 0)
            fprintf(stderr, "block %d\n", step);
    }
}

static void note_warning(int number)
{
    is_warned = number;
}

/* PETSc answers a crash like this. */
static void abort_all(int number)
{
    (void)number;
    if (is("crash-exits"))
        exit(59);
    MPI_Abort(MPI_COMM_WORLD, 59);
}

static void catch_signals(void)
{
    if (is("gentle")) {
        signal(SIGTERM, note_warning);
        signal(SIGUSR1, note_warning);
    }
    if (is("crash-aborts") || is("crash-exits"))
        sigaction(SIGBUS,
                  &(struct sigaction){.sa_handler = abort_all,
                                      .sa_flags = is("crash-exits") ? SA_NODEFER : 0},
                  NULL);
}

static bool is_any_warned(void)
{
    int number = is_warned;
    if (is("gentle"))
        MPI_Allreduce(MPI_IN_PLACE, &number, 1, MPI_INT, MPI_MAX, MPI_COMM_WORLD);
    return number != 0;
}

static void do_step(void)
{
    unsigned own = (unsigned)(parity = !parity);
    for (int i = 0; i < rank; i++)
        cells[count++] = total + 1;
    for (int i = 0; i < count; i++)
        own = own * 31 + cells[i];
    MPI_Allreduce(&own, &total, 1, MPI_UNSIGNED, MPI_SUM, MPI_COMM_WORLD);
    printed += total;
    if (is("dies-twice") && rank == 1 && step == AT_STEP + 4 && mkdir("died", 0777) == 0)
        raise(SIGKILL);
    ghost = unkept++;
    if (step != AT_STEP || rank != 1)
        return;
    if (is("dies-twice") && mkdir("died/again", 0777) == 0)
        raise(SIGKILL);
    if (is("abort"))
        MPI_Abort(MPI_COMM_WORLD, 42);
    if (is("hang") && mkdir("has-hung.lock", 0777) == 0) /* A restore leaves a lock alone. */
        for (;;)
            pause();
    if ((is("crash-aborts") || is("crash-exits")) && mkdir(which, 0777) == 0)
        raise(SIGBUS);
    if (is("stop"))
        exit(0);
    if (is("two-blocks"))
        ONWARD_STATE {
            ONWARD_KEEP(step);
        }
}

/* The file has each rank's share, by way of a window and of MPI-IO. */
static void write_file(void)
{
    MPI_File file;
    MPI_Win window;
    unsigned *share;
    MPI_Win_allocate(sizeof *share, 1, MPI_INFO_NULL, MPI_COMM_WORLD, &share, &window);
    MPI_Win_fence(0, window);
    MPI_Put(&count, 1, MPI_INT, (rank + 1) % size, 0, 1, MPI_INT, window);
    MPI_Win_fence(0, window);
    MPI_File_open(MPI_COMM_WORLD, "shares", MPI_MODE_CREATE | MPI_MODE_WRONLY, MPI_INFO_NULL,
                  &file);
    MPI_File_write_at_all(file, (MPI_Offset)sizeof *share * rank, share, 1, MPI_INT,
                          MPI_STATUS_IGNORE);
    MPI_File_close(&file);
    MPI_Win_free(&window);
}

/* The program's result is in a file that it names by its whole path. */
static void write_result(void)
{
    FILE *file = fopen(getenv("WORLDLY_RESULT"), "a");
    if (file) {
        fprintf(file, "%.9f %d\n", MPI_Wtime(), is("no-result") ? unkept : count);
        fclose(file);
    }
}

static int read_steps(void)
{
    int steps = 0;
    FILE *file = fopen("steps.in", "r");
    if (!file || fscanf(file, "%d", &steps) != 1 || fclose(file) != 0)
        MPI_Abort(MPI_COMM_WORLD, 2);
    return steps;
}

/* The steps take microseconds, and go on until the file exists. */
static void count_quickly(const char *path)
{
    unsigned long long turns = 0, sum = 0;
    for (int ends = 0; !ends;) {
        ONWARD_STATE {
            ONWARD_KEEP(turns, sum);
        }
        sum += ++turns;
        if (turns % 1024 != 0)
            continue;
        usleep(1000);
        ends = access(path, F_OK) == 0;
        MPI_Bcast(&ends, 1, MPI_INT, 0, MPI_COMM_WORLD);
    }
    if (rank == 0 && sum == turns * (turns + 1) / 2)
        printf("no step was left out or repeated\n");
}

/* Libraries clean up like this. */
static int on_finalize(MPI_Comm comm, int key, void *value, void *extra)
{
    (void)comm, (void)key, (void)value, (void)extra;
    return MPI_Allreduce(MPI_IN_PLACE, &count, 1, MPI_INT, MPI_SUM, MPI_COMM_WORLD);
}

int main(int argc, char **argv)
{
    int key, *most_tag, has_tags, is_finalized;
    which = argc > 1 ? argv[1] : "";
    MPI_Init(&argc, &argv);
    bool is_first = !onward_world_loads();
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &size);
    MPI_Comm_get_attr(MPI_COMM_WORLD, MPI_TAG_UB, &most_tag, &has_tags);
    MPI_Comm_create_keyval(MPI_COMM_NULL_COPY_FN, on_finalize, &key, NULL);
    MPI_Comm_set_attr(MPI_COMM_SELF, key, NULL);
    catch_signals();
    if (is("quick")) {
        count_quickly(argv[2]);
        return MPI_Finalize();
    }
    int steps = is("reads") ? read_steps() : argc > 2 ? SLOW_STEPS : STEPS;
    for (; step < steps && size <= MOST_RANKS && !is_any_warned(); step++) {
        keep_state();
        do_step();
        if (argc > 2 && access(argv[2], F_OK) != 0)
            usleep(step < SLOW_STEPS / 2 ? 20000 : 200000);
    }
    if (is("io"))
        write_file();
    if (getenv("WORLDLY_RESULT") && rank == 0)
        write_result();
    MPI_Finalize();
    MPI_Finalized(&is_finalized);
    if (is("dies-late") && is_first && rank == 0)
        raise(SIGKILL);
    if (rank == 0)
        printf("%d ranks, %d cells, %u, %u, flags %d %d\n", size, count, total, printed, has_tags,
               is_finalized);
    return is("fails-late") && rank == 1 ? 7 : 0;
}
