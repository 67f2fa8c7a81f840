/* links.c - see links.h. */
#include "core/links.h"

#include <stdlib.h>

/* One short outage gives losses in at most two surveys. */
enum { LEAST_LOSSY_SURVEYS = 4, SLOW_FACTOR = 8, MOST_BRANCHES = 1 << 12 };

static const double lossy_share = 0.02, least_gain = 0.1;
/* The kernel counts the busy time in ticks of up to 10 ms. */
static const double tick_s = 0.01;

double links_bytes_per_s(const struct link_traffic *traffic)
{
    return traffic->bytes / (traffic->busy_s + tick_s);
}

enum link_grade links_grade(const struct link_traffic *traffic, double best_bytes_per_s)
{
    if (traffic->lossy_surveys >= LEAST_LOSSY_SURVEYS &&
        traffic->lost_packets >= lossy_share * traffic->packets)
        return LINK_LOSSY;
    bool is_queued = 2 * traffic->queued_surveys > traffic->surveys && traffic->bytes > 0;
    return is_queued && SLOW_FACTOR * links_bytes_per_s(traffic) < best_bytes_per_s ? LINK_SLOW
                                                                                    : LINK_GOOD;
}

/* A receiver that computes delays its acknowledgements, so a slow link counts only if nobody
 * computes. Losses count also if the workers wait in the program's own calls. */
bool links_hold_up(enum link_grade grade, const struct link_pace *pace)
{
    bool is_longer = pace->calm_step_s > 0 && (1 - least_gain) * pace->step_s > pace->calm_step_s;
    if (grade == LINK_SLOW)
        return pace->waiting_share > 0.5;
    return grade != LINK_GOOD && (is_longer || pace->waiting_share > least_gain);
}

/* Without a calm step to compare, good links are assumed to add a quarter to the work. */
bool links_removal_pays(const struct link_pace *pace, uint32_t removed_workers)
{
    double good_s =
        pace->calm_step_s > 0 ? pace->calm_step_s : 1.25 * (1 - pace->waiting_share) * pace->step_s;
    if (removed_workers == 0 || removed_workers >= pace->workers)
        return false;
    return pace->breaks_mpirun || good_s * pace->workers / (pace->workers - removed_workers) <
                                      (1 - least_gain) * pace->step_s;
}

struct price {
    uint32_t hosts, workers, holders;
    double suspicion;
    bool has_launcher;
};

/* A minimum vertex cover by branch and bound. The first descent is the greedy choice. */
struct search {
    const struct link_pair *pairs;
    struct link_host *hosts;
    uint32_t pair_count, host_count, holders, branches;
    struct {
        uint32_t pairs; /* that are not covered yet */
        bool is_out;
    } * of;
    struct price best;
};

static bool is_better(const struct search *search, struct price price)
{
    struct price best = search->best;
    if (price.hosts != best.hosts)
        return price.hosts < best.hosts;
    if ((price.holders == search->holders) != (best.holders == search->holders))
        return best.holders == search->holders;
    if (price.suspicion > 1.5 * best.suspicion || best.suspicion > 1.5 * price.suspicion)
        return price.suspicion > best.suspicion;
    return price.has_launcher != best.has_launcher ? best.has_launcher
                                                   : price.workers < best.workers;
}

/* Finds an uncovered pair of the host that has most of them, with that host first. */
static bool find_open_pair(struct search *search, struct link_pair *found)
{
    uint32_t most = 0;
    for (uint32_t i = 0; i < search->host_count; i++)
        search->of[i].pairs = 0;
    for (uint32_t i = 0; i < search->pair_count; i++) {
        const uint32_t *ends = search->pairs[i].hosts;
        if (search->of[ends[0]].is_out || search->of[ends[1]].is_out)
            continue;
        for (int end = 0; end < 2; end++)
            if (++search->of[ends[end]].pairs >= most) {
                most = search->of[ends[end]].pairs;
                *found = (struct link_pair){{ends[end], ends[!end]}};
            }
    }
    return most > 0;
}

static void descend(struct search *search, struct price price)
{
    struct link_pair pair = {{0, 0}};
    if (!find_open_pair(search, &pair)) {
        if (!is_better(search, price))
            return;
        search->best = price;
        for (uint32_t i = 0; i < search->host_count; i++)
            search->hosts[i].is_chosen = search->of[i].is_out;
        return;
    }
    for (int end = 0; end < 2 && price.hosts < search->best.hosts; end++) {
        const struct link_host *host = &search->hosts[pair.hosts[end]];
        if (end == 1 && search->branches++ >= MOST_BRANCHES)
            return;
        search->of[pair.hosts[end]].is_out = true;
        descend(search,
                (struct price){price.hosts + 1, price.workers + host->workers,
                               price.holders + host->holders, price.suspicion + host->suspicion,
                               price.has_launcher || host->has_launcher});
        search->of[pair.hosts[end]].is_out = false;
    }
}

uint32_t links_choose(const struct link_pair *pairs, uint32_t pair_count, struct link_host *hosts,
                      uint32_t host_count)
{
    struct search search = {.pairs = pairs,
                            .hosts = hosts,
                            .pair_count = pair_count,
                            .host_count = host_count,
                            .best.hosts = UINT32_MAX};
    search.of = calloc(host_count, sizeof *search.of);
    if (!search.of)
        return 0;
    for (uint32_t i = 0; i < host_count; i++)
        search.holders += hosts[i].holders;
    descend(&search, (struct price){0});
    free(search.of);
    return search.best.hosts;
}
