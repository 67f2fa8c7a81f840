/* outputs.c - `outputs NAME FOLDER' prints 12 steps, and writes a log, models and a result.
 *
 * It reads the file `input', if there is one.
 * If $CUES/NAME.stop exists, the job script gets Slurm's warning in step 5, and the program waits
 * for its stop. If $CUES/NAME.kill exists, the program dies in step 8.
 * With $CUES/NAME.crash it dies in step 11 with the launcher and the script, as on a lost node. */
#include <err.h>
#include <limits.h>
#include <mpi.h>
#include <onward_world.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { STEPS = 12, LARGE_BYTES = 9 << 20 };

static FILE *open_in(const char *folder, const char *name, int number)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s%.0d", folder, name, number);
    FILE *file = fopen(path, "w");
    if (!file)
        err(1, "%s", path);
    return file;
}

static void save(const char *folder, const char *name, int number, int value, int bytes)
{
    FILE *file = open_in(folder, name, number);
    fprintf(file, "%*d\n", bytes, value);
    fclose(file);
}

static int takes_cue(const char *name, const char *cue)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s.%s", getenv("CUES"), name, cue);
    return unlink(path) == 0;
}

/* The warning goes to the script's shell, unless $CUES/launcher names another process. */
static void send_warning(void)
{
    char path[PATH_MAX];
    int pid = atoi(getenv("SLURM_TASK_PID"));
    snprintf(path, sizeof path, "%s/launcher", getenv("CUES"));
    FILE *file = fopen(path, "r");
    if (file && (fscanf(file, "%d", &pid) != 1 || fclose(file) != 0))
        errx(1, "%s: expected a process ID", path);
    kill(pid, SIGTERM);
}

/* A stop may save an earlier turn than the last. The next start must then wait as many turns again,
 * or it would not repeat its steps. The length of $CUES/NAME.turns counts them. */
static int idles(const char *name, int waits, int turns)
{
    char path[PATH_MAX];
    struct stat status;
    snprintf(path, sizeof path, "%s/%s.turns", getenv("CUES"), name);
    if (!waits)
        return stat(path, &status) == 0 && turns < status.st_size;
    FILE *file = fopen(path, "a");
    if (!file || ftruncate(fileno(file), turns + 1) != 0 || fclose(file) != 0)
        err(1, "%s", path);
    return 1;
}

int main(int argc, char **argv)
{
    int value = 1, waits = 0, turns = 0;
    MPI_Init(&argc, &argv);
    const char *name = argv[1], *folder = argv[2];
    FILE *input = fopen("input", "r");
    if (input && (fscanf(input, "%d", &value) != 1 || fclose(input) != 0))
        errx(1, "input: expected a number");
    mkdir(folder, 0777);
    FILE *log = open_in(folder, "log", 0);
    printf("line %s: setup\n", name);
    for (int step = 1; step <= STEPS;) {
        ONWARD_STATE {
            ONWARD_KEEP(step, value, turns);
        }
        if (step == 6 && idles(name, waits, turns)) {
            turns++;
            usleep(20000);
            continue;
        }
        printf("line %s: step %d begins\n", name, step);
        fflush(stdout);
        if (step == 8 && takes_cue(name, "kill"))
            raise(SIGKILL);
        if (step == 11 && takes_cue(name, "crash") && !system("pkill -KILL -s $SLURM_TASK_PID"))
            raise(SIGKILL);
        value = value * 3 + step;
        fprintf(log, "%d %d\n", step, value);
        printf("line %s: %d\n", name, value);
        save(folder, "model", step, value, step == 2 ? LARGE_BYTES : 0);
        if (step++ == 5 && (waits = takes_cue(name, "stop")))
            send_warning();
    }
    MPI_Barrier(MPI_COMM_WORLD);
    fclose(log);
    save(folder, "result", 0, value, 0);
    printf("line %s: end\n", name);
    return MPI_Finalize();
}
