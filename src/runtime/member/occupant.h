/* occupant.h - the program that a relay stands in for. See runtime/vacancy.h. */
#ifndef RUNTIME_OCCUPANT_H
#define RUNTIME_OCCUPANT_H

#include <stdbool.h>
#include <stdint.h>

#include "store/copies/trace.h"

/* The death of a relay's program. The relay reports it until a change has ended. */
struct departure {
    int32_t pid;         /* 0: no program has died */
    int32_t wait_status; /* -1: unknown */
    struct trace_point point;
    bool was_outdated; /* It was ended for the steps that it had missed. That is no loss.
                        */
};

struct occupant {
    bool is_relay;        /* false: the member is the program, and the other fields are 0 */
    bool is_seated;       /* the seats name this program */
    bool is_forsaken;     /* no program will come */
    int32_t pid;          /* of the program; 0: the member is vacant */
    int32_t outdated_pid; /* of the program that the relay has ended on purpose */
    struct departure departure;
    int64_t tell_ns; /* when to tell the controller next that the program is ready */
    void (*idle)(void *context);
    void *context;
};

#endif
