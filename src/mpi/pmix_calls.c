/* pmix_calls.c - see pmix_calls.h. Many installations of Open MPI lack the headers of PMIx, so this
 * file declares the little that it needs. The PMIx Standard fixes these types and numbers. */
#define _GNU_SOURCE 1 /* RTLD_DEFAULT and RTLD_NEXT, before glibc 2.36 */
#include "mpi/pmix_calls.h"

#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/spawned.h"

enum {
    TYPE_PROC = 22,
    RANGE_PROC_LOCAL = 7,
    ERR_PROC_TERM_WO_SYNC = -200,
    ERR_NOT_SUPPORTED = -47
};

struct proc { /* pmix_proc_t */
    char job[256];
    uint32_t rank;
};

struct info { /* pmix_info_t, with a process as its value */
    char key[512];
    uint32_t flags;
    struct {
        uint16_t type;
        struct proc *proc;
        void *rest_of_union[2];
    } value;
};

typedef int notify_call(int status, const struct proc *source, uint8_t range,
                        const struct info *infos, size_t info_count, void (*done)(int, void *),
                        void *context);
typedef int connect_call(const struct proc *procs, size_t count, const struct info *infos,
                         size_t info_count);

/* Without a callback, PMIx has copied the event when the call returns. */
void pmix_declare_dead(const char *job, uint32_t rank)
{
    notify_call *notify = (notify_call *)(uintptr_t)dlsym(RTLD_DEFAULT, "PMIx_Notify_event");
    struct proc dead = {.rank = rank};
    struct info info = {.key = "pmix.evproc", .value = {.type = TYPE_PROC, .proc = &dead}};
    snprintf(dead.job, sizeof dead.job, "%s", job);
    if (notify)
        notify(ERR_PROC_TERM_WO_SYNC, &dead, RANGE_PROC_LOCAL, &info, 1, NULL, NULL);
}

static bool skips_connect;

void pmix_skip_connect(bool skips)
{
    skips_connect = skips;
}

__attribute__((visibility("default"))) connect_call PMIx_Connect;

int PMIx_Connect(const struct proc *procs, size_t count, const struct info *infos,
                 size_t info_count)
{
    static bool has_been_called;
    bool meets_parent = !has_been_called && getenv(SPAWNED_VARIABLE);
    has_been_called = true;
    if (skips_connect || meets_parent)
        return 0;
    connect_call *next = (connect_call *)(uintptr_t)dlsym(RTLD_NEXT, "PMIx_Connect");
    return next ? next(procs, count, infos, info_count) : ERR_NOT_SUPPORTED;
}
