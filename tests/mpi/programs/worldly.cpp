// worldly.cpp - containers of changing size in the block, and OpenMP threads that all call MPI.
// The streams are never flushed, and one of them has been moved.
#include <cstdio>
#include <fstream>
#include <mpi.h>

#include "onward_world.h"

int main(int argc, char **argv)
{
    int provided, rank, size;
    std::vector<std::vector<long>> rows(2, std::vector<long>(1, 1));
    std::string trail;
    MPI_Init_thread(&argc, &argv, MPI_THREAD_MULTIPLE, &provided);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &size);
    std::ofstream log("out/log" + std::to_string(rank));
    std::vector<std::ofstream> more;
    more.emplace_back("out/moved" + std::to_string(rank));
    more.emplace_back();
    log << "head\n";
    for (int step = 0; step < 20; step++) {
        ONWARD_STATE {
            ONWARD_KEEP(step, rows, trail);
        }
#pragma omp parallel for num_threads(2)
        for (int row = 0; row < 2; row++) {
            long value = rows[row].back() + rows[row][step / 2] + rank + row;
            MPI_Sendrecv_replace(&value, 1, MPI_LONG, (rank + 1) % size, row, MPI_ANY_SOURCE, row,
                                 MPI_COMM_WORLD, MPI_STATUS_IGNORE);
            rows[row].push_back(value);
        }
        trail += " " + std::to_string(rows[0].back() * rows[1].back());
        log << trail << '\n';
        more[0] << step << '\n';
    }
    if (rank == 0)
        std::printf("level %d:%s\n", provided, trail.c_str());
    return MPI_Finalize();
}
