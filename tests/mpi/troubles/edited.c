/* edited.c - a sum that depends on the build's FACTOR and on the file `config'. See edits.mpi. */
#include <err.h>
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum { STEPS = 200, SHARES = 2 };

static double read_rate(void)
{
    int rate;
    FILE *file = fopen("config", "r");
    if (!file || fscanf(file, "%d", &rate) != 1 || fclose(file) != 0)
        errx(1, "config: expected a number");
    return rate * FACTOR;
}

extern char **environ;

/* The command stands for a person, so onward must not see it as a child of the rank. */
static int edit(void)
{
    int status;
    pid_t child = fork();
    if (child == 0)
        _exit((int)syscall(SYS_execve, "/bin/sh", (char *[]){"sh", "./meanwhile", NULL}, environ));
    return waitpid(child, &status, 0) == child && status == 0;
}

static void let_edit(long step, int rank)
{
    if (step == 5 && rank == 0 && !edit())
        errx(1, "meanwhile has failed");
    usleep(2000);
}

#ifdef BLOCK
#include <onward_world.h>

int main(int argc, char **argv)
{
    int rank;
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    double rate = read_rate(), total = 0;
    for (long step = 0; step < STEPS; step++) {
        ONWARD_STATE {
            ONWARD_KEEP(step, total);
        }
        let_edit(step, rank);
        double own = rate * (rank + 1);
        MPI_Allreduce(MPI_IN_PLACE, &own, 1, MPI_DOUBLE, MPI_SUM, MPI_COMM_WORLD);
        total += own;
    }
    if (rank == 0)
        printf("total %g\n", total);
    return MPI_Finalize();
}
#else
#include <onward.h>

int main(void)
{
    struct onward_options options;
    struct onward_role role;
    struct onward *ow;
    double rate = read_rate(), total = 0, sum;
    onward_options_init(&options);
    options.subtask_count = SHARES;
    options.step_count = STEPS;
    options.wants_finish = true;
    if (onward_open(MPI_COMM_NULL, &options, &ow) != ONWARD_OK)
        return 1;
    onward_protect(ow, "total", &total, ONWARD_DOUBLE, 1, (uint64_t[]){1}, ONWARD_REPLICATED);
    for (int verdict; (verdict = onward_next(ow, &role)) > ONWARD_DONE;) {
        if (verdict == ONWARD_FINISH) {
            if (role.rank == 0)
                printf("total %g\n", total);
            continue;
        }
        let_edit((long)role.step, role.rank);
        if (role.size < SHARES)
            sleep(1);
        onward_sum_begin(ow, ONWARD_DOUBLE, 1);
        for (uint32_t share = role.first; share < role.first + role.count; share++)
            onward_sum_add(ow, share, &(double){rate * (share + 1)});
        if (onward_sum_end(ow, &sum) == ONWARD_OK)
            total += sum;
    }
    return onward_exit_code(onward_close(ow));
}
#endif
