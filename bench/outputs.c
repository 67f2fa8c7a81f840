/* outputs.c - `outputs COUNT BYTES' writes so many files in its tenth step, prints a line, and goes
 * on until it is stopped. bench/job-outputs builds it. */
#include <err.h>
#include <fcntl.h>
#include <mpi.h>
#include <onward_world.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int main(int argc, char **argv)
{
    char name[32];
    MPI_Init(&argc, &argv);
    for (int step = 0; argc == 3 && step < 100000; step++) {
        ONWARD_STATE {
            ONWARD_KEEP(step);
        }
        for (int i = 0; step == 10 && i < atoi(argv[1]); i++) {
            snprintf(name, sizeof name, "out/%d", i);
            int fd = open(name, O_WRONLY | O_CREAT, 0666);
            if (fd < 0 || posix_fallocate(fd, 0, atoll(argv[2])) != 0 || close(fd) != 0)
                errx(1, "%s cannot be written", name);
        }
        if (step == 10 && (puts("written") < 0 || fflush(stdout) != 0))
            err(1, "standard output");
        MPI_Barrier(MPI_COMM_WORLD);
        usleep(20000);
    }
    return MPI_Finalize();
}
