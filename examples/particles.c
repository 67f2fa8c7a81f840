/* particles.c - an ordinary MPI program that survives failures by one block in its loop. Particles
 * drift around a ring of ranks, so each rank's number of them changes in every step.
 *
 *     mpicc particles.c $(pkg-config --cflags --libs onward-world)
 *     mpirun -n 4 ./a.out [PARTICLES STEPS]
 *     onward run -n 4 --inject kill:worker=2@step=100 ./a.out [PARTICLES STEPS] */
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>

#include "onward_world.h"

struct particle {
    double place, speed; /* A rank's places go from 0 to 1. */
};

static struct particle *particles;
static int count;

static void make_room(int wanted)
{
    struct particle *resized = realloc(particles, ((size_t)wanted + 1) * sizeof *particles);
    if (!resized)
        MPI_Abort(MPI_COMM_WORLD, 1);
    particles = resized;
}

/* Moves all particles, and sorts those that leave the rank to the end. Returns how many stay. */
static int drift(void)
{
    int staying = 0;
    for (int i = 0; i < count; i++) {
        struct particle moved = {particles[i].place + particles[i].speed, particles[i].speed};
        if (moved.place >= 1) {
            particles[i] = (struct particle){moved.place - 1, moved.speed};
            continue;
        }
        particles[i] = particles[staying];
        particles[staying++] = moved;
    }
    return staying;
}

static void pass_on(int staying, MPI_Comm ring)
{
    int leaving = count - staying, coming, left, right;
    MPI_Cart_shift(ring, 0, 1, &left, &right);
    MPI_Sendrecv(&leaving, 1, MPI_INT, right, 0, &coming, 1, MPI_INT, left, 0, ring,
                 MPI_STATUS_IGNORE);
    make_room(count + coming);
    MPI_Sendrecv(particles + staying, 2 * leaving, MPI_DOUBLE, right, 0, particles + count,
                 2 * coming, MPI_DOUBLE, left, 0, ring, MPI_STATUS_IGNORE);
    for (int i = 0; i < coming; i++)
        particles[staying + i] = particles[count + i];
    count = staying + coming;
}

int main(int argc, char **argv)
{
    int rank, size, steps = argc > 2 ? atoi(argv[2]) : 1000;
    MPI_Comm ring;
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &size);
    MPI_Cart_create(MPI_COMM_WORLD, 1, &size, (int[]){1}, 0, &ring);
    count = rank > 0 ? 0 : argc > 2 ? atoi(argv[1]) : 100000;
    make_room(count);
    for (int i = 0; i < count; i++)
        particles[i] = (struct particle){0, 0.1 * (i + 1) / count};
    for (int step = 0; step < steps; step++) {
        ONWARD_STATE {
            ONWARD_KEEP(step, count);
            make_room(count);
            ONWARD_KEEP_ARRAY(particles, count);
        }
        pass_on(drift(), ring);
    }
    double own = 0, moment = 0;
    for (int i = 0; i < count; i++)
        own += (rank + particles[i].place) * particles[i].speed;
    MPI_Reduce(&own, &moment, 1, MPI_DOUBLE, MPI_SUM, 0, MPI_COMM_WORLD);
    if (rank == 0)
        printf("%d ranks, %d particles on the first, moment %.12g\n", size, count, moment);
    free(particles);
    return MPI_Finalize();
}
