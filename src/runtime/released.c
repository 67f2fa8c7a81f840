/* released.c - entry points for programs compiled with the first released onward.h. In that header,
 * struct onward_options ends after `service`, and no call passes its size.
 *
 * The current header defines onward_options_init and onward_open inline. The functions here
 * therefore have different C names but keep the old linker names. */
#include "runtime/member/options.h"

ONWARD_API void
released_options_init(struct onward_options *options) __asm__("onward_options_init");
ONWARD_API int released_open(MPI_Comm base, const struct onward_options *options,
                             struct onward **ow) __asm__("onward_open");

void released_options_init(struct onward_options *options)
{
    onward_options_init_sized(options, RELEASED_OPTIONS_BYTES);
}

int released_open(MPI_Comm base, const struct onward_options *options, struct onward **ow)
{
    return onward_open_sized(base, options, RELEASED_OPTIONS_BYTES, ow);
}
