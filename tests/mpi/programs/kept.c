/* kept.c - programs that end by onward_finish. The result goes to the run directory, in `result`.
 *
 *     kept keep [PAUSE_US]   keeps a state that grows; two totals a step, and work done once
 *     kept saved             as keep, but the steps get slower until a checkpoint is committed
 *     kept arrays            has a protected array
 *     kept stray             as keep, but one worker leaves out the work that is done once */
#include <glob.h>
#include <math.h>
#include <onward_keep.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The longest sum is exchanged in several segments. */
enum { STEPS = 60, LONG_LENGTH = 40000, LONGEST_LENGTH = 2500001 };

static struct {
    int64_t count;
    double history[STEPS + 1];
} state = {1, {1}};
static int saves;

static const void *save(void *context, size_t *size)
{
    (void)context;
    saves++;
    *size = sizeof state.count + (size_t)state.count * sizeof(double);
    return &state;
}

static int add_up(struct onward *ow, size_t length, double *value)
{
    static double contribution[LONGEST_LENGTH];
    struct onward_role role;
    const void *total;
    int code;
    while ((code = (length < LONG_LENGTH ? onward_total : onward_total_piecewise)(
                ow, ONWARD_DOUBLE, length, &role, &total)) == ONWARD_STEP)
        for (uint32_t k = role.first; k < role.first + role.count; k++) {
            double slope = cos(*value * (k + 1)) / (double)length;
            for (size_t i = 0; i < length; i++)
                contribution[i] = slope * ((double)i + 0.1);
            onward_sum_add(ow, k, contribution);
        }
    for (size_t i = 0; i < length && code == ONWARD_OK; i++)
        *value += ((const double *)total)[i] * (double)(i % 7) / 8;
    return code;
}

static void write_result(const struct onward *ow, double value, int64_t steps)
{
    char path[4200];
    snprintf(path, sizeof path, "%s/result", onward_run_directory(ow));
    FILE *file = fopen(path, "w");
    if (!file || fprintf(file, "%lld steps: %a\n", (long long)steps, value) < 0 ||
        fclose(file) != 0)
        abort();
}

static int halve_once(struct onward *ow, double *value)
{
    const void *result;
    size_t size;
    double half = *value / 2;
    int code;
    while ((code = onward_once(ow, &result, &size)) == ONWARD_STEP) {
        write_result(ow, half, state.count);
        result = &half;
        size = sizeof half;
    }
    if (code == ONWARD_OK)
        memcpy(value, result, size);
    return code;
}

static void crawl_until_saved(const struct onward *ow, int64_t step)
{
    char pattern[4200];
    glob_t masters;
    snprintf(pattern, sizeof pattern, "%s/ckpt/step-*.h5", onward_run_directory(ow));
    if (glob(pattern, 0, NULL, &masters) != 0)
        usleep((useconds_t)(10000 * pow(1.18, (double)step)));
    globfree(&masters);
}

static void run_kept(struct onward *ow, const char *way, unsigned pause_us)
{
    struct onward_state given;
    struct onward_role role;
    if (onward_keep(ow, save, NULL, &given) != ONWARD_STEP)
        return;
    if (given.bytes)
        memcpy(&state, given.bytes, given.size);
    while (onward_next(ow, &role) == ONWARD_STEP) {
        double value = state.history[state.count - 1];
        if (role.step != state.count - 1) /* A step was repeated, or left out. */
            abort();
        bool halves = role.step % 3 == 2 && !(strcmp(way, "stray") == 0 && role.rank == 1);
        size_t length = role.step == 25 ? LONGEST_LENGTH : LONG_LENGTH;
        if (add_up(ow, 3, &value) != ONWARD_OK || add_up(ow, length, &value) != ONWARD_OK ||
            (halves && halve_once(ow, &value) != ONWARD_OK))
            return;
        state.history[state.count++] = value;
        usleep(pause_us);
        if (strcmp(way, "saved") == 0)
            crawl_until_saved(ow, role.step);
        if (state.count > STEPS)
            onward_finish(ow);
    }
    printf("saves: %d\n", saves);
}

static void run_arrays(struct onward *ow)
{
    struct onward_role role;
    double value = 0, one = 1, total;
    int verdict;
    onward_protect(ow, "value", &value, ONWARD_DOUBLE, 1, (uint64_t[]){1}, ONWARD_REPLICATED);
    while ((verdict = onward_next(ow, &role)) > 0) {
        if (verdict == ONWARD_FINISH) {
            if (role.rank == 0)
                write_result(ow, value, role.step);
        } else if (value >= 120) {
            value = -1; /* This step does not count. */
            onward_finish(ow);
        } else {
            onward_sum_begin(ow, ONWARD_DOUBLE, 1);
            for (uint32_t k = role.first; k < role.first + role.count; k++)
                onward_sum_add(ow, k, &one);
            if (onward_sum_end(ow, &total) == ONWARD_OK)
                value += total;
        }
    }
}

int main(int argc, char **argv)
{
    struct onward_options options;
    struct onward *ow;
    bool has_arrays = argc > 1 && strcmp(argv[1], "arrays") == 0;
    onward_options_init(&options);
    options.subtask_count = 6;
    options.step_count = ONWARD_UNTIL_FINISH;
    options.wants_finish = has_arrays;
    int code = onward_open(MPI_COMM_NULL, &options, &ow);
    if (code != ONWARD_OK) {
        fprintf(stderr, "kept: %s\n", onward_text(NULL));
        return onward_exit_code(code);
    }
    if (has_arrays)
        run_arrays(ow);
    else
        run_kept(ow, argc > 1 ? argv[1] : "keep", argc > 2 ? (unsigned)atoi(argv[2]) : 0);
    return onward_exit_code(onward_close(ow));
}
