/* released_program.h - what a program sees that was compiled with the first released onward.h. */
#ifndef TESTS_RELEASED_PROGRAM_H
#define TESTS_RELEASED_PROGRAM_H

#include <stddef.h>

/* Every field of struct onward_options there. */
#define RELEASED_FIELDS(X)                                                                         \
    X(task)                                                                                        \
    X(directory)                                                                                   \
    X(local_directory)                                                                             \
    X(subtask_count)                                                                               \
    X(step_count)                                                                                  \
    X(min_workers)                                                                                 \
    X(max_workers)                                                                                 \
    X(spare_count)                                                                                 \
    X(replace)                                                                                     \
    X(hosts)                                                                                       \
    X(checkpoint_steps)                                                                            \
    X(checkpoint_s)                                                                                \
    X(checkpoint_auto)                                                                             \
    X(local_steps)                                                                                 \
    X(checkpoint_keep)                                                                             \
    X(checkpoint_keep_every)                                                                       \
    X(checkpoint_keep_best)                                                                        \
    X(end_time_s)                                                                                  \
    X(wants_finish)                                                                                \
    X(wants_ft)                                                                                    \
    X(reform_limit_s)                                                                              \
    X(inject)                                                                                      \
    X(program)                                                                                     \
    X(service)

enum released_field {
#define X(field) RELEASED_##field,
    RELEASED_FIELDS(X)
#undef X
        RELEASED_FIELD_COUNT
};

extern const size_t released_offsets[RELEASED_FIELD_COUNT];
extern const size_t released_options_size, released_role_size, released_slab_size,
    released_service_size, released_member_size;

#endif
