/* libc_wrapper.h - defines a function of libonward that stands in front of the C library's.
 *
 * A wrapper is weak, so a program's own function of that name wins, and so does the one of
 * src/preload/files in libonward-world. After a dlopen of libonward, no wrapper is used. */
#ifndef RUNTIME_LIBC_WRAPPER_H
#define RUNTIME_LIBC_WRAPPER_H

#include <dlfcn.h>
#include <stddef.h>

/* The body calls the C library by LIBC(name). A constructor looks that function up, since dlsym is
 * not safe in a signal's handler. Only the constructor of another library may come earlier. */
#define LIBC_WRAPPER(type, name, ...)                                                              \
    __attribute__((visibility("default"), weak)) type wrap_##name(__VA_ARGS__) __asm__(#name);     \
    __attribute__((constructor)) static void find_##name(void);                                    \
    static union {                                                                                 \
        void *address;                                                                             \
        __typeof__(&wrap_##name) call;                                                             \
    } next_##name;                                                                                 \
    static void find_##name(void)                                                                  \
    {                                                                                              \
        if (!next_##name.address)                                                                  \
            next_##name.address = dlsym(RTLD_NEXT, #name);                                         \
    }                                                                                              \
    type wrap_##name(__VA_ARGS__)
#define LIBC(name) (find_##name(), next_##name.call)

#endif
