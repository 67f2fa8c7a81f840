/* roll.c - see roll.h. */
#include "core/roll.h"

#include <stddef.h>

/* Between two steps, or with a result to deliver, a worker has not reached its round yet. */
static bool is_in_round(const struct roll_answer *answer)
{
    return answer->wish != WISH_NEXT && answer->wish != WISH_DELIVER;
}

static bool is_for_meeting(const struct roll_answer *answer)
{
    return answer->round > 0 && answer->meeting_round == answer->round;
}

/* A worker that was outside of the lineup may have begun its step otherwise than the others. */
static bool has_other_beginning(const struct roll_answer *answer, bool meets)
{
    return is_in_round(answer) && is_for_meeting(answer) != meets;
}

/* The newest lineup decides. Within it a worker that has begun the round goes before the others. */
static bool judge_meeting(const struct roll_answer *answers, uint32_t count, int64_t front)
{
    const struct roll_answer *best = NULL;
    for (const struct roll_answer *each = answers; each < answers + count; each++)
        if (each->round == front && (!best || each->lineup > best->lineup ||
                                     (each->lineup == best->lineup && !is_in_round(best) &&
                                      (is_in_round(each) || is_for_meeting(each)))))
            best = each;
    return best && is_for_meeting(best);
}

/* The exchange of a later sum overwrites the giver's total. That exchange cannot have begun without
 * a worker of the same lineup, but it can without any other. A former spare may not have asked for
 * the result yet, and its program would miss it. */
static bool can_catch_up(const struct roll_answer *answer, const struct roll_answer *giver)
{
    return answer->round == giver->round - 1 && is_in_round(answer) &&
           (giver->result_lineup < 0 ? !is_for_meeting(answer)
                                     : giver->result_lineup == answer->lineup);
}

enum roll_standing roll_standing(const struct roll_answer *answers,
                                 const struct roll_verdict *verdict, uint32_t rank)
{
    if (answers[rank].round == 0)
        return ROLL_NEWCOMER;
    if (answers[rank].round == answers[verdict->leader].round)
        return has_other_beginning(&answers[rank], verdict->meets) ? ROLL_OUTDATED : ROLL_FRONT;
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
        front = answers[i].round > front ? answers[i].round : front;
    verdict.meets = judge_meeting(answers, count, front);
    for (uint32_t i = 0; i < count && front > 0 && verdict.leader < 0; i++)
        if (answers[i].round == front && !has_other_beginning(&answers[i], verdict.meets))
            verdict.leader = (int32_t)i;
    verdict.is_agreed = front > 0;
    for (uint32_t i = 0; i < count && front > 0; i++) {
        const struct roll_answer *answer = &answers[i], *leader = &answers[verdict.leader];
        if (answer->round == 0)
            continue;
        bool is_front = answer->round == front && !has_other_beginning(answer, verdict.meets);
        verdict.is_agreed &= is_front && answer->wish == leader->wish;
        if (!is_front)
            continue;
        if (verdict.giver < 0 && answer->result_lineup != 0)
            verdict.giver = (int32_t)i;
        if (verdict.stray < 0 && contradicts(answer, leader))
            verdict.stray = (int32_t)i;
    }
    return verdict;
}
