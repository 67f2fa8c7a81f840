/* hash.h - includes xxHash, with run-time choice of vector instructions if the library offers it.
 * The checksums are the same either way. */
#ifndef STORE_HASH_H
#define STORE_HASH_H

#ifdef HAVE_CONFIG_H
#include "config.h"
#endif
#include <xxhash.h>

#if defined(HAVE_XXH_X86DISPATCH_H) && defined(HAVE_XXH3_128BITS_UPDATE_DISPATCH)
#include <xxh_x86dispatch.h>
#endif

#endif
