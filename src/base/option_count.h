/* option_count.h - reads a number from the command line of a member. */
#ifndef BASE_OPTION_COUNT_H
#define BASE_OPTION_COUNT_H

#include <argp.h>
#include <stdint.h>
#include <stdlib.h>

/* Parses an option's integer value. Exits with a usage error unless it is from low to high. */
static inline uint32_t option_count(struct argp_state *state, const char *text, long low, long high)
{
    char *end;
    long value = strtol(text, &end, 10);
    if (end == text || *end || value < low || value > high)
        argp_error(state, "%s: expected a whole number from %ld to %ld", text, low, high);
    return (uint32_t)value;
}

#endif
