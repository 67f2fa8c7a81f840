/* illegal.c - see illegal.h. */
#include "scalapack/illegal.h"

#include <dlfcn.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "mpi/grid_guard.h"
#include "onward.h"

/* The number 100 i + j stands for entry j of argument i, a descriptor. */
enum { ENTRY_FACTOR = 100, MOST_NAME_BYTES = 32 };

static atomic_bool is_watching, is_noted;
static _Thread_local bool is_grid_thread;
static char text[160];

void illegal_begin(void)
{
    is_noted = false;
    is_watching = is_grid_thread = true;
}

const char *illegal_end(void)
{
    is_watching = is_grid_thread = false;
    return is_noted ? text : NULL;
}

bool illegal_is_noticed(void)
{
    Dl_info handler, routine;
    return !dladdr(dlsym(RTLD_DEFAULT, "pxerbla_"), &handler) ||
           !dladdr(dlsym(RTLD_DEFAULT, "numroc_"), &routine) ||
           handler.dli_fbase != routine.dli_fbase;
}

/* Fortran passes the name's length, and pads with blanks. Callers in C end the name with NUL. */
static void note(const char *routine, int length, int number)
{
    char entry[32] = "";
    int used = 0;
    if (!is_watching || (is_grid_thread && grid_guard_is_failing()))
        return;
    while (used < length && used < MOST_NAME_BYTES && routine[used] > ' ')
        used++;
    if (number > ENTRY_FACTOR)
        snprintf(entry, sizeof entry, "entry %d of ", number % ENTRY_FACTOR);
    if (!atomic_exchange(&is_noted, true))
        snprintf(text, sizeof text, "%.*s refuses %sits argument %d", used, routine, entry,
                 number > ENTRY_FACTOR ? number / ENTRY_FACTOR : number);
    if (is_grid_thread)
        grid_guard_escape();
}

/* Outside of onward_grid_run, each handler passes the call on. */

ONWARD_API void pxerbla_(const int *context, const char *routine, const int *number, size_t length);
void pxerbla_(const int *context, const char *routine, const int *number, size_t length)
{
    __typeof__(pxerbla_) *next;
    note(routine, (int)length, abs(*number));
    *(void **)&next = dlsym(RTLD_NEXT, "pxerbla_");
    if (next)
        next(context, routine, number, length);
}

ONWARD_API void xerbla_(const char *routine, const int *number, size_t length);
void xerbla_(const char *routine, const int *number, size_t length)
{
    __typeof__(xerbla_) *next;
    note(routine, (int)length, abs(*number));
    *(void **)&next = dlsym(RTLD_NEXT, "xerbla_");
    if (next)
        next(routine, number, length);
}

ONWARD_API void PB_Cabort(int context, char *routine, int number);
void PB_Cabort(int context, char *routine, int number)
{
    __typeof__(PB_Cabort) *next;
    if (number < 0)
        note(routine, MOST_NAME_BYTES, -number);
    *(void **)&next = dlsym(RTLD_NEXT, "PB_Cabort");
    if (!next)
        abort();
    next(context, routine, number);
}
