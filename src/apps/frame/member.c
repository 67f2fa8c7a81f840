/* member.c - see member.h. */
#include "apps/frame/member.h"

#include <stdio.h>

#include "base/told.h"

int member_take_part(struct member *member, const struct onward_options *options,
                     int (*work)(struct member *member))
{
    if (!member->control || !member->worker)
        return ONWARD_ERR_MEMORY;
    int code = onward_open(MPI_COMM_NULL, options, &member->ow);
    if (code != ONWARD_OK) {
        fprintf(stderr, "onward-%s: %s\n", options->program, onward_text(NULL));
        return code;
    }
    code = onward_is_controller(member->ow) ? onward_control(member->ow) : work(member);
    if (code != ONWARD_OK && !end_is_told(code))
        fprintf(stderr, "onward-%s: %s\n", options->program, onward_text(member->ow));
    int came_to = onward_close(member->ow);
    return code != ONWARD_OK ? code : came_to;
}
