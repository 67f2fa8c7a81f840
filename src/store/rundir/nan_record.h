/* nan_record.h - RUN/nan.json: since which step the state holds NaN where it had none. */
#ifndef STORE_NAN_RECORD_H
#define STORE_NAN_RECORD_H

#include <stdint.h>

#include "base/error.h"

struct nan_record {
    int64_t first_step; /* of the task's first look at its state; 0: there has been none */
    uint64_t ignored;   /* the arrays that held NaN at that look, by nan_bit */
    int64_t step;       /* at which NaN was found in another array; 0: the state is finite */
};

/* A missing or damaged file gives zeros. */
struct nan_record nan_record_load(const char *run);
int nan_record_save(const char *run, const struct nan_record *record, struct error *error);

#endif
