/* vacancy.c - see vacancy.h. */
#include "runtime/vacancy.h"

#include <unistd.h>

#include "runtime/controller/control.h"
#include "runtime/state/kept.h"
#include "runtime/state/state.h"
#include "runtime/worker/worker.h"

void vacancy_enable(struct onward *ow, const struct vacancy_hooks *hooks)
{
    ow->occupant =
        (struct occupant){.is_relay = true, .idle = hooks->idle, .context = hooks->context};
    sums_make_mappable(ow);
    transport_cooperate(ow->transport);
    if (ow->control) /* a spawned relay would find no program */
        controller_stop_spawns(ow->control->core);
}

void vacancy_occupy(struct onward *ow, int32_t program_pid)
{
    if (program_pid <= 0 || program_pid == ow->occupant.pid)
        return;
    vacancy_vacate(ow, -1);
    ow->occupant.pid = program_pid;
    ow->occupant.is_forsaken = false;
    ow->occupant.tell_ns = 0;
    mark_program(ow);
}

void vacancy_vacate(struct onward *ow, int wait_status)
{
    struct occupant *occupant = &ow->occupant;
    struct departure departure = {occupant->pid, wait_status, {-1, TRACE_NO_SUBTASK}, false};
    departure.was_outdated = occupant->pid == occupant->outdated_pid ||
                             (ow->kept && ow->kept->place->rejoins == KEPT_LEAVES);
    bool is_loss = occupant->is_seated;
    occupant->pid = occupant->outdated_pid = 0;
    occupant->is_seated = false;
    ow->marks.stopwatch.slowdown = 1; /* A rehearsed fault ends with its program. */
    mark_program(ow);
    if (!is_loss)
        return;
    struct local_id id = marks_trace_id(ow);
    trace_read(&id, getpid(), &departure.point); /* without a trace the place stays unknown */
    occupant->departure = departure;
    /* A program that has done its final work is not needed, unless the lineup changes anyway. */
    if (!ow->end.is_known && !final_work_is_told(ow))
        transport_interrupt(ow->transport);
}

void vacancy_forsake(struct onward *ow)
{
    bool is_news = ow->occupant.pid == 0 && !ow->occupant.is_forsaken;
    ow->occupant.is_forsaken |= is_news;
    if (is_news && epoch_is_waiting(ow) && !ow->end.is_known)
        transport_interrupt(ow->transport);
}

bool vacancy_poll(struct onward *ow)
{
    if (seats_are_taken(&ow->seats))
        worker_poll(ow);
    return !ow->end.is_known && !transport_loss_seen(ow->transport);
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
