/* descriptors.h - the limit of this process's open files. A login's soft limit is usually 1,024. */
#ifndef BASE_DESCRIPTORS_H
#define BASE_DESCRIPTORS_H

#include <stdbool.h>
#include <sys/resource.h>

enum { DESCRIPTORS_RESERVE = 256 };

/* Returns the highest count that descriptors_allow can grant. */
static inline rlim_t descriptors_most(void)
{
    struct rlimit limit;
    bool has_more = getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_max > DESCRIPTORS_RESERVE;
    return has_more ? limit.rlim_max - DESCRIPTORS_RESERVE : 0;
}

/* Raises the soft limit to `count` and a reserve, as far as the hard limit allows. If that is too
 * little, the call that needs a descriptor reports the lack. */
static inline void descriptors_allow(rlim_t count)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= count + DESCRIPTORS_RESERVE)
        return;
    limit.rlim_cur =
        count + DESCRIPTORS_RESERVE < limit.rlim_max ? count + DESCRIPTORS_RESERVE : limit.rlim_max;
    setrlimit(RLIMIT_NOFILE, &limit);
}

#endif
