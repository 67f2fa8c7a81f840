/* timeouts.c - see timeouts.h. */
#include "fixed_ranks/member/timeouts.h"

#include <math.h>
#include <signal.h>

#include "base/beat.h"
#include "base/clock.h"

/* A wait is that long, and so many times the longest step. If the signal that has ended a rank is
 * unknown, the wait has to be as long as a real timeout. */
static const double least_wait_s = 3, longest_steps = 5, least_timeout_s = 60;

void timeouts_note_step(struct member *member)
{
    double now_s = clock_now_s();
    if (member->newest_step_s > 0)
        member->longest_step_s = fmax(member->longest_step_s, now_s - member->newest_step_s);
    member->newest_step_s = now_s;
}

bool timeouts_explain_end(const struct member *member, const struct rank *rank)
{
    const struct rank_process *process = rank->process;
    double waited_s = clock_now_s() - member->newest_step_s;
    char ended[32] = "";
    if (process->counter || member->longest_step_s == 0 ||
        waited_s < fmax(least_wait_s, longest_steps * member->longest_step_s) ||
        (member->ow->role.size == 1 && member->processes->count == 1))
        return false;
    if (process->result.signal == 0 || !member->processes->is_of_step)
        return process->result.signal == SIGABRT || rank->cause == SCRIPT_OF_PEER;
    step_rank_name_end(process->pidfd, process->pid, ended, sizeof ended);
    return *ended ? notice_read_end(ended).signal == SIGABRT : waited_s > least_timeout_s;
}

/* If most ranks of this member live on, the first one has simply crashed. */
bool timeouts_hold(struct member *member, double begin_s)
{
    const struct rank_process *living = NULL;
    uint32_t living_count = 0;
    double held_s = clock_now_s() - begin_s;
    for (const struct rank *rank = member->ranks; rank < member->ranks_end; rank++)
        if (!rank->process->has_ended) {
            living = rank->process;
            living_count++;
        }
    if (living)
        mark_watched(member->ow, living->rank, living->pid);
    else if (member->has_stuck_rank) /* The launcher has killed it. */
        return false;
    else
        mark_place(member->ow, BEAT_INSIDE);
    if (held_s > BEAT_TIMEOUT_SPREAD_S * 0.8) {
        member->has_stuck_rank = living != NULL;
        if (2 * living_count > member->processes->count)
            return false;
    }
    return held_s < 2 * BEAT_TIMEOUT_SPREAD_S;
}
