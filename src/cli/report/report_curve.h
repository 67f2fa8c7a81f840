/* report_curve.h - the values of a metric over the steps, in bounded memory. Neighbouring points
 * share a bucket, which keeps only their lowest and highest value. */
#ifndef LAUNCH_REPORT_CURVE_H
#define LAUNCH_REPORT_CURVE_H

#include <jansson.h>
#include <stdint.h>

enum { CURVE_BUCKETS = 600, CURVE_NAME_BYTES = 64, CURVES = 64 };

struct curve_point {
    double step, value;
};

struct report_curve {
    char name[CURVE_NAME_BYTES];
    uint64_t bucket_points; /* the number of points in a full bucket */
    uint64_t last_points;   /* the number of points in the last bucket */
    uint32_t bucket_count;
    struct curve_bucket {
        struct curve_point low, high;
        int high_is_later;
    } buckets[CURVE_BUCKETS];
    struct curve_point first, last;
    /* No value is finite from this step on. The step is negative if the last value is finite. */
    double broken_step;
};

struct report_curves {
    struct report_curve *list[CURVES];
    uint32_t count;
};

/* Adds a point to the named curve. A new metric is left out if there are already CURVES curves or
 * memory runs out. */
void report_curves_add(struct report_curves *curves, const char *name, double step, double value);
void report_curves_clear(struct report_curves *curves);
/* [{"name", "points": [[step, value], ...], "first", "last", "broken_step"}] */
json_t *report_curves_json(const struct report_curves *curves);

#endif
