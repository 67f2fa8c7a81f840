/* work.c - the program of generated jobs, with the block. It sleeps in place of computing.
 *
 *     work NAME DATA MODE [FOLDER]
 *
 * It prints each step, and writes logs, models and a result into FOLDER, $OUT or its directory.
 * MODE is "w" or "a", for the logs. With "r" it resumes from its own file, and leaves early once.
 * cluster.py describes $CUES and $PROGRAMS. work.py does the same with PyTorch. */
#include <err.h>
#include <errno.h>
#include <limits.h>
#include <mpi.h>
#include <onward_world.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#ifndef BUILD
#define BUILD 0
#endif

enum { STEPS = 160, EARLY_STEPS = 140, MODEL_STEPS = 20, FAST_MS = 10 };
static const char *name, *folder, *cues;

/* The path is valid until the next call. */
static const char *path(const char *format, ...)
{
    static char text[PATH_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    return text;
}

static FILE *open_file(const char *file, const char *mode)
{
    FILE *stream = fopen(file, mode);
    if (!stream)
        err(1, "%s", file);
    return stream;
}

static void save(const char *file, const char *mode, int step, unsigned value)
{
    FILE *stream = open_file(file, mode);
    fprintf(stream, "%d %u\n", step, value);
    if (fclose(stream) != 0)
        err(1, "%s", file);
}

static void load(const char *file, int *step, unsigned *value)
{
    FILE *stream = open_file(file, "r");
    if (fscanf(stream, "%d %u", step, value) != 2)
        errx(1, "%s: expected two numbers", file);
    fclose(stream);
}

static void pace(int step)
{
    char cue[32] = "";
    int slow_from, pause_ms;
    if (readlink(path("%s/%s.slow", cues, name), cue, sizeof cue - 1) < 0 ||
        sscanf(cue, "%d %d", &slow_from, &pause_ms) != 2 || step < slow_from)
        pause_ms = FAST_MS;
    usleep(pause_ms * 1000);
}

/* A blocking call would spin, and take the cores from the other jobs. */
static unsigned sum_over_ranks(unsigned value)
{
    MPI_Request request;
    int done;
    MPI_Iallreduce(MPI_IN_PLACE, &value, 1, MPI_UNSIGNED, MPI_SUM, MPI_COMM_WORLD, &request);
    while (MPI_Test(&request, &done, MPI_STATUS_IGNORE) == MPI_SUCCESS && !done)
        usleep(3000);
    return value;
}

static void report(int step, unsigned value)
{
    printf("step %s %d %u\n", name, step, value);
    if (step % MODEL_STEPS == 0) {
        save(path("%s/model-%d", folder, step), "w", step, value);
        save(path("%s/best", folder), "w", step, value);
    }
    save(path("%s/%s.steps", cues, name), "a", step, value);
}

int main(int argc, char **argv)
{
    int rank, step = 0, factor, rate;
    unsigned value;
    cues = getenv("CUES");
    if (argc < 4 || !cues)
        errx(2, "usage: CUES=FOLDER work NAME DATA MODE [FOLDER]");
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    name = argv[1];
    folder = argc > 4 ? argv[4] : getenv("OUT") ? getenv("OUT") : ".";
    char mode = argv[3][0];
    if (mkdir(folder, 0777) != 0 && errno != EEXIST)
        err(1, "%s", folder);
    load(argv[2], &factor, &value);
    load(path("%s/%s/config", getenv("PROGRAMS"), name), &rate, &(unsigned){0});
    if (mode == 'r' && access(path("%s/last", folder), F_OK) == 0)
        load(path("%s/last", folder), &step, &value);
    int end = mode == 'r' && step == 0 ? EARLY_STEPS : STEPS;
    FILE *log = open_file(path("%s/rank-%d.csv", folder, rank), mode == 'w' ? "w" : "a");
    for (; step < end; step++) {
        ONWARD_STATE {
            ONWARD_KEEP(step, value);
        }
        pace(step);
        value += sum_over_ranks(value * 1664524 + step * factor * rate + rank + BUILD);
        fprintf(log, "%d,%u\n", step, value);
        if (rank == 0)
            report(step, value);
    }
    if (fclose(log) != 0)
        err(1, "the log of rank %d", rank);
    if (rank == 0)
        save(path("%s/%s", folder, step == STEPS ? "result" : "last"), "w", step, value);
    return MPI_Finalize();
}
