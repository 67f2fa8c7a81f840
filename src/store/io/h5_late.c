/* h5_late.c - see h5_late.h. */
#include "store/io/h5_late.h"

#ifdef HDF5_SONAME

#include <dlfcn.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>

static pthread_once_t once = PTHREAD_ONCE_INIT;
static void *library;
static bool is_linked;

static void load(void)
{
    is_linked = dlopen(HDF5_SONAME, RTLD_NOW | RTLD_NOLOAD) != NULL;
    library = dlopen(HDF5_SONAME, RTLD_NOW | RTLD_LOCAL);
}

/* If the program links HDF5 itself, the linker copies HDF5's variables into the program. Those
 * copies must be found first. */
static void *find(const char *name)
{
    void *address = is_linked ? dlsym(RTLD_DEFAULT, name) : NULL;
    return address || !library ? address : dlsym(library, name);
}

uintptr_t h5_late(const char *name)
{
    pthread_once(&once, load);
    void *address = find(name);
    if (address)
        return (uintptr_t)address;
    fprintf(stderr, "onward: HDF5 cannot be loaded: %s\n", dlerror());
    exit(127);
}

#endif
