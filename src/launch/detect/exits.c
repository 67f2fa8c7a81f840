/* exits.c - see exits.h. */
#include "launch/detect/exits.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/grow.h"
#include "base/message.h"
#include "core/place.h"

/* Before the task is open, the survivors wait in MPI's initialization, which reports no loss. This
 * delay lets other processes fail for the same reason, and lets mpirun exit by itself. */
static const double early_s = 2;

void exits_begin(struct exits *exits, int64_t incarnation)
{
    exits->incarnation = incarnation;
    exits->count = 0;
    memset(exits->chains, 0, sizeof exits->chains);
}

void exits_clear(struct exits *exits)
{
    free(exits->list);
    *exits = (struct exits){.list = NULL};
}

static uint32_t chain_of(const char *host)
{
    char key[PLACE_NAME_BYTES];
    return place_hash(place_key(host, key)) % EXITS_CHAINS;
}

/* Iterates over the processes of one host. Pass NULL to get the first. */
static struct process_exit *next_of_host(const struct exits *exits, const char *host,
                                         const struct process_exit *process)
{
    uint32_t next = process ? process->next : exits->chains[chain_of(host)];
    while (next != 0 && !place_same_host(exits->list[next - 1].notice.host, host))
        next = exits->list[next - 1].next;
    return next != 0 ? &exits->list[next - 1] : NULL;
}

static struct process_exit *find(const struct exits *exits, const char *host, int64_t pid)
{
    for (struct process_exit *each = NULL; (each = next_of_host(exits, host, each));)
        if (each->notice.pid == pid)
            return each;
    return NULL;
}

static struct process_exit *add(struct exits *exits, const char *host)
{
    if (exits->count == BEATS_MAX_MEMBERS)
        return NULL;
    struct process_exit *grown = grow_by_one(exits->list, exits->count, sizeof *grown);
    if (!grown)
        return NULL; /* the end of this process is found by its silence */
    exits->list = grown;
    uint32_t *chain = &exits->chains[chain_of(host)];
    exits->list[exits->count] = (struct process_exit){.notice = {.rank = -1}, .next = *chain};
    *chain = exits->count + 1;
    return &exits->list[exits->count++];
}

struct process_exit *exits_take(struct exits *exits, const struct notice *notice, double now_s)
{
    if (notice->incarnation != exits->incarnation)
        return NULL;
    struct process_exit *process = find(exits, notice->host, notice->pid);
    if (!process)
        process = add(exits, notice->host);
    if (!process || process->ended_s > 0) /* each notice comes several times */
        return NULL;
    int32_t rank = notice->rank >= 0 ? notice->rank : process->notice.rank;
    process->notice = *notice;
    process->notice.rank = rank; /* A process that reports its own exit omits the rank. */
    process->ended_s = notice->ended ? now_s : 0;
    return process;
}

const struct process_exit *exits_find(const struct exits *exits, const char *host, int64_t pid)
{
    const struct process_exit *process = find(exits, host, pid);
    return process && process->ended_s > 0 ? process : NULL;
}

bool exits_awaits(const struct exits *exits, const char *host, int64_t pid)
{
    const struct process_exit *process = find(exits, host, pid);
    return process && process->ended_s == 0 && !process->is_of_lost_host;
}

void exits_lose_host(struct exits *exits, const char *host)
{
    for (struct process_exit *each = NULL; (each = next_of_host(exits, host, each));)
        each->is_of_lost_host = each->is_told = true;
}

bool exits_crashed_alike(const struct exits *exits)
{
    const struct notice *first = NULL;
    for (uint32_t i = 0; i < exits->count; i++) {
        const struct notice *each = &exits->list[i].notice;
        if (each->signal != SIGSEGV && each->signal != SIGFPE && each->signal != SIGILL)
            continue;
        first = first ? first : each;
        if (each->signal == first->signal && strcmp(each->host, first->host) != 0)
            return true;
    }
    return false;
}

/* When the connection to a dead peer is reset, Open MPI aborts with MPI_ERR_UNKNOWN. mpirun may
 * learn of that abort before it learns of the death. */
const struct process_exit *exits_cause(const struct exits *exits, int exit_status)
{
    enum { SOCKET_CLOSED = 14 };
    static const double together_s = 0.5;
    const struct process_exit *first = NULL, *dead = NULL;
    for (uint32_t i = 0; i < exits->count && exit_status != 0; i++) {
        const struct process_exit *each = &exits->list[i];
        int number = each->notice.signal, own = number ? 128 + number : each->notice.exit_status;
        if (each->ended_s > 0 && own == exit_status && (!first || each->ended_s < first->ended_s))
            first = each;
        if (own != 0 && own != SOCKET_CLOSED && own != 128 + SIGTERM &&
            (!dead || each->ended_s < dead->ended_s))
            dead = each;
    }
    bool follows_death = first && dead && dead->ended_s < first->ended_s + together_s;
    return exit_status == SOCKET_CLOSED && follows_death ? dead : first;
}

