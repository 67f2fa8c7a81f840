/* node_range.c - see node_range.h. */
#include "cli/options/node_range.h"

#include <stdlib.h>

#include "cli/base/options.h"

struct node_range node_range_read(const char *option, const char *text)
{
    char *end;
    long least = strtol(text, &end, 10), most = *end == '-' ? strtol(end + 1, &end, 10) : least;
    if (*end || least < 1 || most < least || most > DEMAND_MAX_JOBS)
        options_refuse("%s %s: expected N or MIN-MAX nodes, from 1 to %d", option, text,
                       DEMAND_MAX_JOBS);
    return (struct node_range){(uint32_t)least, (uint32_t)most};
}
