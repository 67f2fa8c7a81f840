/* onward_world.h - for programs that keep MPI_Init and MPI_COMM_WORLD, with any MPI.
 *
 * One block at the top of the main loop names all that a rank carries from step to step:
 *
 *     for (step = 0; step < steps; step++) {
 *         ONWARD_STATE {
 *             ONWARD_KEEP(step, time, count);
 *             if (onward_world_loads())
 *                 particles = realloc(particles, count * sizeof *particles);
 *             ONWARD_KEEP_ARRAY(particles, count);
 *         }
 *         ...
 *     }
 *
 * The block runs only when a copy or a checkpoint is due. After a loss onward starts all
 * ranks again. Each runs the program's setup, and the block then loads the newest copy. Under a
 * plain mpirun the block never runs.
 *
 * The files that the program writes after MPI_Init follow its state: a restore puts them back as
 * they were at the copy, and the repeated setup does not change them.
 *
 * 1. A program has one block. All ranks reach it equally often, in the thread that called MPI_Init.
 * 2. No message or request is open across the block.
 * 3. The block communicates only while it loads. No break, return or exception leaves it.
 *
 * A mistake that the library finds ends the task with a message. `onward drill --restore` finds a
 * variable that the block lacks. */
#ifndef ONWARD_WORLD_H
#define ONWARD_WORLD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define ONWARD_WORLD_API __attribute__((visibility("default")))

/* The condition of the block: returns true if it has to run. `place` tells blocks apart. The call
 * does not return if the task stops. Takes under a microsecond unless a copy is due. */
ONWARD_WORLD_API bool onward_world_state(int place);

/* Returns true in a start that restores, from MPI_Init until the block has loaded. The block may
 * then allocate memory, or rebuild what is not kept. A repeated setup sees the files that the task
 * has created only from this call on. */
ONWARD_WORLD_API bool onward_world_loads(void);

/* In the block: saves or loads `size` bytes. A load expects the names and sizes in the order of the
 * save, so keep a count before its array. The bytes must hold no pointers or handles of MPI.
 * `data` may lie in the memory of a CUDA device. */
ONWARD_WORLD_API void onward_world_keep(const char *name, void *data, size_t size);

/* For onward_world.f90, which keeps the positions of its units by these two functions. `find`
 * returns the unit of a file descriptor, or -1. `move` sets a unit to an offset in bytes. */
ONWARD_WORLD_API void onward_world_set_units(int (*find)(int fd),
                                             void (*move)(int unit, int64_t offset));

#ifdef __cplusplus
}
#endif

/* The head of the block. */
#define ONWARD_STATE while (onward_world_state(__LINE__))

/* Keeps `count` elements from `pointer` on. */
#define ONWARD_KEEP_ARRAY(pointer, count)                                                          \
    onward_world_keep(#pointer, (pointer), (size_t)(count) * sizeof *(pointer))

/* Keeps up to 8 variables: numbers, structs and arrays of fixed size. In C++ also std::vector and
 * std::string, which get their length back. */
#define ONWARD_KEEP(...)                                                                           \
    do {                                                                                           \
        ONWARD_NINTH(__VA_ARGS__, ONWARD_KEEP_8, ONWARD_KEEP_7, ONWARD_KEEP_6, ONWARD_KEEP_5,      \
                     ONWARD_KEEP_4, ONWARD_KEEP_3, ONWARD_KEEP_2, ONWARD_KEEP_1, 0)                \
        (__VA_ARGS__)                                                                              \
    } while (0)

/* The rest serves ONWARD_KEEP. */
#define ONWARD_NINTH(a, b, c, d, e, f, g, h, ninth, ...) ninth
#define ONWARD_KEEP_8(first, ...) ONWARD_KEEP_1(first) ONWARD_KEEP_7(__VA_ARGS__)
#define ONWARD_KEEP_7(first, ...) ONWARD_KEEP_1(first) ONWARD_KEEP_6(__VA_ARGS__)
#define ONWARD_KEEP_6(first, ...) ONWARD_KEEP_1(first) ONWARD_KEEP_5(__VA_ARGS__)
#define ONWARD_KEEP_5(first, ...) ONWARD_KEEP_1(first) ONWARD_KEEP_4(__VA_ARGS__)
#define ONWARD_KEEP_4(first, ...) ONWARD_KEEP_1(first) ONWARD_KEEP_3(__VA_ARGS__)
#define ONWARD_KEEP_3(first, ...) ONWARD_KEEP_1(first) ONWARD_KEEP_2(__VA_ARGS__)
#define ONWARD_KEEP_2(first, ...) ONWARD_KEEP_1(first) ONWARD_KEEP_1(__VA_ARGS__)

#ifndef __cplusplus
/* An array has the type class of a pointer too, but changes its type behind a comma. */
#define ONWARD_KEEP_1(variable)                                                                    \
    {                                                                                              \
        __extension__ _Static_assert(                                                              \
            __builtin_classify_type(variable) != __builtin_classify_type("") ||                    \
                !__builtin_types_compatible_p(__typeof__(variable),                                \
                                              __typeof__((void)0, variable)),                      \
            "a pointer needs ONWARD_KEEP_ARRAY");                                                  \
        onward_world_keep(#variable, &(variable), sizeof(variable));                               \
    }
#else
#include <string>
#include <type_traits>
#include <vector>

#define ONWARD_KEEP_1(variable) onward_world::keep(#variable, variable);

/* clang-format off */
namespace onward_world {
template <class T> struct is_plain : std::integral_constant<bool,
    std::is_trivially_copyable<T>::value && !std::is_pointer<T>::value> {};

template <class T> void keep(const char *name, T &value)
{
    static_assert(is_plain<T>::value, "keep a class by its members, and a pointer as an array");
    onward_world_keep(name, &value, sizeof value);
}

template <class Sequence> void keep_length(const char *name, Sequence &values)
{
    size_t length = values.size();
    keep(name, length);
    values.resize(length);
}

inline void keep(const char *name, std::string &text)
{
    keep_length(name, text);
    onward_world_keep(name, &text[0], text.size());
}

template <class T, class Allocator> void keep(const char *name, std::vector<T, Allocator> &values)
{
    keep_length(name, values);
    if (is_plain<T>::value)
        onward_world_keep(name, values.data(), values.size() * sizeof(T));
    else
        for (T &value : values)
            keep(name, value);
}
} // namespace onward_world
/* clang-format on */
#endif

#endif
