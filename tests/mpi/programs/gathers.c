/* gathers.c - checks team_gather_all, and prints the most descriptors that it has cost a rank. */
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "mpi/team_calls.h"

enum { MOST_RANKS = 64, MOST_DESCRIPTORS = 1024 };

static int count_descriptors(void)
{
    int count = 0;
    for (int fd = 0; fd < MOST_DESCRIPTORS; fd++)
        count += fcntl(fd, F_GETFD) >= 0;
    return count;
}

static bool pause_briefly(void *context, uint32_t turn)
{
    (void)context;
    (void)turn;
    usleep(2000);
    return true;
}

int main(void)
{
    int rank, size, all[MOST_RANKS][2];
    MPI_Init(NULL, NULL);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &size);
    struct team team = {MPI_COMM_WORLD, pause_briefly, NULL};
    int own[] = {rank, -rank}, before = count_descriptors();
    bool is_right = size <= MOST_RANKS && team_gather_all(&team, own, 0, all) &&
                    team_gather_all(&team, own, sizeof own, all);
    for (int i = 0; i < size && is_right; i++)
        is_right = all[i][0] == i && all[i][1] == -i;
    int64_t worst[] = {!is_right, count_descriptors() - before};
    if (team_max(&team, worst, 2) && !worst[0] && rank == 0)
        printf("descriptors %d\n", (int)worst[1]);
    MPI_Finalize();
    return 0;
}
