/* verify_replicas.c - finds a program that does not keep its replicated arrays equal, where nobody
 * has asked for --verify, as under a plain mpirun.
 *
 * Such a mistake shows in the first steps, so only a few of those are compared. The program may
 * still be right as long as no worker's state stands in for another's. So it gets a warning, and
 * ends only at a change of the lineup. */
#include <stdio.h>
#include <stdlib.h>

#include "runtime/state/shards.h"
#include "runtime/verify/verify_parts.h"

enum { LAST_STEP = 64 };

static bool is_due(const struct onward *ow)
{
    int64_t step = ow->complete_step;
    return step <= LAST_STEP && step > 0 && (step & (step - 1)) == 0 &&
           (ow->replicas.step != step || ow->replicas.epoch != ow->role.epoch) &&
           ow->array_count > 0 && !ow->kept && !ow->options.service && !shards_any(ow) &&
           ow->role.size > 1 && !getenv("ONWARD_VERIFY");
}

/* Math libraries round differently on processors of other kinds. */
bool verify_compare_replicas(struct onward *ow)
{
    uint64_t sums[ONWARD_MAX_ARRAYS + 1];
    int64_t values[2 * (ONWARD_MAX_ARRAYS + 1)]; /* the largest sums, and minus the smallest */
    uint32_t count = ow->array_count + 1, array = 0;
    char text[WARNING_BYTES];
    if (!is_due(ow))
        return true;
    verify_state_sum(ow, sums);
    sums[count - 1] = (uint64_t)verify_processor("/proc/cpuinfo");
    for (uint32_t i = 0; i < count; i++) {
        values[i] = (int64_t)(sums[i] >> 1);
        values[count + i] = -values[i];
    }
    if (transport_max(ow->transport, values, (int)(2 * count)) != ONWARD_OK) {
        transport_note_loss(ow->transport);
        return false;
    }
    ow->replicas.step = ow->complete_step;
    ow->replicas.epoch = ow->role.epoch;
    while (array < count && values[array] == -values[count + array])
        array++;
    if (array == count || values[count - 1] != -values[2 * count - 1] || ow->replicas.array)
        return true;
    ow->replicas.array = ow->arrays[array].name;
    snprintf(text, sizeof text,
             "array %s differs between the workers after step %lld: " VERIFY_REPLICAS_RULE
             ". Checkpoints are wrong, and a loss ends the task",
             ow->replicas.array, (long long)ow->complete_step);
    if (ow->role.rank == 0)
        onward_warn(ow, text);
    return true;
}

void verify_report_replicas(const struct onward *ow, struct change_report *report)
{
    if (!ow->replicas.array || report->refusal[0])
        return;
    report->refusal_code = ONWARD_ERR_GAVE_UP;
    snprintf(report->refusal, sizeof report->refusal,
             "the workers cannot stand in for each other, since array %s differs between "
             "them: " VERIFY_REPLICAS_RULE,
             ow->replicas.array);
}
