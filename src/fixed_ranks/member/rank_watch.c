/* rank_watch.c - see rank_watch.h. */
#include "fixed_ranks/member/rank_watch.h"

#include "base/process.h"
#include "fixed_ranks/member/news.h"

enum { LOOK_NS = 500000000 };

static bool is_stopped(const struct rank_process *process)
{
    return !process->has_ended && process_look_for_stop(&(struct stop_watch){0}, process->pid) > 0;
}

/* The watched rank changes rarely, because the heartbeats then time the step anew. */
static uint32_t choose(const struct rank_watch *watch, const struct rank_processes *all,
                       const struct rank_process *awaited)
{
    for (uint32_t i = 0; i < all->count; i++)
        if (is_stopped(&all->list[(watch->watched + i) % all->count]))
            return (watch->watched + i) % all->count;
    return awaited && awaited->pid > 0 ? (uint32_t)(awaited - all->list) : watch->watched;
}

void rank_watch_look(struct rank_watch *watch, struct onward *ow, const struct rank_processes *all,
                     const struct rank_process *awaited)
{
    uint32_t connected = 0;
    bool is_due = all->count > 1 && clock_ns() >= watch->look_ns;
    for (uint32_t i = 0; all->count > 1 && i < all->count; i++)
        connected += all->list[i].pid > 0;
    if (connected > watch->told_count && (is_due || connected == all->count)) {
        watch->told_count = connected;
        news_tell_processes(ow, all);
    }
    if (is_due) {
        if (watch->step ==
            ow->complete_step) /* A rank that is stopped or hangs holds up the steps. */
            watch->watched = choose(watch, all, awaited);
        watch->look_ns = clock_ns() + LOOK_NS;
        watch->step = ow->complete_step;
    }
    mark_watched(ow, all->list[watch->watched].rank, all->list[watch->watched].pid);
}
