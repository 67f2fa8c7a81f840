/* released_program.c - see released_program.h. */
#include "released_program.h"

#include "../data/released/1/onward.h"

const size_t released_offsets[RELEASED_FIELD_COUNT] = {
#define X(field) offsetof(struct onward_options, field),
    RELEASED_FIELDS(X)
#undef X
};

const size_t released_options_size = sizeof(struct onward_options);
const size_t released_role_size = sizeof(struct onward_role);
const size_t released_slab_size = sizeof(struct onward_slab);
const size_t released_service_size = sizeof(struct onward_service);
const size_t released_member_size = sizeof(struct onward_member);
