/* end_time.h - the value of --end-time. */
#ifndef LAUNCH_END_TIME_H
#define LAUNCH_END_TIME_H

#include <stdbool.h>

/* Converts text to seconds since 1970. Accepts RFC 3339 as in 2026-11-25T18:00:00Z, @SECONDS since
 * 1970, and +SECONDS after now_s. Returns false for anything else. */
bool end_time_parse(const char *text, double now_s, double *end_time_s);

/* Parses a time limit of Slurm: M, M:S, H:M:S, D-H, D-H:M or D-H:M:S. Returns whole minutes in
 * seconds, or 0 for any other text. */
double end_time_parse_limit_s(const char *text);

#endif
