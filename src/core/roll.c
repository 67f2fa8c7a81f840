/* roll.c - see roll.h. */
#include "core/roll.h"

/* Between two steps, or with a result to deliver, a worker has not reached its round yet. */
static bool is_in_round(const struct roll_answer *answer)
{
    return answer->wish != WISH_NEXT && answer->wish != WISH_DELIVER;
}

/* The exchange of a later sum overwrites the giver's total. That exchange cannot have begun without
 * a worker of the same lineup, but it can without any other. A former spare may not have asked for
 * the result yet, and its program would miss it. */
static bool can_catch_up(const struct roll_answer *answer, const struct roll_answer *giver)
{
    return answer->round == giver->round - 1 && is_in_round(answer) &&
           (giver->result_lineup < 0 || giver->result_lineup == answer->lineup);
}

enum roll_standing roll_standing(const struct roll_answer *answers,
                                 const struct roll_verdict *verdict, uint32_t rank)
{
    if (answers[rank].round == 0)
        return ROLL_NEWCOMER;
    if (answers[rank].round == answers[verdict->leader].round)
        return ROLL_FRONT;
    return verdict->giver >= 0 && can_catch_up(&answers[rank], &answers[verdict->giver])
               ? ROLL_BEHIND
               : ROLL_OUTDATED;
}

static bool contradicts(const struct roll_answer *one, const struct roll_answer *other)
{
    if (is_in_round(one) && is_in_round(other))
        return one->wish != other->wish || one->bytes != other->bytes;
    return is_in_round(one) ? other->is_finished : is_in_round(other) && one->is_finished;
}

static void judge_pause(const struct roll_answer *answers, uint32_t count,
                        struct roll_verdict *verdict)
{
    verdict->saves = true;
    for (uint32_t i = 0; i < count; i++) {
        const struct roll_pause *pause = &answers[i].pause;
        verdict->has_shards |= answers[i].has_shards != 0;
        verdict->saves &= pause->attempt != 0 && pause->attempt == answers[0].pause.attempt;
        verdict->holds |= pause->holds != 0;
    }
}

struct roll_verdict roll_judge(const struct roll_answer *answers, uint32_t count)
{
    struct roll_verdict verdict = {.leader = -1, .giver = -1, .stray = -1};
    judge_pause(answers, count, &verdict);
    int64_t front = 0;
    for (uint32_t i = 0; i < count; i++)
        if (answers[i].round > front) {
            front = answers[i].round;
            verdict.leader = (int32_t)i;
        }
    verdict.is_agreed = front > 0;
    for (uint32_t i = 0; i < count && front > 0; i++) {
        const struct roll_answer *answer = &answers[i], *leader = &answers[verdict.leader];
        if (answer->round == 0)
            continue;
        verdict.is_agreed &= answer->round == front && answer->wish == leader->wish;
        if (answer->round != front)
            continue;
        if (verdict.giver < 0 && answer->result_lineup != 0)
            verdict.giver = (int32_t)i;
        if (verdict.stray < 0 && contradicts(answer, leader))
            verdict.stray = (int32_t)i;
    }
    return verdict;
}
