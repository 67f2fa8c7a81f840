/* report_metrics.c - see report_metrics.h. The Python module writes metrics.jsonl, one line per
 * step. The trainer mlp puts its scores into result.h5. The controller writes history.jsonl for
 * every task. */
#include "cli/report/report_metrics.h"

#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/report/report_events.h"
#include "launch/follow/event.h"
#include "onward.h"
#include "store/io/file.h"
#include "store/result/result_read.h"
#include "store/rundir/run_file.h"

static void take_step(void *context, json_t *row)
{
    const char *name;
    json_t *value;
    double step = json_number_value(json_object_get(row, "step"));
    json_object_foreach(row, name, value)
    {
        if (strcmp(name, "step") != 0)
            report_curves_add(context, name, step, number_or_nan(value));
    }
}

/* history.jsonl has the metrics as the status had them. */
struct history {
    struct report_curves *curves; /* NULL if a better file supplies the curves */
    struct report_list *clock;
    bool is_trainer;
    bool has_scores; /* A trainer's result.h5 has the scores on unseen samples. */
};

/* Returns the display name of a metric, or NULL to hide it. The trainers' names "loss" and
 * "accuracy" do not say which samples they measure. */
static const char *plain_name(const struct history *history, const char *name)
{
    if (!strcmp(name, "samples_per_step"))
        return NULL;
    if (history->is_trainer && !strcmp(name, "loss"))
        return "training loss";
    if (history->is_trainer && !strcmp(name, "accuracy"))
        return history->has_scores ? NULL : "accuracy on unseen samples";
    return name;
}

static void take_moment(void *context, json_t *row)
{
    struct history *history = context;
    const char *name;
    json_t *value;
    json_int_t step = event_number(row, "step");
    report_list_add(history->clock,
                    json_pack("[I, I]", (json_int_t)report_time_ms(event_text(row, "time")), step));
    json_object_foreach(json_object_get(row, "metrics"), name, value)
    {
        const char *plain = plain_name(history, name);
        if (history->curves && plain)
            report_curves_add(history->curves, plain, (double)step, number_or_nan(value));
    }
}

/* Returns a column of the history in result.h5, or NULL if it is missing. */
static double *read_column(const struct stored_result *result, const char *name, uint64_t *rows)
{
    void *data = NULL;
    if (!stored_result_has(result, name) ||
        stored_result_array(result, name, ONWARD_DOUBLE, 1, rows, &data, NULL) != ONWARD_OK)
        return NULL;
    return data;
}

/* history.jsonl has more points of the training loss, so result.h5 supplies that curve only for
 * older tasks without the file. */
static void read_scores(struct report_curves *curves, const char *run)
{
    static const char *const columns[][2] = {{"history/loss", "loss on unseen samples"},
                                             {"history/accuracy", "accuracy on unseen samples"},
                                             {"history/training_loss", "training loss"}};
    char path[PATH_MAX];
    bool has_history = file_join(path, sizeof path, run, "history.jsonl", NULL) == ONWARD_OK &&
                       access(path, F_OK) == 0;
    size_t column_count = has_history ? 2 : 3;
    struct stored_result *result = NULL;
    uint64_t rows = 0, count = 0;
    if (file_join(path, sizeof path, run, "result.h5", NULL) != ONWARD_OK ||
        stored_result_open(path, &result, NULL) != ONWARD_OK)
        return;
    double *steps = read_column(result, "history/step", &rows);
    for (size_t i = 0; steps && i < column_count; i++) {
        double *values = read_column(result, columns[i][0], &count);
        for (uint64_t row = 0; values && row < rows && row < count; row++)
            if (!isnan(values[row])) /* The last state has no training loss. */
                report_curves_add(curves, columns[i][1], steps[row], values[row]);
        free(values);
    }
    free(steps);
    stored_result_close(result);
}

void report_metrics_read(struct report_curves *curves, struct report_list *clock, const char *run,
                         bool is_trainer)
{
    struct history history = {.clock = clock, .is_trainer = is_trainer};
    run_file_read_lines(run, "metrics.jsonl", take_step, curves);
    if (curves->count == 0) {
        read_scores(curves, run);
        history.has_scores = curves->count > 0;
        history.curves = curves;
    }
    run_file_read_lines(run, "history.jsonl", take_moment, &history);
}
