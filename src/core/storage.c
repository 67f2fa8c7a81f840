/* storage.c - see storage.h. */
#include "core/storage.h"

enum { RESERVE_DIVISOR = 10, LEAST_RESERVE_BYTES = 16 << 20 };

static const struct {
    enum storage_tier own, others;
} plans[STORAGE_PLAN_COUNT] = {[STORAGE_ALL_LOCAL] = {STORAGE_LOCAL, STORAGE_LOCAL},
                               [STORAGE_OTHERS_ON_DISK] = {STORAGE_LOCAL, STORAGE_DISK},
                               [STORAGE_ALL_ON_DISK] = {STORAGE_DISK, STORAGE_DISK},
                               [STORAGE_OWN_ONLY] = {STORAGE_LOCAL, STORAGE_NOWHERE},
                               [STORAGE_CHECKPOINTS_ONLY] = {STORAGE_NOWHERE, STORAGE_NOWHERE}};

enum storage_tier storage_own_tier(enum storage_plan plan)
{
    return plans[plan].own;
}

enum storage_tier storage_others_tier(enum storage_plan plan)
{
    return plans[plan].others;
}

int64_t storage_needed_bytes(const struct storage_host *host, enum storage_plan plan,
                             enum storage_tier tier)
{
    return (plans[plan].own == tier ? host->own_bytes : 0) +
           (plans[plan].others == tier ? host->others_bytes : 0);
}

int64_t storage_left_bytes(const struct storage_host *host, enum storage_plan plan,
                           enum storage_tier tier)
{
    if (tier == STORAGE_NOWHERE)
        return INT64_MAX;
    return (host->room_bytes[tier] > 0 ? host->room_bytes[tier] : 0) -
           storage_needed_bytes(host, plan, tier);
}

int64_t storage_spare_bytes(const struct storage_host *host, enum storage_plan plan,
                            enum storage_tier tier)
{
    int64_t left_bytes = storage_left_bytes(host, plan, tier);
    if (tier == STORAGE_NOWHERE || left_bytes < host->room_bytes[tier] - host->held_bytes[tier])
        return left_bytes;
    return host->room_bytes[tier] - host->held_bytes[tier];
}

bool storage_fits(const struct storage_host *host, enum storage_plan plan)
{
    return storage_left_bytes(host, plan, STORAGE_LOCAL) >= 0 &&
           storage_left_bytes(host, plan, STORAGE_DISK) >= 0;
}

void storage_object(const struct storage_host *host, enum storage_plan present, bool has_failed,
                    int64_t number, int64_t objections[STORAGE_PLAN_COUNT])
{
    for (enum storage_plan plan = 0; plan < STORAGE_PLAN_COUNT; plan++) {
        bool fails = has_failed && plans[plan].own == plans[present].own;
        bool objects = plan != STORAGE_CHECKPOINTS_ONLY && (fails || !storage_fits(host, plan));
        objections[plan] = objects ? number : 0;
    }
}

enum storage_plan storage_choose(enum storage_plan present,
                                 const int64_t objections[STORAGE_PLAN_COUNT])
{
    while (objections[present])
        present++;
    return present;
}

int64_t storage_reserve_bytes(int64_t peak_bytes)
{
    return LEAST_RESERVE_BYTES + peak_bytes / RESERVE_DIVISOR;
}

int64_t storage_free_memory_bytes(int64_t available_bytes, int64_t used_bytes, int64_t peak_bytes)
{
    peak_bytes = peak_bytes > used_bytes ? peak_bytes : used_bytes;
    return available_bytes - (peak_bytes - used_bytes) - storage_reserve_bytes(peak_bytes);
}
