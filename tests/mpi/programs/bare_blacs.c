/* bare_blacs.c - a loop of onward.h on a BLACS grid of its own, without onward_scalapack.h. */
#include <stdio.h>

#include "onward.h"

int Csys2blacs_handle(MPI_Comm comm);
void Cblacs_gridinit(int *context, const char *order, int rows, int columns);
void Cdgsum2d(int context, const char *scope, const char *topology, int rows, int columns,
              double *values, int leading, int to_row, int to_column);

int main(void)
{
    struct onward_options options;
    struct onward_role role;
    struct onward *ow;
    double state = 0;
    int verdict, context = -1;
    onward_options_init(&options);
    options.subtask_count = 3;
    options.step_count = 20;
    options.wants_finish = true;
    if (onward_open(MPI_COMM_NULL, &options, &ow) != ONWARD_OK)
        return 1;
    onward_protect(ow, "state", &state, ONWARD_DOUBLE, 1, (uint64_t[]){1}, ONWARD_REPLICATED);
    while ((verdict = onward_next(ow, &role)) > ONWARD_DONE) {
        double count = role.count;
        if (role.changed) {
            context = Csys2blacs_handle(role.comm);
            Cblacs_gridinit(&context, "R", 1, role.size);
        }
        Cdgsum2d(context, "All", "I", 1, 1, &count, 1, -1, -1);
        if (verdict == ONWARD_STEP)
            state += count / 3;
        else if (role.rank == 0)
            printf("state %g\n", state);
    }
    return onward_exit_code(onward_close(ow));
}
