/* rank_start.c - see rank_start.h. */
#include "fixed_ranks/member/rank_start.h"

#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/doubt.h"
#include "fixed_ranks/command/rank_address.h"
#include "fixed_ranks/member/failure.h"
#include "fixed_ranks/member/last_snapshot.h"
#include "fixed_ranks/member/news.h"
#include "fixed_ranks/member/placement.h"
#include "runtime/controller/epoch.h"
#include "store/io/file.h"
#include "store/rundir/rundir_completion.h"

/* ---- the messages ---- */

static int write_preamble(const struct rank *rank, int *fd, struct error *error)
{
    if ((*fd = memfd_create("onward-preamble", MFD_CLOEXEC)) < 0)
        return error_set_errno(error, ONWARD_ERR_MEMORY, errno, "the memory for a rank's state");
    return file_write_at(*fd, rank->preamble, rank->preamble_bytes, 0, "a rank's state", error);
}

static char *write_facts(const struct member *member, const struct rank *rank, bool has_disk)
{
    const struct onward *ow = member->ow;
    json_t *facts = json_pack(
        "{s:b, s:i, s:i, s:I, s:b, s:b, s:s?, s:I, s:b}", "has_disk", has_disk, "rank",
        rank->process->rank, "ranks",
        (int)served_total(&ow->served, (uint32_t)ow->options.fixed_ranks), "start",
        (json_int_t)member->start.incarnation, "is_careful", member->retries.attempt > 0,
        "is_unchecked", doubt_is_accepted(), "drill", getenv(SCRIPT_DRILL_VARIABLE), "rewound",
        (json_int_t)rundir_read_rewind_at(ow->run.path), "wants_last", last_snapshot_is_wanted());
    char *text = json_dumps(facts, JSON_COMPACT);
    json_decref(facts);
    return text;
}

/* A rank that is gone shows in its process's result. */
static int welcome(const struct member *member, struct rank *rank, struct error *error)
{
    bool has_disk;
    int fds[] = {room_open_spill(member->ow, &has_disk, error), -1};
    int code = fds[0] < 0       ? error->code
               : rank->preamble ? write_preamble(rank, &fds[1], error)
                                : ONWARD_OK;
    char *facts = write_facts(member, rank, has_disk);
    if (code == ONWARD_OK && !facts)
        code = error_set(error, ONWARD_ERR_MEMORY, "no memory to start the script");
    struct wire_head head = {
        .kind = SCRIPT_WELCOME, .code = SCRIPT_VERSION, .a = member->restored_step};
    if ((rank->is_welcomed = code == ONWARD_OK && facts))
        wire_send(rank->process->socket, head, facts, strlen(facts), fds, rank->preamble ? 2 : 1);
    wire_close(&fds[0]);
    wire_close(&fds[1]);
    free(facts);
    return code;
}

static void send_state(const struct member *member, struct rank *rank)
{
    const struct own_file *part = own_state_restored_file(member->ow, rank->part);
    const int fds[] = {part->fd, member->snapshot.ranks[rank->part].roles_fd,
                       member->snapshot.fetched_fd};
    struct wire_head head = {
        .kind = SCRIPT_STATE, .a = member->restored_step, .b = (int64_t)part->offset};
    wire_send(rank->process->socket, head, NULL, 0, fds, sizeof fds / sizeof *fds);
    free(rank->preamble);
    rank->preamble = NULL;
}

static int greet(struct member *member, struct error *error)
{
    int code = ONWARD_OK;
    for (struct rank *rank = member->ranks;
         rank < member->ranks_end && member->start.has_begun && code == ONWARD_OK; rank++) {
        if (rank->process->socket >= 0 && !rank->is_welcomed)
            code = welcome(member, rank, error);
        if (rank->is_welcomed && rank->preamble && member->start.has_state)
            send_state(member, rank);
    }
    return code;
}

void rank_start_greet(struct member *member)
{
    failure_check(member, greet(member, &member->ow->error));
}

/* ---- the start ---- */

static void add_ranks(struct member *member)
{
    for (uint32_t i = 0;
         i < own_state_shard_count(member->ow) && member->ranks_end == member->ranks + i; i++)
        *member->ranks_end++ =
            (struct rank){.part = i,
                          .process = rank_processes_add(
                              member->processes, (int32_t)own_state_shard(member->ow, i).index)};
}

/* Returns false if the members crowd the hosts, and have to wait for a replacement. */
static bool place(const struct member *member, const struct own_lineup *lineup,
                  struct rank_order *order)
{
    const struct rank_processes *all = member->processes;
    bool has_whole_nodes = placement_find(member->ow, lineup, all->settings, order);
    return all->is_of_step ? all->step.number != 0 : has_whole_nodes;
}

/* Returns NULL unless the bytes that have arrived hold the whole preamble. */
static const struct script_part *find_preamble(const struct member *member, const struct rank *rank,
                                               uint64_t *bytes)
{
    const struct own_file *file = own_state_restored_file(member->ow, rank->part);
    const struct script_part *part = file->base ? (const void *)(file->base + file->offset) : NULL;
    *bytes = part ? script_part_preamble_bytes(part, file->size) : 0;
    return *bytes > 0 ? part : NULL;
}

static int keep_preambles(struct member *member, struct error *error)
{
    for (struct rank *rank = member->ranks; rank < member->ranks_end; rank++) {
        const struct script_part *part = find_preamble(member, rank, &rank->preamble_bytes);
        free(rank->preamble);
        if (!(rank->preamble = part ? malloc(rank->preamble_bytes) : NULL))
            return part ? error_set(error, ONWARD_ERR_MEMORY, "no memory for a rank's state")
                        : error_set(error, ONWARD_ERR_CORRUPT,
                                    "the saved state of rank %d: expected the format \"%s\"",
                                    rank->process->rank, SCRIPT_PART_MAGIC);
        memcpy(rank->preamble, part, rank->preamble_bytes);
    }
    return ONWARD_OK;
}

