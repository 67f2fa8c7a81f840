/* report_curve.c - see report_curve.h. */
#include "cli/report/report_curve.h"

#include <math.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/report/report_list.h"

static struct report_curve *find(struct report_curves *curves, const char *name)
{
    for (uint32_t i = 0; i < curves->count; i++)
        if (!strncmp(curves->list[i]->name, name, CURVE_NAME_BYTES - 1))
            return curves->list[i];
    struct report_curve *curve = curves->count < CURVES ? calloc(1, sizeof *curve) : NULL;
    if (!curve)
        return NULL;
    snprintf(curve->name, sizeof curve->name, "%s", name);
    curve->bucket_points = 1;
    curve->broken_step = -1;
    return curves->list[curves->count++] = curve;
}

static void widen(struct curve_bucket *bucket, const struct curve_bucket *later)
{
    bool takes_low = later->low.value < bucket->low.value;
    bool takes_high = later->high.value > bucket->high.value;
    if (takes_low && takes_high)
        bucket->high_is_later = later->high_is_later;
    else if (takes_low || takes_high)
        bucket->high_is_later = takes_high;
    bucket->low = takes_low ? later->low : bucket->low;
    bucket->high = takes_high ? later->high : bucket->high;
}

static void merge_pairs(struct report_curve *curve)
{
    for (uint32_t i = 0; i < CURVE_BUCKETS / 2; i++) {
        struct curve_bucket bucket = curve->buckets[2 * i];
        widen(&bucket, &curve->buckets[2 * i + 1]);
        curve->buckets[i] = bucket;
    }
    curve->bucket_count = CURVE_BUCKETS / 2;
    curve->bucket_points *= 2;
}

static void add_point(struct report_curve *curve, struct curve_point point)
{
    struct curve_bucket one = {.low = point, .high = point};
    bool is_full = curve->bucket_count == 0 || curve->last_points == curve->bucket_points;
    if (curve->bucket_count == 0)
        curve->first = point;
    curve->last = point;
    if (!is_full) {
        widen(&curve->buckets[curve->bucket_count - 1], &one);
        curve->last_points++;
        return;
    }
    if (curve->bucket_count == CURVE_BUCKETS)
        merge_pairs(curve);
    curve->buckets[curve->bucket_count++] = one;
    curve->last_points = 1;
}

void report_curves_add(struct report_curves *curves, const char *name, double step, double value)
{
    struct report_curve *curve = find(curves, name);
    if (!curve)
        return;
    if (isfinite(value))
        add_point(curve, (struct curve_point){step, value});
    if (isfinite(value) || curve->broken_step < 0)
        curve->broken_step = isfinite(value) ? -1 : step;
}

void report_curves_clear(struct report_curves *curves)
{
    for (uint32_t i = 0; i < curves->count; i++)
        free(curves->list[i]);
    curves->count = 0;
}

static void put_point(json_t *points, const struct curve_point *point)
{
    json_array_append_new(points, json_pack("[f, f]", point->step, point->value));
}

static json_t *points_json(const struct report_curve *curve)
{
    json_t *points = json_array();
    double last_step = -1;
    for (uint32_t i = 0; i < curve->bucket_count; i++) {
        const struct curve_bucket *bucket = &curve->buckets[i];
        const struct curve_point *early = bucket->high_is_later ? &bucket->low : &bucket->high;
        const struct curve_point *late = bucket->high_is_later ? &bucket->high : &bucket->low;
        put_point(points, early);
        if (late->step != early->step)
            put_point(points, late);
        last_step = late->step;
    }
    if (curve->bucket_count > 0 && curve->last.step != last_step)
        put_point(points, &curve->last);
    return points;
}

json_t *report_curves_json(const struct report_curves *curves)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < curves->count; i++) {
        const struct report_curve *curve = curves->list[i];
        json_array_append_new(list,
                              json_pack("{s:o, s:o, s:f, s:f, s:f}", "name",
                                        report_text(curve->name, CURVE_NAME_BYTES), "points",
                                        points_json(curve), "first", curve->first.value, "last",
                                        curve->last.value, "broken_step", curve->broken_step));
    }
    return list;
}
