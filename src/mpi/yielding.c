/* yielding.c - see yielding.h. */
#define _GNU_SOURCE 1 /* RTLD_DEFAULT, before glibc 2.36 */
#include "mpi/yielding.h"

#include <dlfcn.h>
#include <stddef.h>

#include "base/clock.h"

/* The clock decides, because a round of a wait takes tens of nanoseconds over shared memory, and
 * microseconds over TCP. */
enum { YIELD_INTERVAL_NS = 10000 };

static void (*plain_yield)(void);

static void yield_now_and_then(void)
{
    static _Thread_local int64_t yielded_ns __attribute__((tls_model("initial-exec")));
    if (clock_ns() - yielded_ns < YIELD_INTERVAL_NS)
        return;
    plain_yield();
    yielded_ns = clock_ns();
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
