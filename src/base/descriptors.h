/* descriptors.h - the limit of this process's open files. A login's soft limit is usually 1,024. */
#ifndef BASE_DESCRIPTORS_H
#define BASE_DESCRIPTORS_H

#include <sys/resource.h>

/* Raises the soft limit to `count` and a reserve, as far as the hard limit allows. If that is too
 * little, the call that needs a descriptor reports the lack. */
static inline void descriptors_allow(rlim_t count)
{
    enum { RESERVE = 256 };
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= count + RESERVE)
        return;
    limit.rlim_cur = count + RESERVE < limit.rlim_max ? count + RESERVE : limit.rlim_max;
    setrlimit(RLIMIT_NOFILE, &limit);
}

#endif
