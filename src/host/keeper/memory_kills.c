/* memory_kills.c - tells the launcher whether a process that it has lost was killed for memory.
 *
 * The host's count of such kills includes other users' jobs. The job's control groups alone do not
 * suffice either: version 1 counts a kill only in the victim's group, which may be gone. So both
 * have to show something in the same few seconds. */
#include "base/clock.h"
#include "base/memory.h"
#include "host/keeper/keeper.h"

static const double look_every_s = 5, recent_s = 10;

void memory_kills_look(struct memory_kills *kills, bool is_urgent)
{
    double now_s = clock_now_s();
    if (!is_urgent && now_s < kills->looked_s + look_every_s)
        return;
    uint64_t count = memory_count_kills(), shortages = memory_look("", 0).shortages;
    if (kills->looked_s > 0 && count > kills->count && shortages > kills->shortages)
        kills->risen_s = now_s;
    *kills = (struct memory_kills){count, shortages, now_s, kills->risen_s};
}

void memory_kills_tell(struct keeper *keeper, const json_t *order)
{
    struct memory_kills *kills = &keeper->memory_kills;
    (void)order;
    memory_kills_look(kills, true);
    if (kills->risen_s > 0 && clock_now_s() < kills->risen_s + recent_s)
        channel_send(
            &keeper->channel,
            json_pack("{s:I}", "memory_kill", (json_int_t)(memory_look("", 0).limit_bytes >> 20)));
    kills->risen_s = 0;
}
