/* yielding.c - see yielding.h. */
#define _GNU_SOURCE 1 /* RTLD_DEFAULT, before glibc 2.36 */
#include "mpi/yielding.h"

#include <dlfcn.h>
#include <stddef.h>

enum { ROUNDS_PER_YIELD = 256 }; /* A round takes some tens of nanoseconds. */

static void (*plain_yield)(void);

static void yield_now_and_then(void)
{
    static _Thread_local unsigned rounds __attribute__((tls_model("initial-exec")));
    if (++rounds % ROUNDS_PER_YIELD == 0)
        plain_yield();
}

/* Open MPI 5 has no public way to change this after MPI_Init. It even ignores the parameter's
 * value 0 if the controller makes the job larger than its slots. */
void yielding_expect_crowd(bool is_crowded)
{
    void (**hook)(void) = (void (**)(void))dlsym(RTLD_DEFAULT, "opal_threads_pthreads_yield_fn");
    if (hook && !plain_yield)
        plain_yield = *hook;
    if (hook && plain_yield)
        *hook = is_crowded ? plain_yield : yield_now_and_then;
}
