/* released.c - tells a program that was compiled with the onward.h of release 0.1 what to do.
 *
 * That header passes no size of struct onward_options, so the library cannot read the struct. Since
 * onward.h defines both functions inline, these have other names in C than for the linker. */
#include "runtime/member/options.h"

ONWARD_API void released_options_init(void *options) __asm__("onward_options_init");
ONWARD_API int released_open(MPI_Comm base, const void *options,
                             struct onward **ow) __asm__("onward_open");

void released_options_init(void *options)
{
    (void)options;
}

int released_open(MPI_Comm base, const void *options, struct onward **ow)
{
    (void)base, (void)options;
    *ow = NULL;
    return error_set(open_error(), ONWARD_ERR_ARGUMENT,
                     "the program was compiled with the onward.h of release 0.1: compile it again "
                     "with that of " ONWARD_VERSION);
}
