/* hash.h - includes xxHash, with run-time choice of vector instructions if the library offers it.
 * The checksums are the same either way. */
#ifndef STORE_HASH_H
#define STORE_HASH_H

#ifdef HAVE_CONFIG_H
#include "config.h"
#endif
#include <inttypes.h>
#include <stdio.h>
#include <xxhash.h>

#if defined(HAVE_XXH_X86DISPATCH_H) && defined(HAVE_XXH3_128BITS_UPDATE_DISPATCH)
/* At run time another libxxhash may hide the one of the build, as conda's does in conda's Python.
 * That library may lack the dispatching functions, so they are optional. */
#define XXH_DISPATCH_DISABLE_REPLACE
#include <xxh_x86dispatch.h>
#pragma weak XXH3_64bits_dispatch
#pragma weak XXH3_64bits_withSeed_dispatch
#pragma weak XXH3_128bits_dispatch
#pragma weak XXH3_128bits_update_dispatch

/* The dispatching functions may leave the upper halves of the vector registers in use. On some
 * processors the program's own SSE code then runs at half its speed, for good. */
__attribute__((target("avx"), noinline, unused)) static void hash_clear_vectors(void)
{
    __builtin_ia32_vzeroupper();
}

#define HASH_FASTEST(name, ...)                                                                    \
    __extension__({                                                                                \
        __auto_type hash_result = (name##_dispatch ? name##_dispatch : name)(__VA_ARGS__);         \
        if (__builtin_cpu_supports("avx"))                                                         \
            hash_clear_vectors();                                                                  \
        hash_result;                                                                               \
    })
#define XXH3_64bits(...) HASH_FASTEST(XXH3_64bits, __VA_ARGS__)
#define XXH3_64bits_withSeed(...) HASH_FASTEST(XXH3_64bits_withSeed, __VA_ARGS__)
#define XXH3_128bits(...) HASH_FASTEST(XXH3_128bits, __VA_ARGS__)
#define XXH3_128bits_update(...) HASH_FASTEST(XXH3_128bits_update, __VA_ARGS__)
#endif

enum { HASH_TEXT_BYTES = 33 };

/* Writes a checksum in hexadecimal. */
static inline void hash_text(XXH128_hash_t hash, char text[HASH_TEXT_BYTES])
{
    snprintf(text, HASH_TEXT_BYTES, "%016" PRIx64 "%016" PRIx64, (uint64_t)hash.high64,
             (uint64_t)hash.low64);
}

#endif
