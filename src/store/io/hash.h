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
#define HASH_FASTEST(name) (name##_dispatch ? name##_dispatch : name)
#define XXH3_64bits HASH_FASTEST(XXH3_64bits)
#define XXH3_64bits_withSeed HASH_FASTEST(XXH3_64bits_withSeed)
#define XXH3_128bits HASH_FASTEST(XXH3_128bits)
#define XXH3_128bits_update HASH_FASTEST(XXH3_128bits_update)
#endif

enum { HASH_TEXT_BYTES = 33 };

/* Writes a checksum in hexadecimal. */
static inline void hash_text(XXH128_hash_t hash, char text[HASH_TEXT_BYTES])
{
    snprintf(text, HASH_TEXT_BYTES, "%016" PRIx64 "%016" PRIx64, (uint64_t)hash.high64,
             (uint64_t)hash.low64);
}

#endif
