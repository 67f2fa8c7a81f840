/* inject.h - the grammar of rehearsed faults (--inject).
 *
 *     FAULTS = FAULT {"," FAULT}
 *     FAULT  = KIND ":" TARGET "@" TRIGGER
 *     KIND   = "kill" | "stop" | "flip" | "slow" ["=" FACTOR] | "error" | "hang" | "wrong"
 *     TARGET = "worker=" RANK | "controller" | "spare" | "newcomer" | "host=" NAME
 *     TRIGGER = "step=" STEP ["+"] | "phase=" PHASE
 *
 * RANK is the worker's place in the lineup at that moment. A spare is any member that has no role
 * yet, a newcomer a spawned process that is no member yet; both have phases alone. A flip inverts
 * one bit, as a faulty processor would. It hits a worker's state before STEP. With phase=sum, it
 * hits the worker's first contribution to the next step that is done twice for verification.
 * A slow worker or host needs FACTOR times as long from STEP on: 2 by default, and 1 to recover.
 * The last three kinds are illnesses of a worker. With "+" a host has one for good. */
#ifndef BASE_INJECT_H
#define BASE_INJECT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"

enum inject_kind {
    INJECT_KILL = 1,
    INJECT_STOP,
    INJECT_FLIP,
    INJECT_SLOW,
    INJECT_ERROR,
    INJECT_HANG,
    INJECT_WRONG
};
/* A resident program learns of an illness by this signal. */
#define INJECT_SIGNAL(illness) (SIGRTMIN + 4 + (int)(illness)-INJECT_ERROR)
enum inject_target {
    INJECT_WORKER = 1,
    INJECT_CONTROLLER,
    INJECT_SPARE,
    INJECT_NEWCOMER,
    INJECT_HOST
};
enum inject_trigger { INJECT_AT_STEP = 1, INJECT_AT_PHASE };
enum inject_phase {
    INJECT_PHASE_SUM = 1,
    INJECT_PHASE_CHECKPOINT,
    INJECT_PHASE_FINISH,
    /* These phases belong to an epoch change, in this order. */
    INJECT_PHASE_SHRINK, /* the survivors have found each other */
    INJECT_PHASE_JOIN,   /* newcomers and members are about to merge */
    INJECT_PHASE_REFORM, /* all members have reported */
    INJECT_PHASE_OPEN,   /* all members know the lineup */
    INJECT_PHASE_SPLIT,  /* the workers' communicator exists */
    INJECT_PHASE_STATE,  /* the state is about to be restored */
    INJECT_PHASE_AGREE,  /* the state is restored, and the members are about to agree */
    INJECT_PHASE_COMMIT, /* all members have agreed */
    INJECT_PHASE_SPAWN,  /* the controller is inside of a spawn */
    /* These phases belong to the verification of steps. */
    INJECT_PHASE_COMPARE, /* the workers are about to compare their states */
    INJECT_PHASE_REPEAT,  /* the workers are about to repeat steps */
    INJECT_PHASE_VERDICT, /* the workers know which of them computed wrong bits */
    INJECT_PHASE_LAST = INJECT_PHASE_VERDICT
};

struct inject_fault {
    enum inject_kind kind;
    enum inject_target target;
    enum inject_trigger trigger;
    enum inject_phase phase; /* INJECT_AT_PHASE */
    int32_t index;           /* INJECT_WORKER: rank */
    int64_t step;            /* INJECT_AT_STEP */
    char host[64];           /* INJECT_HOST */
    double factor;           /* INJECT_SLOW */
    bool is_lasting;
};

/* Parses up to `max` faults and sets *count. On ONWARD_ERR_INPUT, *count is 0 and the message
 * quotes the invalid fault. */
int inject_parse(const char *text, struct inject_fault *faults, int max, int *count,
                 struct error *error);

#endif
