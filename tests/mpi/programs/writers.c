/* writers.c - a program with onward_world.h that writes its files in many ways, and knows nothing
 * of restores. With "cuts" it instead cuts its own log back, and with "hdf5" it keeps such a file
 * open. With "apart" no two ranks write to one file, which NFS makes slow or unsafe.
 *
 *     writers CASE STEPS [FILE]
 *
 * The steps are slow until FILE exists. */
#include <hdf5.h>
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "onward_world.h"

static int rank, step, shares;
static FILE *own_log, *shared_log, *counted;
static MPI_File parts, ordered;

static FILE *must_open(const char *path, const char *mode)
{
    FILE *file = fopen(path, mode);
    if (!file) {
        perror(path);
        MPI_Abort(MPI_COMM_WORLD, 9);
    }
    return file;
}

static void put(const char *path, const char *mode)
{
    FILE *file = must_open(path, mode);
    fprintf(file, "%d\n", step);
    fclose(file);
}

static void run(const char *command)
{
    if (system(command) != 0)
        MPI_Abort(MPI_COMM_WORLD, 4);
}

static void set_up(void)
{
    char path[32];
    int mode = MPI_MODE_CREATE | MPI_MODE_WRONLY;
    if (rank == 0 && mkdir("out", 0777) != 0)
        MPI_Abort(MPI_COMM_WORLD, 8);
    if (rank == 0)
        run("mkdir out/analysis && echo head >out/analysis/log");
    MPI_Barrier(MPI_COMM_WORLD);
    snprintf(path, sizeof path, "out/log.%d", rank);
    own_log = must_open(path, "w");
    fputs("head\n", own_log);
    counted = rank == 0 ? must_open("out/counted", "w") : NULL;
    if (!shares)
        return;
    shared_log = must_open("out/shared", "a");
    MPI_File_open(MPI_COMM_WORLD, "out/parts", mode, MPI_INFO_NULL, &parts);
    MPI_File_seek(parts, rank * 100000, MPI_SEEK_SET);
    MPI_File_open(MPI_COMM_WORLD, "out/ordered", mode, MPI_INFO_NULL, &ordered);
}

static void write_step(void)
{
    char path[32];
    fprintf(own_log, "%d\n", step);
    if (shares) {
        fprintf(shared_log, "%d\n", step);
        fflush(shared_log);
        MPI_File_write(parts, &step, 1, MPI_INT, MPI_STATUS_IGNORE);
        MPI_File_write_ordered(ordered, &step, 1, MPI_INT, MPI_STATUS_IGNORE);
    }
    if (rank != 0)
        return;
    rewind(counted);
    fprintf(counted, "%6d\n", step);
    fseek(counted, 0, SEEK_END);
    fprintf(counted, "%d\n", step);
    put("out/series", "a");
    if (step < 100)
        run("tail -n 1 out/series >>out/analysis/log");
    snprintf(path, sizeof path, "out/dump.%d", step);
    put(path, "wx");
    snprintf(path, sizeof path, "out/dump.%d", step - 2);
    if (step >= 2 && remove(path) != 0)
        MPI_Abort(MPI_COMM_WORLD, 7);
}

static void cut_own_log(int steps)
{
    FILE *log = rank == 0 ? must_open("log", onward_world_loads() ? "r+" : "w") : NULL;
    for (long length = 0; step < steps; step++) {
        ONWARD_STATE {
            length = log ? ftell(log) : 0;
            ONWARD_KEEP(step, length);
            if (log && onward_world_loads() &&
                (ftruncate(fileno(log), length) != 0 || fseek(log, length, SEEK_SET) != 0))
                MPI_Abort(MPI_COMM_WORLD, 6);
        }
        if (log)
            fprintf(log, "%d\n", step);
        MPI_Barrier(MPI_COMM_WORLD);
    }
}

static hid_t open_fields(void)
{
    return onward_world_loads() ? H5Fopen("fields.h5", H5F_ACC_RDWR, H5P_DEFAULT)
                                : H5Fcreate("fields.h5", H5F_ACC_TRUNC, H5P_DEFAULT, H5P_DEFAULT);
}

static void add_field(hid_t fields)
{
    char name[32];
    H5G_info_t root;
    snprintf(name, sizeof name, "%d", step);
    if (H5Gget_info(fields, &root) < 0 || root.nlinks != (hsize_t)step ||
        H5Gclose(H5Gcreate2(fields, name, H5P_DEFAULT, H5P_DEFAULT, H5P_DEFAULT)) < 0)
        MPI_Abort(MPI_COMM_WORLD, 5);
}

int main(int argc, char **argv)
{
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    int steps = atoi(argv[2]);
    if (!strcmp(argv[1], "cuts")) {
        cut_own_log(steps);
        return MPI_Finalize();
    }
    shares = strcmp(argv[1], "apart") != 0;
    set_up();
    hid_t fields = !strcmp(argv[1], "hdf5") && rank == 0 ? open_fields() : H5I_INVALID_HID;
    for (; step < steps; step++) {
        ONWARD_STATE {
            ONWARD_KEEP(step);
        }
        write_step();
        if (!strcmp(argv[1], "hdf5") && rank == 0)
            add_field(fields);
        MPI_Barrier(MPI_COMM_WORLD);
        if (argc > 3 && access(argv[3], F_OK) != 0)
            usleep(step < steps / 2 ? 20000 : 200000);
    }
    if (shares) {
        MPI_File_close(&parts);
        MPI_File_close(&ordered);
    }
    return MPI_Finalize();
}
