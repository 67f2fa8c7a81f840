/* refill.c - see refill.h. */
#include "core/supervisor/refill.h"

static const double first_s = 10;
enum { MAX_DOUBLINGS = 6, CALM_WAITS = 10 };

double refill_wait_s(struct refill *refill, double ran_s)
{
    double wait_s = first_s * (1 << refill->doublings);
    if (ran_s > CALM_WAITS * wait_s)
        refill->doublings = 0;
    return wait_s;
}

bool refill_pays(double setup_s, double missing_share, double waited_s, double left_s)
{
    return waited_s * missing_share >= setup_s && (left_s <= 0 || left_s * missing_share > setup_s);
}

void refill_begin(struct refill *refill, bool fills)
{
    if (fills && !refill->is_asked && refill->doublings < MAX_DOUBLINGS)
        refill->doublings++;
    refill->since_s = 0;
    refill->is_asked = false;
}
