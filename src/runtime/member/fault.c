/* fault.c - rehearsed faults (--inject). This process kills, stops or slows itself at the requested
 * point. A relay does that to its program instead, unless the fault is meant for the controller. A
 * host fault also hits all other members of the host.
 *
 * A fault happens once: the launcher tells each incarnation which faults have happened. The victim
 * cannot tell the others, and another member may take its place at the same step. An exclusively
 * created file in the run directory therefore records the fault. */
#include "runtime/member/fault.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/element.h"
#include "base/process.h"
#include "base/resident.h"
#include "runtime/member/marks.h"
#include "runtime/member/options.h"
#include "store/checkpoint/slab.h"
#include "store/io/file.h"

enum { MAX_FAULTS = 32 };

struct faults {
    struct inject_fault list[MAX_FAULTS];
    int count;
    uint64_t fired;       /* bit i: fault i has happened, here or elsewhere */
    int64_t started_step; /* newest step begun by this member; -1: none */
    int started_rank;     /* its rank in that step */
};

int fault_open(struct onward *ow)
{
    const char *fired = getenv("ONWARD_INJECTED");
    if (!*ow->options.inject)
        return ONWARD_OK;
    ow->faults = calloc(1, sizeof *ow->faults);
    if (!ow->faults)
        return error_set(&ow->error, ONWARD_ERR_MEMORY, "no memory to open");
    ow->faults->started_step = -1;
    ow->faults->fired = fired ? strtoull(fired, NULL, 16) : 0;
    return inject_parse(ow->options.inject, ow->faults->list, MAX_FAULTS, &ow->faults->count,
                        &ow->error);
}

/* Advances *i to the next fault that has not happened. Returns that fault, or NULL. */
static const struct inject_fault *next_due(const struct onward *ow, int *i)
{
    for (; ow->faults && *i < ow->faults->count; (*i)++)
        if (!(ow->faults->fired >> *i & 1) || ow->faults->list[*i].is_lasting)
            return &ow->faults->list[*i];
    return NULL;
}

/* Claims fault i by creating its file. Returns false if another process has claimed it. After any
 * other error the fault still happens, because the user requested it. */
static bool claim(const struct onward *ow, int i)
{
    char name[64], path[PATH_MAX];
    snprintf(name, sizeof name, "logs/fault.%lld.%d", (long long)ow->run.incarnation, i);
    if (file_join(path, sizeof path, ow->run.path, name, NULL) != ONWARD_OK)
        return true;
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    if (fd < 0)
        return errno != EEXIST;
    dprintf(fd, "%ld on %s\n", (long)getpid(), ow->host);
    close(fd);
    return true;
}

/* Returns the mpirun or daemon that started the member, directly or through the two processes of
 * onward-rank. Returns 0 if the member is gone. */
static pid_t starter_of(pid_t pid)
{
    struct process process;
    do {
        if (!process_read(pid, &process))
            return 0;
        pid = process.parent;
    } while (process_is_called(pid, "onward-rank"));
    return pid;
}

/* Returns whether `pid` has the same starter as this process. This rules out a reused PID. */
static bool is_sibling(long pid)
{
    return starter_of((pid_t)pid) == starter_of(getpid());
}

static void signal_other_members(const struct onward *ow, int signal)
{
    for (uint32_t i = 0; i < ow->seats.count; i++) {
        const struct seat *seat = &ow->seats.list[i];
        if (strcmp(seat->host, ow->host) != 0 || !is_sibling((long)seat->pid))
            continue;
        if ((pid_t)seat->pid != getpid())
            kill((pid_t)seat->pid, signal);
        if (seat->program > 0)
            kill(seat->program, signal);
    }
}

/* Kills the PRRTE daemon that started this member. Does nothing if mpirun itself started it. */
static void kill_daemon(void)
{
    const char *parent = getenv(PARENT_VARIABLE);
    pid_t starter = starter_of(parent ? (pid_t)strtol(parent, NULL, 10) : getpid());
    if (starter > 1 && process_is_called(starter, "prted"))
        kill(starter, SIGKILL);
}

static size_t bytes_of(const struct checkpoint_array *array)
{
    const struct onward_slab whole = slab_whole(array->ndims, array->dims);
    size_t elements = array->sharded ? 0 : slab_elements(&whole, array->ndims, array->dims);
    for (uint32_t i = 0; array->sharded && i < array->slab_count; i++)
        elements += slab_elements(&array->slabs[i], array->ndims, array->dims);
    return elements * handle_type_bytes(array->type);
}

/* Flips a bit in the middle of the largest array or part. In a real number it is a high bit of
 * the mantissa, since rounding would undo a low one before the next comparison. */
static void flip_state(struct onward *ow)
{
    const struct checkpoint_array *largest = ow->arrays;
    for (uint32_t i = 1; i < ow->array_count; i++)
        if (bytes_of(&ow->arrays[i]) > bytes_of(largest))
            largest = &ow->arrays[i];
    unsigned char *bytes = ow->array_count > 0 ? largest->data : NULL;
    if (!bytes)
        return;
    size_t width = handle_type_bytes(largest->type), at = bytes_of(largest) / width / 2 * width;
    bool is_real = element_reals(largest->type) > 0;
    bytes[is_real ? at + width - 2 : at] ^= 4;
}

