/* majority.c - holds a restart back while most hosts are alive but out of reach.
 *
 * Programs that miss a step must start again. So a launcher that has lost most of its hosts to
 * silence first counts the orphans, which show themselves in the run directory (election.h). If
 * they outnumber its own hosts, it waits until the network returns, or until one of them leads. */
#include "core/supervisor/election.h"
#include "core/supervisor/internal.h"

/* Hosts return one by one after an outage. This covers an attempt that fails, and the next. */
static const double stragglers_s = 8;

bool majority_misses(const struct supervised_host *host)
{
    return host->share > 0 && host->may_be_orphan && !supervisor_host_answers(host) &&
           host_states_is_eligible(host);
}

void majority_record(struct supervisor *s, const struct supervisor_event *event)
{
    struct census *census = &s->next.census;
    if (event->type == SUPERVISOR_SPLIT) {
        *census = (struct census){.has_found_orphans = true, .until_s = s->now_s + stragglers_s};
        return;
    }
    census->orphans = event->count;
    census->has_found_orphans |= event->count > 0;
    census->is_taken = true;
}

/* A launcher that hangs on its file server misses no host during an outage. Afterwards TCP resumes
 * each connection at its own time, and some later than --detect. A shorter pause is no sign of an
 * outage: the launcher may have waited for a dead host to answer an order. */
void majority_note_pause(struct supervisor *s)
{
    if (s->now_s - s->ticked_s > stragglers_s)
        s->stragglers_until_s = s->now_s + s->policy.detect_s + stragglers_s;
}

bool majority_await(struct supervisor *s)
{
    struct census *census = &s->next.census;
    uint32_t missing = 0, present = 0;
    for (const struct supervised_host *host = s->hosts; host < s->hosts + s->host_count; host++) {
        if (host->is_awaited && host->state == HOST_REACHING)
            return true;
        missing += majority_misses(host);
        present += supervisor_host_answers(host);
    }
    bool may_wait = s->policy.has_lease && !s->stop.is_asked && missing > 0 &&
                    s->now_s - s->since_s < ELECTION_OUTAGE_DETECTIONS * s->policy.detect_s;
    bool is_minority = may_wait && missing > present;
    census->is_outnumbered = is_minority && census->orphans > present;
    if (is_minority && (!census->is_taken || census->is_outnumbered))
        census->until_s = s->now_s + stragglers_s;
    /* One count may miss the orphans of a slow file server. */
    bool expects_orphans =
        s->now_s < census->until_s && (!census->is_taken || census->has_found_orphans);
    census->is_wanted = may_wait && (expects_orphans || s->now_s < s->stragglers_until_s);
    return census->is_wanted;
}
