/* vacancy.c - see vacancy.h. */
#include "runtime/vacancy.h"

#include <signal.h>

#include "runtime/state/state.h"
#include "runtime/worker/worker.h"

void vacancy_enable(struct onward *ow, const struct vacancy_hooks *hooks)
{
    ow->occupant =
        (struct occupant){.is_relay = true, .idle = hooks->idle, .context = hooks->context};
    sums_make_mappable(ow);
}

void vacancy_occupy(struct onward *ow, int32_t program_pid)
{
    ow->occupant.pid = program_pid;
}

void vacancy_vacate(struct onward *ow, int wait_status)
{
    (void)ow, (void)wait_status;
    raise(SIGKILL);
}

bool vacancy_is_changeover(const struct onward *ow)
{
    bool restarts;
    ending_has_state(ow, &restarts);
    return ow->end.is_known && restarts;
}

bool vacancy_find_memory(const struct onward *ow, const void *address, int *fd, uint64_t *offset,
                         uint64_t *file_bytes)
{
    struct pages_file file = sums_find_file(ow, address);
    if (!file.base)
        file = state_find_file(ow, address);
    if (!file.base)
        return false;
    *fd = file.fd;
    *offset = (uintptr_t)address - (uintptr_t)file.base;
    *file_bytes = file.bytes;
    return true;
}
