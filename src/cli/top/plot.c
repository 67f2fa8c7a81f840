/* plot.c - a curve as characters. */
#include "cli/top/plot.h"

#include <math.h>

enum { LEVELS = 8 };

/* Without Unicode three heights can be told apart. */
static wchar_t block_of(const struct screen *screen, int level)
{
    static const wchar_t plain[] = L" ...:::||";
    return level <= 0 ? L' ' : screen->blocks ? (wchar_t)(L'\u2580' + level) : plain[level];
}

static double middle(const struct curve_bucket *bucket)
{
    return (bucket->low.value + bucket->high.value) / 2;
}

static void find_bounds(const struct report_curve *curve, double *low, double *high)
{
    *low = *high = middle(&curve->buckets[0]);
    for (uint32_t i = 1; i < curve->bucket_count; i++) {
        *low = fmin(*low, middle(&curve->buckets[i]));
        *high = fmax(*high, middle(&curve->buckets[i]));
    }
}

void plot_curve(struct screen *screen, int row, int column, int rows, int columns,
                const struct report_curve *curve)
{
    double low, high;
    uint32_t count = curve->bucket_count;
    if (count == 0 || columns <= 0)
        return;
    find_bounds(curve, &low, &high);
    for (int x = 0; x < columns; x++) {
        uint32_t at = (uint32_t)((double)x * count / columns);
        double height = high > low ? (middle(&curve->buckets[at]) - low) / (high - low) : 0.5;
        /* Adding 1 keeps the lowest value visible. */
        int level = 1 + (int)lround(height * (rows * LEVELS - 1));
        for (int y = 0; y < rows; y++) {
            int here = level - (rows - 1 - y) * LEVELS;
            screen_put(screen, row + y, column + x, STYLE_CURVE,
                       block_of(screen, here > LEVELS ? LEVELS : here));
        }
    }
}

void plot_progress(struct screen *screen, int row, int column, int columns, double progress)
{
    int done = (int)(progress * columns);
    for (int x = 0; x < columns; x++)
        screen_put(screen, row, column + x, x < done ? STYLE_CURVE : STYLE_FAINT,
                   x < done ? (screen->blocks ? L'\u2588' : L'#')
                            : (screen->blocks ? L'\u2591' : L'.'));
}
