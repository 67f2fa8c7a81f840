/* paced.c - a program whose subtasks sleep, so that many workers can run at full speed on few
 * cores.
 *
 *     paced arrays|kept|pieces|sharded|fixed SUBTASKS PAUSE_US [STEPS]
 *
 * "fixed" is "arrays" without the option `adapts'. With a negative PAUSE_US the subtasks compute
 * for that much processor time. Without STEPS, each worker compares each total with the sum tree,
 * and ends the task if a bit differs. Files in the run directory steer the program:
 *
 *     slow.R   the worker that began with rank R needs four times as long
 *     heavy    subtask 1 takes as long as half of all subtasks, on any worker
 *     enough   the task ends
 *
 * "pieces" is "kept" with onward_total_piecewise, and notes each subtask in `computed'.
 * Worker 0 writes the time at which each step begins to `times'. */
#include <math.h>
#include <onward_keep.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { LENGTH = 9000, MOST_SUBTASKS = 256 };

static struct onward *ow;
static uint32_t subtask_count;
static long pause_us;
static bool checks;
static int first_rank = -1;
static struct {
    double is_enough, value; /* --inject flip changes the second */
} state = {0, 1};

static double seconds_of(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static const char *path_of(const char *name)
{
    static char path[4200];
    snprintf(path, sizeof path, "%s/%s", onward_run_directory(ow), name);
    return path;
}

static bool is_there(const char *name)
{
    return access(path_of(name), F_OK) == 0;
}

/* Sleeps for all subtasks at once, since each sleep lasts a little longer than asked. */
static void work(const struct onward_role *role)
{
    char name[32];
    long units = role->count;
    snprintf(name, sizeof name, "slow.%d", first_rank);
    if (1 - role->first < role->count && is_there("heavy"))
        units += subtask_count / 2;
    long us = units * pause_us * (is_there(name) ? 4 : 1);
    double end_s = seconds_of(CLOCK_THREAD_CPUTIME_ID) - (double)us / 1e6;
    while (us < 0 && seconds_of(CLOCK_THREAD_CPUTIME_ID) < end_s)
        ;
    if (us > 0)
        usleep((unsigned)us);
}

static double term_of(uint32_t subtask)
{
    return cos(state.value * (subtask + 1)) * (subtask % 3 ? 1 : 1e6);
}

/* The elements between the first and the last spread the vector over several workers' slices. */
static void add_subtask(uint32_t subtask)
{
    static double contribution[LENGTH];
    contribution[0] = contribution[LENGTH - 1] = term_of(subtask);
    contribution[1] = subtask == 0 && is_there("enough");
    onward_sum_add(ow, subtask, contribution);
}

static void add_subtasks(const struct onward_role *role)
{
    work(role);
    for (uint32_t k = role->first; k < role->first + role->count; k++)
        add_subtask(k);
}

static void take_total(const double *total)
{
    double terms[MOST_SUBTASKS];
    for (uint32_t k = 0; k < subtask_count; k++)
        terms[k] = term_of(k);
    for (uint32_t width = 1; width < subtask_count; width *= 2)
        for (uint32_t k = 0; k + width < subtask_count; k += 2 * width)
            terms[k] += terms[k + width];
    if (checks && (total[0] != terms[0] || total[LENGTH - 1] != terms[0]))
        onward_give_up(ow, ONWARD_ERR_GAVE_UP, "a total has wrong bits");
    state.value = 1 + fmod(state.value + fabs(total[0]), 1);
    state.is_enough = total[1];
}

static const void *save(void *context, size_t *size)
{
    (void)context;
    *size = sizeof state;
    return &state;
}

static void step_kept(struct onward_role *role)
{
    const void *total;
    int code;
    while ((code = onward_total(ow, ONWARD_DOUBLE, LENGTH, role, &total)) == ONWARD_STEP)
        add_subtasks(role);
    if (code == ONWARD_OK)
        take_total(total);
}

static void step_piecewise(struct onward_role *role)
{
    const void *total;
    int code;
    while ((code = onward_total_piecewise(ow, ONWARD_DOUBLE, LENGTH, role, &total)) == ONWARD_STEP)
        for (uint32_t k = role->first; k < role->first + role->count && onward_poll(ow); k++) {
            FILE *file = fopen(path_of("computed"), "a");
            if (!file || fprintf(file, "%lld %u p%d\n", (long long)role->step, k, getpid()) < 0 ||
                fclose(file) != 0)
                abort();
            usleep((unsigned)pause_us);
            add_subtask(k);
        }
    if (code == ONWARD_OK)
        take_total(total);
}

static void step_protected(const struct onward_role *role)
{
    static double total[LENGTH];
    onward_sum_begin(ow, ONWARD_DOUBLE, LENGTH);
    add_subtasks(role);
    if (onward_sum_end(ow, total) == ONWARD_OK)
        take_total(total);
}

static int lay_out(void *context, const struct onward_role *role, struct onward_slab *slabs)
{
    (void)context;
    onward_slab_block(slabs, 0, 64, role->rank, role->size);
    return 1;
}

static void note_time(const struct onward_role *role)
{
    static FILE *file;
    if (role->rank == 0 && (file || (file = fopen(path_of("times"), "a"))))
        fprintf(file, "%lld %.6f\n", (long long)role->step, seconds_of(CLOCK_MONOTONIC));
    if (file)
        fflush(file);
}

static void run(const char *way)
{
    struct onward_state given;
    struct onward_role role;
    bool has_pieces = strcmp(way, "pieces") == 0, keeps = has_pieces || strcmp(way, "kept") == 0;
    int array;
    if (keeps && onward_keep(ow, save, NULL, &given) != ONWARD_STEP)
        return;
    if (keeps && given.bytes)
        memcpy(&state, given.bytes, sizeof state);
    if (!keeps)
        onward_protect(ow, "state", &state, ONWARD_DOUBLE, 1, (uint64_t[]){2}, ONWARD_REPLICATED);
    if (strcmp(way, "sharded") == 0)
        onward_shard(ow, "part", ONWARD_DOUBLE, 1, (uint64_t[]){64}, lay_out, NULL, &array);
    while (onward_next(ow, &role) == ONWARD_STEP) {
        if (role.step == 0 && first_rank < 0)
            first_rank = role.rank;
        note_time(&role);
        if (state.is_enough)
            onward_finish(ow);
        else if (has_pieces)
            step_piecewise(&role);
        else if (keeps)
            step_kept(&role);
        else
            step_protected(&role);
    }
}

int main(int argc, char **argv)
{
    struct onward_options options;
    if (argc < 4 || atoi(argv[2]) > MOST_SUBTASKS)
        return 2;
    onward_options_init(&options);
    options.subtask_count = subtask_count = (uint32_t)atoi(argv[2]);
    options.step_count = argc > 4 ? atoi(argv[4]) : ONWARD_UNTIL_FINISH;
    if (strcmp(argv[1], "fixed") != 0)
        options.adapts = ONWARD_ADAPTS_YES;
    pause_us = atol(argv[3]);
    checks = argc == 4;
    int code = onward_open(MPI_COMM_NULL, &options, &ow);
    if (code != ONWARD_OK) {
        fprintf(stderr, "paced: %s\n", onward_text(NULL));
        return onward_exit_code(code);
    }
    run(argv[1]);
    return onward_exit_code(onward_close(ow));
}
