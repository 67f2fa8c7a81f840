/* occupant.h - the program that a relay stands in for. See runtime/vacancy.h. */
#ifndef RUNTIME_OCCUPANT_H
#define RUNTIME_OCCUPANT_H

#include <stdbool.h>
#include <stdint.h>

struct occupant {
    bool is_relay; /* false: the member is the program, and the other fields are 0 */
    int32_t pid;   /* of the program; 0: the member is vacant */
    void (*idle)(void *context);
    void *context;
};

#endif
