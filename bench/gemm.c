/* gemm.c - the floor of the trainer mlp: the sgemm calls of one step of 784-256-128-10, and nothing
 * else, on one core.
 *
 *     bench-gemm BATCH SUBTASKS STEPS     prints "gemm SECONDS", the mean of a step
 *     bench-gemm BATCH SUBTASKS STEPS PID
 *
 * With a PID the floor takes turns with that process on one core, so that both meet the same drift
 * in the core's speed. The process is stopped during each turn of STEPS steps, and then runs for
 * as long. A turn prints "turn BEGIN SECONDS", where BEGIN is the second of the day in UTC. */
#define _GNU_SOURCE 1 /* sched_setaffinity */
#include <cblas.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "bench.h"

enum { LAYERS = 3, ALIGNMENT_BYTES = 64, MAX_STEPS = 10000, MAX_TURNS = 10000 };

void openblas_set_num_threads(int count);

static const int widths[LAYERS + 1] = {784, 256, 128, 10};
static float *activations[LAYERS + 1], *deltas[LAYERS + 1], *weights[LAYERS], *gradients[LAYERS];

static float *allocate(size_t count)
{
    size_t bytes =
        (count * sizeof(float) + ALIGNMENT_BYTES - 1) / ALIGNMENT_BYTES * ALIGNMENT_BYTES;
    float *data = aligned_alloc(ALIGNMENT_BYTES, bytes);
    if (!data)
        exit(1);
    for (size_t i = 0; i < count; i++)
        data[i] = (float)(i % 17) * 0.01f;
    return data;
}

static void do_subtask(int samples)
{
    for (int l = 0; l < LAYERS; l++)
        cblas_sgemm(CblasRowMajor, CblasNoTrans, CblasNoTrans, samples, widths[l + 1], widths[l],
                    1.0f, activations[l], widths[l], weights[l], widths[l + 1], 0.0f,
                    activations[l + 1], widths[l + 1]);
    for (int l = LAYERS - 1; l >= 0; l--) {
        cblas_sgemm(CblasRowMajor, CblasTrans, CblasNoTrans, widths[l], widths[l + 1], samples,
                    1.0f, activations[l], widths[l], deltas[l + 1], widths[l + 1], 0.0f,
                    gradients[l], widths[l + 1]);
        if (l > 0)
            cblas_sgemm(CblasRowMajor, CblasNoTrans, CblasTrans, samples, widths[l], widths[l + 1],
                        1.0f, deltas[l + 1], widths[l + 1], weights[l], widths[l + 1], 0.0f,
                        deltas[l], widths[l]);
    }
}

static double time_subtasks(int count, int samples)
{
    double begin_s = bench_now_s();
    for (int i = 0; i < count; i++)
        do_subtask(samples);
    return bench_now_s() - begin_s;
}

static int share_core(pid_t other)
{
    cpu_set_t core;
    CPU_ZERO(&core);
    CPU_SET((size_t)sched_getcpu(), &core);
    return sched_setaffinity(0, sizeof core, &core) || sched_setaffinity(other, sizeof core, &core);
}

static int take_turns(pid_t other, int count, int samples)
{
    if (other <= 0 || share_core(other) != 0)
        return 1;
    for (int turn = 0; turn < MAX_TURNS && kill(other, SIGSTOP) == 0; turn++) {
        struct timespec begin;
        clock_gettime(CLOCK_REALTIME, &begin);
        double turn_s = time_subtasks(count, samples);
        kill(other, SIGCONT);
        printf("turn %d.%09ld %.9f\n", (int)(begin.tv_sec % 86400), begin.tv_nsec, turn_s);
        usleep((useconds_t)(turn_s * 1e6));
    }
    return 0;
}

int main(int argc, char **argv)
{
    int batch = argc > 1 ? atoi(argv[1]) : 512, subtasks = argc > 2 ? atoi(argv[2]) : 16;
    int steps = argc > 3 ? atoi(argv[3]) : 100;
    if (subtasks < 1 || batch < subtasks || steps < 1 || steps > MAX_STEPS)
        return 2;
    int samples = batch / subtasks;
    openblas_set_num_threads(1);
    for (int l = 0; l <= LAYERS; l++) {
        activations[l] = allocate((size_t)samples * (size_t)widths[l]);
        deltas[l] = allocate((size_t)samples * (size_t)widths[l]);
    }
    for (int l = 0; l < LAYERS; l++) {
        weights[l] = allocate((size_t)widths[l] * (size_t)widths[l + 1]);
        gradients[l] = allocate((size_t)widths[l] * (size_t)widths[l + 1]);
    }
    if (argc > 4)
        return take_turns(atoi(argv[4]), steps * subtasks, samples);
    printf("gemm %.9f\n", time_subtasks(steps * subtasks, samples) / steps);
    return 0;
}