const struct process_exit *exits_first(const struct exits *exits)
{
    const struct process_exit *first = NULL;
    for (uint32_t i = 0; i < exits->count; i++) {
        const struct process_exit *process = &exits->list[i];
        if (process->ended_s > 0 && (!first || process->ended_s < first->ended_s))
            first = process;
    }
    return first;
}

/* Returns the process to blame if a member has asked for the end of mpirun, or NULL. A death that
 * the members have not dealt with is the cause of such a request, even of an abort. */
static struct process_exit *find_cause_of_request(struct exits *exits, const struct beats *beats)
{
    struct process_exit *asker = NULL;
    for (uint32_t i = 0; i < exits->count; i++) {
        struct process_exit *each = &exits->list[i];
        if (each->ended_s > 0 && !each->is_settled &&
            each->notice.request > (asker ? asker->notice.request : NOTICE_NO_REQUEST))
            asker = each;
    }
    for (uint32_t i = 0; i < exits->count && asker; i++) {
        struct process_exit *each = &exits->list[i];
        if (each->ended_s > 0 && each->ended_s <= asker->ended_s && !each->is_settled &&
            each->notice.request == NOTICE_NO_REQUEST &&
            !beats_is_lost(beats, each->notice.host, each->notice.pid)) {
            each->has_stuck_others = asker->notice.request == NOTICE_RESTART;
            return each;
        }
    }
    return asker;
}

struct process_exit *exits_unnoticed(struct exits *exits, const struct beats *beats,
                                     double detect_s, double now_s)
{
    double limit_s = beats_epoch(beats) < 0 ? early_s : detect_s;
    struct process_exit *cause = find_cause_of_request(exits, beats);
    if (cause)
        return cause;
    for (uint32_t i = 0; i < exits->count; i++) {
        struct process_exit *process = &exits->list[i];
        if (process->ended_s == 0 || process->is_settled)
            continue;
        if (beats_is_lost(beats, process->notice.host, process->notice.pid)) {
            process->is_settled = true;
            continue;
        }
        if (now_s - process->ended_s > limit_s &&
            beats_idle_s(beats, process->notice.host, process->notice.pid, now_s) > limit_s)
            return process;
    }
    return NULL;
}

bool exits_name_running(const struct exits *exits, char *text, size_t text_bytes)
{
    const struct notice *first = NULL;
    uint32_t others = 0;
    char more[32] = "";
    for (uint32_t i = 0; i < exits->count; i++) {
        if (exits->list[i].ended_s > 0 || exits->list[i].is_of_lost_host)
            continue;
        others += first != NULL;
        first = first ? first : &exits->list[i].notice;
    }
    if (!first)
        return false;
    if (others > 0)
        snprintf(more, sizeof more, " and %u other%s", others, others == 1 ? "" : "s");
    snprintf(text, text_bytes, "process %d on host %s%s", first->pid, first->host, more);
    return true;
}

void exits_name(const struct process_exit *process, char *text, size_t text_bytes)
{
    notice_name_end(process->notice.exit_status, process->notice.signal, text, text_bytes);
}

void exits_describe(const struct process_exit *process, int32_t worker, int64_t epoch, char *text,
                    size_t text_bytes)
{
    const struct notice *notice = &process->notice;
    char how[96];
    const char *phase = epoch < 0    ? " before it had opened the task"
                        : epoch == 0 ? " before the first step"
                                     : "";
    notice_describe_end(notice->exit_status, notice->signal, how, sizeof how);
    if (notice->request == NOTICE_ABORT)
        snprintf(how, sizeof how, "aborted with status %d", notice->exit_status);
    if (notice->request == NOTICE_RESTART)
        snprintf(how, sizeof how, "could not leave a discarded step");
    if (notice->request == NOTICE_REPEAT)
        snprintf(how, sizeof how, "asked for a new start");
    if (notice->request != NOTICE_NO_REQUEST)
        phase = ""; /* The heartbeats may lag behind. */
    if (process->has_stuck_others)
        phase = message_text(MESSAGE_OTHERS_STUCK);
    if (worker >= 0)
        snprintf(text, text_bytes, "%s %s%s",
                 MESSAGE(WORKER_PROCESS, "%d %d %s", worker, notice->pid, notice->host)->text, how,
                 phase);
    else if (notice->rank >= 0)
        snprintf(text, text_bytes, "process %d on host %s %s%s", notice->pid, notice->host, how,
                 phase);
    else
        snprintf(text, text_bytes, "%s %s%s",
                 MESSAGE(NEWCOMER, "%d %s", notice->pid, notice->host)->text, how, phase);
}
