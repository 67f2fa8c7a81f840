/* sweep.c - `sweep NAME [replaces]' is one run of a sweep. In every fifth step it reads the shared
 * file `table', and writes it anew with one more row: in place, or by a rename.
 *
 * With $SWEEP_CUES/NAME.kill.STEP the program dies behind that step. With
 * $SWEEP_CUES/NAME.stop.STEP its job script gets Slurm's warning there, and the steps are slow from
 * then on. */
#include <err.h>
#include <fcntl.h>
#include <limits.h>
#include <mpi.h>
#include <onward_world.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

enum { STEPS = 30 };

static void add_row(const char *name, int step, int value, int replaces)
{
    char table[4096] = "", key[64], line[128];
    int lock = open("table.lock", O_WRONLY | O_CREAT, 0600);
    FILE *file = lock >= 0 && flock(lock, LOCK_EX) == 0 ? fopen("table", "r") : NULL;
    if (!file)
        err(1, "table");
    int key_bytes = snprintf(key, sizeof key, "%s %d ", name, step);
    while (fgets(line, sizeof line, file))
        if (strncmp(line, key, (size_t)key_bytes) != 0)
            strcat(table, line);
    fclose(file);
    if (!(file = fopen(replaces ? name : "table", "w")) ||
        fprintf(file, "%s%s%d\n", table, key, value) < 0 || fclose(file) != 0 ||
        (replaces && rename(name, "table") != 0))
        err(1, "table");
    close(lock);
}

/* A restore leaves a file of this name alone. */
static void note_step(int step)
{
    FILE *file = fopen("steps.lock", "a");
    if (!file || fprintf(file, "%d\n", step) < 0 || fclose(file) != 0)
        err(1, "steps.lock");
}

static int takes_cue(const char *name, const char *cue, int step)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s.%s.%d", getenv("SWEEP_CUES"), name, cue, step);
    return unlink(path) == 0;
}

int main(int argc, char **argv)
{
    int step = 1, sum = 0, pause_us = 10000;
    MPI_Init(&argc, &argv);
    for (; step <= STEPS; step++) {
        ONWARD_STATE {
            ONWARD_KEEP(step);
            ONWARD_KEEP(sum);
        }
        sum += step;
        if (step % 5 == 0)
            add_row(argv[1], step, sum, argc > 2);
        note_step(step);
        if (takes_cue(argv[1], "kill", step))
            raise(SIGKILL);
        if (takes_cue(argv[1], "stop", step)) {
            kill(atoi(getenv("SLURM_TASK_PID")), SIGTERM);
            pause_us = 500000;
        }
        usleep((useconds_t)pause_us);
    }
    MPI_Barrier(MPI_COMM_WORLD);
    return MPI_Finalize();
}
