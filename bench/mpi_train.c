/* mpi_train.c - the training of bench/goodput-mpi, with onward's loop or with its own checkpoints.
 *
 *     bench-mpi-train onward|plain SETUP_S STEPS
 *
 * Sleep stands for the setup and for most of a step, because all hosts share this machine's cores.
 * After each step the first worker appends "TIME STEP" to the file `steps' in $ONWARD_DIR. */
#include <err.h>
#include <errno.h>
#include <mpi.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "bench.h"
#include "onward.h"

enum { WEIGHTS = 65536, SUBTASKS = 12, SUBTASK_US = 33333, CHECKPOINT_STEPS = 100 };

static struct {
    double weights[WEIGHTS];
    int64_t step;
} state;
static double part[WEIGHTS], total[WEIGHTS];

static void add_gradient(uint32_t subtask, double *sum)
{
    for (int i = 0; i < WEIGHTS; i++)
        sum[i] += state.weights[i] - (double)((i + subtask) % 7);
    usleep(SUBTASK_US);
}

static void end_step(int rank, int64_t step)
{
    for (int i = 0; i < WEIGHTS; i++)
        state.weights[i] -= 1e-4 * total[i];
    FILE *log = rank == 0 ? fopen("steps", "a") : NULL;
    if (rank == 0 && (!log || fprintf(log, "%.4f %lld\n", bench_now_s(), (long long)step + 1) < 0 ||
                      fclose(log) != 0))
        err(1, "steps");
}

static int train_with_onward(unsigned setup_s, int64_t steps)
{
    struct onward_options options;
    struct onward_role role;
    struct onward *ow;
    onward_options_init(&options);
    options.subtask_count = SUBTASKS;
    options.step_count = steps;
    if (onward_open(MPI_COMM_NULL, &options, &ow) != ONWARD_OK)
        errx(1, "%s", onward_text(NULL));
    if (onward_is_controller(ow))
        return onward_control(ow), onward_exit_code(onward_close(ow));
    sleep(setup_s);
    onward_protect(ow, "weights", state.weights, ONWARD_DOUBLE, 1, (uint64_t[]){WEIGHTS},
                   ONWARD_REPLICATED);
    while (onward_next(ow, &role) > ONWARD_DONE) {
        onward_sum_begin(ow, ONWARD_DOUBLE, WEIGHTS);
        for (uint32_t subtask = role.first; subtask < role.first + role.count; subtask++) {
            add_gradient(subtask, memset(part, 0, sizeof part));
            onward_sum_add(ow, subtask, part);
        }
        if (onward_sum_end(ow, total) == ONWARD_OK)
            end_step(role.rank, role.step);
    }
    return onward_exit_code(onward_close(ow));
}

static void save(void)
{
    FILE *file = fopen("checkpoint.new", "w");
    if (!file || fwrite(&state, sizeof state, 1, file) != 1 || fclose(file) != 0 ||
        rename("checkpoint.new", "checkpoint") != 0)
        err(1, "checkpoint");
}

static int train_plainly(unsigned setup_s, int64_t steps)
{
    int rank, size;
    MPI_Init(NULL, NULL);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &size);
    sleep(setup_s);
    FILE *file = fopen("checkpoint", "r");
    if (file ? fread(&state, sizeof state, 1, file) != 1 || fclose(file) != 0 : errno != ENOENT)
        err(1, "checkpoint");
    while (state.step < steps) {
        memset(part, 0, sizeof part);
        for (int subtask = rank; subtask < SUBTASKS; subtask += size)
            add_gradient((uint32_t)subtask, part);
        MPI_Allreduce(part, total, WEIGHTS, MPI_DOUBLE, MPI_SUM, MPI_COMM_WORLD);
        end_step(rank, state.step++);
        if (rank == 0 && state.step % CHECKPOINT_STEPS == 0)
            save();
    }
    return MPI_Finalize();
}

int main(int argc, char **argv)
{
    const char *folder = getenv("ONWARD_DIR");
    if (argc != 4 || !folder || chdir(folder) != 0)
        errx(2, "expected onward|plain SETUP_S STEPS, and a folder in ONWARD_DIR");
    return (strcmp(argv[1], "onward") ? train_plainly : train_with_onward)((unsigned)atoi(argv[2]),
                                                                           atoll(argv[3]));
}
