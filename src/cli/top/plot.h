/* plot.h - a curve as characters: a bar in each column, with eight heights in a character. */
#ifndef LAUNCH_PLOT_H
#define LAUNCH_PLOT_H

#include "cli/report/report_curve.h"
#include "cli/top/screen.h"

/* Draws the curve in an area of rows x columns whose top left is at row, column. */
void plot_curve(struct screen *screen, int row, int column, int rows, int columns,
                const struct report_curve *curve);
/* Draws a one-row bar for a progress between 0 and 1. */
void plot_progress(struct screen *screen, int row, int column, int columns, double progress);

#endif