static int publish_files(void *context, uint32_t part, struct error *error)
{
    const struct member *member = context;
    const struct rank *rank = &member->ranks[part];
    return step_rank_publish_files(&member->processes->step, member->ow->run.path,
                                   rank->process->rank, rank->preamble, error);
}

/* Collective. No rank of a job step may begin before the records of all ranks' files are public. */
static bool begin(struct member *member, const struct own_lineup *lineup, const struct team *team)
{
    struct onward *ow = member->ow;
    struct rank_processes *all = member->processes;
    struct rank_order order;
    int64_t port = lineup->worker > 0    ? 0
                   : all->settings->port ? all->settings->port
                                         : rank_free_port();
    place(member, lineup, &order);
    member->restored_step = lineup->step;
    member->start.incarnation = ow->run.incarnation;
    member->start.worker = lineup->worker;
    if (!team_max(team, &port, 1))
        return failure_check(member, ONWARD_ERR_LOST);
    order.port = (uint32_t)port;
    if (!failure_check(member, rank_processes_begin(all, &order, &ow->error)))
        return false;
    if (all->is_of_step && (!failure_check(member, background_for_each(all->count, publish_files,
                                                                       member, &ow->error)) ||
                            !team_max(team, &port, 1)))
        return failure_check(member, ONWARD_ERR_LOST);
    if (all->is_of_step && lineup->worker == 0)
        step_rank_announce();
    member->start.has_begun = true;
    return true;
}

/* ---- while the state travels ---- */

/* After an error the member's own thread tries again, and reports it. */
static void greet_meanwhile(void *context)
{
    struct member *member = context;
    struct error error = {0};
    while (!member->start.has_change_ended && greet(member, &error) == ONWARD_OK)
        rank_processes_wait(member->processes, IDLE_NS, false);
}

void rank_start_early(void *context, const struct own_lineup *lineup)
{
    struct member *member = context;
    const struct team team = {lineup->comm, team_pause_briefly, NULL};
    add_ranks(member);
    int64_t objects = lineup->lacks_parts || member->retries.awaits_state ||
                      !place(member, lineup, &(struct rank_order){0}) ||
                      keep_preambles(member, &(struct error){0}) != ONWARD_OK;
    /* Without the thread the ranks only wait for the change to end. */
    member->start.has_thread =
        team_max(&team, &objects, 1) && !objects && begin(member, lineup, &team) &&
        background_begin(&member->start.thread, BACKGROUND_NORMAL, greet_meanwhile, member, NULL) ==
            ONWARD_OK;
}

void rank_start_end_thread(struct member *member)
{
    member->start.has_change_ended = true;
    if (member->start.has_thread)
        background_end(&member->start.thread);
    member->start.has_thread = false;
}

/* ---- after the change ---- */

static struct own_lineup find_lineup(const struct onward *ow)
{
    return (struct own_lineup){.seats = &ow->seats,
                               .worker = ow->role.rank,
                               .step = ow->complete_step,
                               .is_restored = epoch_action(ow)->source != SOURCE_FRESH};
}

static bool has_kept_promise(const struct member *member, const struct own_lineup *lineup)
{
    bool is_same = lineup->step == member->restored_step && lineup->worker == member->start.worker;
    for (const struct rank *rank = member->ranks; is_same && rank < member->ranks_end; rank++) {
        uint64_t bytes;
        const struct script_part *part = find_preamble(member, rank, &bytes);
        is_same = part && bytes == rank->preamble_bytes && !memcmp(part, rank->preamble, bytes);
    }
    return is_same;
}

bool rank_start_take_role(struct member *member)
{
    const struct own_lineup lineup = find_lineup(member->ow);
    if (member->start.has_begun && !has_kept_promise(member, &lineup)) {
        retries_await_state(member->ow->run.path, member->retries);
        news_tell(member->ow, "restart",
                  "the newest state could not be read to its end: the ranks start again, from an "
                  "older one");
        failure_start_again(member);
    }
    add_ranks(member);
    member->restored_step = lineup.step;
    member->has_restored = lineup.is_restored;
    for (struct rank *rank = member->ranks; rank < member->ranks_end; rank++) {
        rank->is_verified = lineup.step == 0;
        if (!member->start.has_begun) { /* The first round may have had another state. */
            free(rank->preamble);
            rank->preamble = NULL;
        }
    }
    return place(member, &lineup, &(struct rank_order){0});
}

bool rank_start_finish(struct member *member)
{
    struct onward *ow = member->ow;
    struct snapshot *snapshot = &member->snapshot;
    const struct own_lineup lineup = find_lineup(ow);
    if (!failure_check(member, snapshot_open(snapshot, ow)) ||
        !failure_check(member, room_open(&member->room, ow, &ow->error)))
        return false;
    if (!member->start.has_begun &&
        ((lineup.is_restored && !failure_check(member, keep_preambles(member, &ow->error))) ||
         !begin(member, &lineup, &member->team)))
        return false;
    for (uint32_t i = 0; lineup.is_restored && i < snapshot->count; i++) {
        const struct own_file *file = own_state_restored_file(ow, i);
        snapshot->ranks[i].part = (struct script_part *)(file->base + file->offset);
        snapshot->ranks[i].room_bytes = file->size;
    }
    member->start.has_state =
        !lineup.is_restored || failure_check(member, snapshot_restore(snapshot, ow, &member->team));
    return member->start.has_state;
}
