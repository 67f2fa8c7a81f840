/* held_orders.c - a slow network, to be preloaded. The controller's messages wait while the file
 * $ONWARD_DIR/orders-held is there, and $ONWARD_DIR/order-waits says that one does. */
#include <limits.h>
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#pragma weak PMPI_Isend /* Processes without MPI load this file, too. */

enum { LOOK_US = 5000, MOST_LOOKS = 120000 };

int MPI_Isend(const void *buffer, int count, MPI_Datatype type, int to, int tag, MPI_Comm comm,
              MPI_Request *request)
{
    char held[PATH_MAX], waits[PATH_MAX];
    const char *rank = getenv("OMPI_COMM_WORLD_RANK"), *directory = getenv("ONWARD_DIR");
    if (rank && directory && !strcmp(rank, "0")) {
        snprintf(held, sizeof held, "%s/orders-held", directory);
        snprintf(waits, sizeof waits, "%s/order-waits", directory);
        for (int looks = 0; looks < MOST_LOOKS && access(held, F_OK) == 0; looks++) {
            FILE *file = fopen(waits, "w");
            if (file)
                fclose(file);
            usleep(LOOK_US);
        }
    }
    return PMPI_Isend(buffer, count, type, to, tag, comm, request);
}
