/* interfaces.h - this host's network interfaces, in the order in which copies of the state try
 * them. */
#ifndef BASE_INTERFACES_H
#define BASE_INTERFACES_H

#include <stdbool.h>
#include <stdint.h>

/* Holds the beginnings of the preferred names, such as "ib,eth1". */
#define INTERFACES_VARIABLE "ONWARD_INTERFACES"

enum { INTERFACES_MAX = 8, INTERFACE_NAME_BYTES = 16 };

struct interface {
    char name[INTERFACE_NAME_BYTES];
    uint32_t address;        /* IPv4, in network order */
    uint32_t megabits_per_s; /* 0: unknown */
};

/* Lists the best interfaces that are up, without the loopback, and returns their count. */
uint32_t interfaces_find(struct interface list[INTERFACES_MAX]);

/* Sorts the preferred interfaces to the front, and otherwise the faster ones. `preferred` may be
 * NULL. Returns how many to use. These always include the one that came first, since all faster
 * ones may lead nowhere. */
uint32_t interfaces_order(struct interface *list, uint32_t count, const char *preferred);

bool interfaces_is_preferred(const char *name, const char *preferred);

#endif
