/* interfaces.c - see interfaces.h. */
#include "base/interfaces.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <linux/ethtool.h>
#include <linux/sockios.h>

#include "base/match.h"

enum { MOST_SEEN = 256, NOT_PREFERRED = INT32_MAX };
/* Older kernels tell no speed for IP over InfiniBand. This one is of QDR. */
enum { INFINIBAND_MEGABITS_PER_S = 40000 };

static long find_preference(const char *name, const char *preferred)
{
    for (const char *word = preferred; word && *word; word += *word == ',') {
        size_t length = strcspn(word, ",");
        if (length > 0 && strncmp(name, word, length) == 0)
            return word - preferred;
        word += length;
    }
    return NOT_PREFERRED;
}

bool interfaces_is_preferred(const char *name, const char *preferred)
{
    return find_preference(name, preferred) != NOT_PREFERRED;
}

static bool is_better(const struct interface *one, const struct interface *other,
                      const char *preferred)
{
    long lead = find_preference(other->name, preferred) - find_preference(one->name, preferred);
    return lead != 0 ? lead > 0 : one->megabits_per_s > other->megabits_per_s;
}

uint32_t interfaces_order(struct interface *list, uint32_t count, const char *preferred)
{
    uint32_t first = 0;
    for (uint32_t i = 1, at; i < count; i++) {
        struct interface next = list[i];
        for (at = i; at > 0 && is_better(&next, &list[at - 1], preferred); at--)
            list[at] = list[at - 1];
        list[at] = next;
        first += at <= first;
    }
    if (first >= INTERFACES_MAX)
        list[INTERFACES_MAX - 1] = list[first];
    return count < INTERFACES_MAX ? count : INTERFACES_MAX;
}

/* /sys may show the interfaces of another network namespace, so this asks the driver. The speed of
 * a container bridge is made up. */
static uint32_t ask_speed(const char *name)
{
    static const char *const container_bridges[] = {"docker", "br-",    "virbr",
                                                    "cni",    "podman", NULL};
    struct ethtool_cmd settings = {.cmd = ETHTOOL_GSET};
    struct ifreq request = {.ifr_data = (void *)&settings};
    if (begins_with_any(name, container_bridges))
        return 0;
    snprintf(request.ifr_name, sizeof request.ifr_name, "%s", name);
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool is_told = fd >= 0 && ioctl(fd, SIOCETHTOOL, &request) == 0;
    if (fd >= 0)
        close(fd);
    uint32_t speed = (uint32_t)settings.speed_hi << 16 | settings.speed;
    if (is_told && speed != (uint32_t)SPEED_UNKNOWN)
        return speed;
    return begins_with(name, "ib") ? INFINIBAND_MEGABITS_PER_S : 0;
}

uint32_t interfaces_find(struct interface list[INTERFACES_MAX])
{
    struct interface seen[MOST_SEEN] = {0};
    struct ifaddrs *all = NULL;
    uint32_t count = 0;
    if (getifaddrs(&all) != 0)
        return 0;
    for (const struct ifaddrs *each = all; each && count < MOST_SEEN; each = each->ifa_next) {
        struct sockaddr_in in;
        if (!each->ifa_addr || each->ifa_addr->sa_family != AF_INET ||
            !(each->ifa_flags & IFF_UP) || (each->ifa_flags & IFF_LOOPBACK))
            continue;
        memcpy(&in, each->ifa_addr, sizeof in);
        snprintf(seen[count].name, sizeof seen->name, "%s", each->ifa_name);
        seen[count].address = in.sin_addr.s_addr;
        seen[count++].megabits_per_s =
            each->ifa_flags & IFF_RUNNING ? ask_speed(each->ifa_name) : 0;
    }
    freeifaddrs(all);
    count = interfaces_order(seen, count, getenv(INTERFACES_VARIABLE));
    memcpy(list, seen, count * sizeof *list);
    return count;
}
