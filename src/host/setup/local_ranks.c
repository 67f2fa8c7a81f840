/* local_ranks.c - see local_ranks.h. */
#include "host/setup/local_ranks.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { NAME_BYTES = 256 };

/* Returns the slots of this host, or 0 if it is not listed. */
static long find_own_host(bool *has_controller)
{
    char own[NAME_BYTES] = "", name[NAME_BYTES];
    const char *list = getenv(LOCAL_RANKS_VARIABLE), *rest = list;
    long slots;
    *has_controller = !list;
    gethostname(own, sizeof own - 1);
    for (int used; rest && sscanf(rest, "%255s %ld %n", name, &slots, &used) == 2; rest += used)
        if (strcmp(name, own) == 0) {
            *has_controller = rest == list;
            return slots;
        }
    return 0;
}

static long number_in(const char *variable)
{
    const char *text = getenv(variable);
    return text ? strtol(text, NULL, 10) : 0;
}

static void replace(const char *variable, long number)
{
    char text[32];
    snprintf(text, sizeof text, "%ld", number);
    if (getenv(variable))
        setenv(variable, text, 1);
}

long local_ranks_renumber(void)
{
    bool has_controller;
    long slots = find_own_host(&has_controller), local = number_in("OMPI_COMM_WORLD_LOCAL_RANK");
    has_controller |= local == number_in("OMPI_COMM_WORLD_RANK"); /* as on no other host */
    local -= has_controller && local > 0;
    if (!getenv("ONWARD_FIXED_RANKS"))
        return local;
    replace("OMPI_COMM_WORLD_LOCAL_RANK", slots > 0 ? local % slots : local);
    replace("OMPI_COMM_WORLD_NODE_RANK", slots > 0 ? local % slots : local);
    replace("OMPI_COMM_WORLD_LOCAL_SIZE", number_in("OMPI_COMM_WORLD_LOCAL_SIZE") - has_controller);
    return local;
}
