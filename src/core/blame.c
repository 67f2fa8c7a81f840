/* blame.c - see blame.h. */
#include "core/blame.h"

#include <stddef.h>

/* One failure is tolerated, and a second within half an hour of work is not. */
static const double limit = 100, fading_s = 5000;
static const double weights[EVIDENCE_KINDS] = {[EVIDENCE_KILL] = 15,
                                               [EVIDENCE_EARLY_KILL] = 45,
                                               [EVIDENCE_FAILURE] = 60,
                                               [EVIDENCE_PROOF] = 100};
/* The workers of one host often fail together, for one cause. */
static const double together_s = 1;
/* Two failures may be chance. The second bound is for a subtask that never leaves its host. */
enum { DEADLY_FAILURES = 3, MOST_FAILURES = 6 };

static struct suspect *find(struct blame *blame, const struct evidence *evidence)
{
    struct suspect *least = NULL;
    for (struct suspect *each = blame->suspects; each < blame->suspects + blame->used; each++) {
        if (each->last.host == evidence->host && each->last.gpu == evidence->gpu)
            return each;
        if (!each->is_quarantined && (!least || each->score < least->score))
            least = each;
    }
    if (blame->used < BLAME_SUSPECTS)
        least = &blame->suspects[blame->used++];
    if (least)
        *least = (struct suspect){.last = *evidence};
    return least;
}

struct opinion blame_add_opinion(struct opinions *opinions, const struct evidence *evidence)
{
    struct opinion first = {evidence->subtask, evidence->host, 1, false};
    if (evidence->kind == EVIDENCE_REMARK || evidence->subtask < 0)
        return first;
    if (opinions->step != evidence->step)
        *opinions = (struct opinions){.step = evidence->step};
    for (struct opinion *each = opinions->of; each < opinions->of + opinions->used; each++) {
        if (each->subtask != evidence->subtask)
            continue;
        each->failures++;
        each->is_seconded |= each->first_host != evidence->host;
        return *each;
    }
    if (opinions->used < BLAME_SUBTASKS)
        opinions->of[opinions->used++] = first;
    return first;
}

bool blame_is_deadly(struct opinion opinion, uint32_t hosts)
{
    return opinion.failures >= (opinion.is_seconded || hosts < 2 ? DEADLY_FAILURES : MOST_FAILURES);
}

struct suspect *blame_add(struct blame *blame, const struct evidence *evidence)
{
    if (blame_add_opinion(&blame->opinions, evidence).is_seconded) {
        blame_acquit(blame, evidence->step);
        return NULL;
    }
    struct suspect *suspect = find(blame, evidence);
    if (!suspect || suspect->is_quarantined)
        return suspect;
    bool is_same_step = suspect->count > 0 && suspect->last.step == evidence->step;
    if (is_same_step && evidence->kind <= suspect->last.kind &&
        evidence->now_s - suspect->last.now_s < together_s)
        return suspect;
    suspect->step_score = (is_same_step ? suspect->step_score : 0) + weights[evidence->kind];
    suspect->step_count = (is_same_step ? suspect->step_count : 0) + 1;
    suspect->score += weights[evidence->kind];
    suspect->count++;
    suspect->last = *evidence;
    return suspect;
}

void blame_acquit(struct blame *blame, int64_t step)
{
    for (struct suspect *each = blame->suspects; each < blame->suspects + blame->used; each++) {
        if (each->last.step != step || each->last.kind == EVIDENCE_PROOF || each->step_count == 0)
            continue;
        each->score = each->score > each->step_score ? each->score - each->step_score : 0;
        each->count -= each->step_count;
        each->step_score = each->step_count = 0;
        each->is_quarantined = false;
    }
}

void blame_excuse_kill(struct blame *blame, uint32_t host, double since_s)
{
    for (struct suspect *each = blame->suspects; each < blame->suspects + blame->used; each++) {
        enum evidence_kind kind = each->last.kind;
        if (each->last.host != host || each->last.now_s < since_s || each->step_count == 0 ||
            (kind != EVIDENCE_KILL && kind != EVIDENCE_EARLY_KILL))
            continue;
        each->score = each->score > weights[kind] ? each->score - weights[kind] : 0;
        each->step_score -= weights[kind];
        each->count--;
        each->step_count--;
        each->is_quarantined = false;
        each->last.kind = EVIDENCE_REMARK;
    }
}

void blame_fade(struct blame *blame, double worked_s)
{
    for (uint32_t i = 0; i < blame->used; i++)
        blame->suspects[i].score /= 1 + worked_s / fading_s;
}

bool blame_convicts(const struct blame *blame, const struct suspect *suspect, uint32_t hosts)
{
    uint32_t similar = 0, quarantined = 0;
    for (uint32_t i = 0; i < blame->used; i++) {
        const struct suspect *other = &blame->suspects[i];
        quarantined += other->is_quarantined && other->last.gpu == BLAME_WHOLE_HOST;
        similar += other->last.host != suspect->last.host && !other->is_quarantined &&
                   suspect->score - other->score < limit;
    }
    if (suspect->score < limit || suspect->last.kind == EVIDENCE_PROOF)
        return suspect->score >= limit;
    return 2 * similar < hosts && 2 * quarantined < hosts;
}