/* The launcher ends a hang, as it would a real one. */
static void fall_ill(struct onward *ow, enum inject_kind illness)
{
    if (ow->occupant.is_relay) {
        if (ow->occupant.pid > 0)
            kill(ow->occupant.pid, INJECT_SIGNAL(illness));
    } else if (illness == INJECT_WRONG) {
        flip_state(ow);
    } else if (illness == INJECT_HANG) {
        for (mark_place(ow, BEAT_STEP);;)
            pause();
    } else {
        abort();
    }
}

static void happen(struct onward *ow, int i)
{
    const struct inject_fault *fault = &ow->faults->list[i];
    int signal = fault->kind == INJECT_STOP ? SIGSTOP : SIGKILL;
    if (fault->kind >= INJECT_ERROR && ow->role.rank < 0)
        return;
    ow->faults->fired |= 1ull << i;
    bool is_first = claim(ow, i);
    if (fault->kind >= INJECT_ERROR && (is_first || fault->is_lasting))
        fall_ill(ow, fault->kind);
    if (fault->kind == INJECT_SLOW && (is_first || fault->target == INJECT_HOST))
        ow->marks.stopwatch.slowdown = fault->factor;
    if (!is_first || fault->kind >= INJECT_SLOW)
        return;
    if (fault->kind == INJECT_FLIP) {
        flip_state(ow);
        return;
    }
    if (fault->target == INJECT_HOST) {
        signal_other_members(ow, signal);
        if (signal == SIGKILL)
            kill_daemon();
    }
    bool is_of_program = fault->target == INJECT_WORKER || fault->target == INJECT_SPARE;
    kill(is_of_program && ow->occupant.is_relay ? ow->occupant.pid : getpid(), signal);
}

static bool hits_rank(const struct onward *ow, const struct inject_fault *fault, int rank)
{
    bool has_program = !ow->occupant.is_relay || ow->occupant.pid > 0;
    switch (fault->target) {
    case INJECT_WORKER:
        return has_program && ow->role.rank >= 0 &&
               served_worker(&ow->served, fault->index) == rank;
    case INJECT_CONTROLLER:
        return ow->control != NULL;
    case INJECT_SPARE:
        return has_program && ow->role.rank < 0 && !ow->control && !ow->spawned;
    case INJECT_NEWCOMER:
        return ow->spawned;
    default:
        return options_is_host(ow->host, fault->host);
    }
}

static bool hits_me(const struct onward *ow, const struct inject_fault *fault)
{
    return hits_rank(ow, fault, ow->role.rank);
}

/* Triggers the faults of steps first to last. Faults whose target is `exempt` are triggered
 * elsewhere. */
static void happen_by_step(struct onward *ow, int exempt, int64_t first, int64_t last, int rank)
{
    const struct inject_fault *fault;
    for (int i = 0; (fault = next_due(ow, &i)) != NULL; i++)
        if (fault->trigger == INJECT_AT_STEP && (int)fault->target != exempt &&
            (fault->step >= first || fault->is_lasting) && fault->step <= last &&
            hits_rank(ow, fault, rank))
            happen(ow, i);
}

/* A fault names a worker by its rank in the step before. Otherwise the first of two faults in one
 * step could change the ranks before the second victim has begun that step. */
void fault_at_step(struct onward *ow)
{
    struct faults *faults = ow->faults;
    int64_t step = ow->role.step;
    if (!faults)
        return;
    int rank = step > 0 && faults->started_step == step - 1 ? faults->started_rank : ow->role.rank;
    if (faults->started_step < step)
        happen_by_step(ow, INJECT_CONTROLLER, step, step, rank);
    faults->started_step = step;
    faults->started_rank = ow->role.rank;
}

void fault_at_progress(struct onward *ow)
{
    happen_by_step(ow, INJECT_CONTROLLER, INT64_MIN, ow->complete_step, ow->role.rank);
}

void fault_of_controller(struct onward *ow, int64_t best_step)
{
    happen_by_step(ow, INJECT_WORKER, INT64_MIN, best_step, ow->role.rank);
}

void fault_at_phase(struct onward *ow, int phase)
{
    const struct inject_fault *fault;
    for (int i = 0; (fault = next_due(ow, &i)) != NULL; i++) {
        if (fault->trigger == INJECT_AT_PHASE && (int)fault->phase == phase &&
            fault->kind != INJECT_FLIP &&
            (ow->role.epoch > 0 || fault->target == INJECT_NEWCOMER) && hits_me(ow, fault))
            happen(ow, i);
    }
}

bool fault_flips_contribution(struct onward *ow)
{
    const struct inject_fault *fault;
    for (int i = 0; (fault = next_due(ow, &i)) != NULL; i++) {
        if (fault->kind != INJECT_FLIP || fault->trigger != INJECT_AT_PHASE || !hits_me(ow, fault))
            continue;
        ow->faults->fired |= 1ull << i;
        return claim(ow, i);
    }
    return false;
}
