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
#include <xxh_x86dispatch.h>
#endif

enum { HASH_TEXT_BYTES = 33 };

/* Writes a checksum in hexadecimal. */
static inline void hash_text(XXH128_hash_t hash, char text[HASH_TEXT_BYTES])
{
    snprintf(text, HASH_TEXT_BYTES, "%016" PRIx64 "%016" PRIx64, (uint64_t)hash.high64,
             (uint64_t)hash.low64);
}

#endif
