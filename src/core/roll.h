/* roll.h - judges a roll call: the answers of all workers of a task whose programs keep their own
 * state (runtime/state/kept.h has the terms). Every worker gets the same answers, and so comes to
 * the same verdict. */
#ifndef CORE_ROLL_H
#define CORE_ROLL_H

#include <stdbool.h>
#include <stdint.h>

#include "core/salvage.h"

/* What a worker has come for. */
enum roll_wish {
    WISH_STATE = 1, /* it is a newcomer */
    WISH_TOTAL,
    WISH_ONCE,
    WISH_STEP_END, /* to end a step that had no round */
    WISH_NEXT,     /* it is between two steps */
    WISH_DELIVER   /* it has done the work of onward_once, and brings the result */
};

/* The report of a worker with shards, in the roll call between two steps. */
struct roll_pause {
    int64_t attempt; /* of the ordered checkpoint that it is ready to write now; 0: none */
    int64_t holds;   /* it must not go on yet */
};

struct roll_answer {
    int64_t wish;
    int64_t bytes; /* of the total that it wants, or of the state that it offers for WISH_NEXT */
    /* These are the fields of struct kept_place: */
    int64_t round, step, is_finished, lineup, result_lineup, result_bytes, meeting_round;
    struct salvage_holding holding; /* of the total that it wants */
    int64_t has_shards;
    struct roll_pause pause;
};

enum roll_standing {
    ROLL_FRONT,    /* a holder in the newest round */
    ROLL_BEHIND,   /* a holder that lacks only the newest result, which the giver has */
    ROLL_OUTDATED, /* a holder that cannot catch up */
    ROLL_NEWCOMER
};

struct roll_verdict {
    int32_t leader;  /* the first holder in the newest round; -1: nobody has the state */
    int32_t giver;   /* the first such holder that has the result of the round before; -1: none */
    int32_t stray;   /* a holder whose call contradicts the leader's; -1: none */
    bool is_agreed;  /* all holders are in the same round, with the same wish */
    bool has_shards; /* some worker knows that the task has shards */
    bool meets;      /* the newest round is a meeting; see struct kept_place */
    bool saves;      /* all workers are ready for the same checkpoint */
    bool holds;      /* some worker must not go on yet */
};

struct roll_verdict roll_judge(const struct roll_answer *answers, uint32_t count);
enum roll_standing roll_standing(const struct roll_answer *answers,
                                 const struct roll_verdict *verdict, uint32_t rank);

#endif
