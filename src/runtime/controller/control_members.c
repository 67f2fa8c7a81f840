/* control_members.c - see control_members.h. */
#include "runtime/controller/control_members.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "base/words.h"
#include "core/place.h"
#include "runtime/controller/control.h"
#include "runtime/controller/traces.h"

/* Returns the reporter's member ID, or 0. A member learns its ID only when a pass succeeds. A
 * member without an ID is looked up by host and PID in the previous pass's seats. Ranks never grow
 * from one pass to the next, so the search starts at `rank`. The same holds for a relay that got a
 * new ID in an earlier pass. */
static uint32_t known_member(const struct control *control, const struct change_report *report,
                             int rank)
{
    const struct control_members *members = &control->members;
    bool is_stale =
        report->relay.departure.pid != 0 && !controller_find(control->core, report->member);
    if (report->member != 0 && !is_stale)
        return report->member;
    for (int i = rank; i < members->given_count; i++)
        if (members->given[i].pid == report->pid && !strcmp(members->given[i].host, report->host))
            return members->given[i].member;
    return 0;
}

void control_identify(struct onward *ow, const struct change_report *reports, int count,
                      struct seat *seats)
{
    for (int i = 0; i < count; i++) {
        seats[i].member = known_member(ow->control, &reports[i], i);
        seats[i].pid = reports[i].pid;
        seats[i].origin = reports[i].origin;
        seats[i].program = reports[i].relay.program;
        seats[i].is_vacant = reports[i].relay.is_vacant;
        memcpy(seats[i].host, reports[i].host, sizeof seats[i].host);
        seats[i].partner = reports[i].partner;
    }
}

static void tell_seat(struct onward *ow, const char *event, const struct seat *seat)
{
    control_event(ow, event,
                  json_pack("{s:I, s:s}", "member", (json_int_t)seat->member, "host", seat->host));
}

static void tell_newcomer(struct onward *ow, const struct seat *seat)
{
    if (controller_epoch(ow->control->core) == 0)
        return;
    if (seat->program > 0)
        control_note_cause(ow, "a worker on host %.32s is ready", seat->host);
    else
        control_note_cause(ow, "spawned a worker on host %.32s", seat->host);
    tell_seat(ow, "spawned", seat);
}

static void register_member(struct onward *ow, const struct change_report *report,
                            struct seat *seat)
{
    struct controller *core = ow->control->core;
    uint32_t next = controller_next_member_id(core);
    if (seat->member < next)
        seat->member = next;
    control_feed(ow, (struct controller_event){.type = EVENT_REGISTERED,
                                               .member = seat->member,
                                               .host = place_hash(report->host),
                                               .is_controller = report->dedicated,
                                               .is_vacant = seat->is_vacant,
                                               .step = report->complete_step});
    tell_newcomer(ow, seat);
}

static void remember_seats(struct control_members *members, const struct seat *seats, int count)
{
    struct seat *given = realloc(members->given, (size_t)count * sizeof *given);
    if (!given)
        return; /* harmless: if this pass fails, new members get another ID */
    memcpy(given, seats, (size_t)count * sizeof *given);
    members->given = given;
    members->given_count = count;
}

/* Members that already have an ID register first, because the core accepts only growing IDs. Such
 * an ID comes from an opening that this controller missed. */
void control_register_new(struct onward *ow, const struct change_report *reports, int count,
                          struct seat *seats)
{
    for (int knows_id = 1; knows_id >= 0; knows_id--)
        for (int i = 0; i < count; i++)
            if ((seats[i].member != 0) == knows_id &&
                !controller_find(ow->control->core, seats[i].member))
                register_member(ow, &reports[i], &seats[i]);
    for (int i = 0; i < count; i++) {
        const struct core_member *member = controller_find(ow->control->core, seats[i].member);
        if (member && member->is_vacant && !seats[i].is_vacant)
            tell_newcomer(ow, &seats[i]);
    }
    remember_seats(&ow->control->members, seats, count);
}

/* Returns the newest complete step, including reports that the core has not seen yet. */
static int64_t newest_step(const struct onward *ow, const struct change_report *reports, int count)
{
    int64_t step = controller_best_step(ow->control->core);
    for (int i = 0; i < count; i++)
        step = reports[i].complete_step > step ? reports[i].complete_step : step;
    return step;
}

/* The newest step and the traces of dead members, collected once for all losses of a pass. */
struct witnesses {
    int64_t step;
    json_t *traces;
};

/* Adds what a relay knows of its program's death to the event "lost". */
static void add_departure(json_t *lost, const struct seat *seat, const struct departure *departure)
{
    char how[32];
    int status = departure->wait_status;
    json_object_set_new(lost, "pid", json_integer(departure->pid));
    json_object_set_new(lost, "relay_pid", json_integer(seat->pid));
    if (status < 0)
        return;
    notice_name_end(WEXITSTATUS(status), WIFSIGNALED(status) ? WTERMSIG(status) : 0, how,
                    sizeof how);
    json_object_set_new(lost, "ended", json_string(how));
}

/* `departure` is NULL unless a relay has outlived its program. */
static void tell_loss(struct onward *ow, const struct core_member *lost,
                      const struct witnesses *witnesses, const struct departure *departure)
{
    const struct seat *known = seats_find(&ow->seats, lost->id);
    struct seat seat = known ? *known : (struct seat){.host = ""};
    struct trace_point point = {.step = -1, .subtask = TRACE_NO_SUBTASK};
    int64_t step = witnesses->step;
    if (departure)
        point = departure->point;
    bool is_known =
        (departure || traces_find(ow, witnesses->traces, &seat, &point)) && point.step >= step;
    /* A worker that began a step had completed all earlier steps. */
    step = is_known ? point.step : step;
    json_t *extra = json_pack("{s:I, s:i, s:s, s:I}", "member", (json_int_t)lost->id, "rank",
                              served_next(&ow->served, lost->rank, -1), "host", seat.host, "pid",
                              (json_int_t)seat.pid);
    if (is_known && point.subtask >= 0)
        json_object_set_new(extra, "subtask", json_integer(point.subtask));
    if (departure)
        add_departure(extra, &seat, departure);
    control_event_at(ow, "lost", step, extra);
    ow->control->told.lost_ever++;
    char *losses = ow->control->members.losses;
    struct words words = {losses, strlen(losses), LOSSES_BYTES};
    words_add(&words, "%s", *losses ? ", " : "lost ");
    if (lost->rank >= 0)
        words_add(&words, "worker %d (host %s)", lost->rank, seat.host);
    else
        words_add(&words, "a process (no worker, host %s)", seat.host);
}

void control_take_losses(struct onward *ow, char losses[LOSSES_BYTES])
{
    memcpy(losses, ow->control->members.losses, LOSSES_BYTES);
    ow->control->members.losses[0] = '\0';
}

static bool is_told(const struct run_told *told, uint32_t member)
{
    for (uint32_t i = 0; i < told->loss_count; i++)
        if (told->losses[i] == member)
            return true;
    return false;
}

/* `relay` is the report of the relay that has outlived this member, or NULL. */
static void lose_member(struct onward *ow, const struct core_member *lost,
                        const struct witnesses *witnesses, const struct change_report *relay)
{
    /* If the change that gave an ID never completed, the ID may belong to another member by now. */
    const struct seat *seat = seats_find(&ow->seats, lost->id);
    if (seat && !relay && seat->epoch > 1) /* The members that mpirun started join in epoch 1. */
        control_note_spawned_loss(ow);
    bool was_outdated = relay && relay->relay.departure.was_outdated;
    if (!was_outdated && (!seat || !is_told(&ow->control->told, lost->id)))
        tell_loss(ow, lost, witnesses, relay ? &relay->relay.departure : NULL);
    if (was_outdated)
        control_note_cause(ow, "a worker that has missed steps leaves");
    else
        control_note_cause(ow, "lost member %u", lost->id);
    control_feed(ow, (struct controller_event){.type = relay ? EVENT_VACATED : EVENT_LOST,
                                               .step = relay ? relay->complete_step : 0,
                                               .member = lost->id});
}

/* Gives each relay whose program has died the ID of the vacant member that remains. */
static void lose_programs(struct onward *ow, const struct change_report *reports, int count,
                          struct seat *seats, const struct witnesses *witnesses)
{
    const struct controller *core = ow->control->core;
    for (int i = 0; i < count; i++) {
        const struct core_member *member = controller_find(core, reports[i].member);
        if (reports[i].relay.departure.pid == 0 || !member)
            continue;
        struct core_member lost = *member;
        seats[i].member = controller_next_member_id(core);
        lose_member(ow, &lost, witnesses, &reports[i]);
    }
}

static int compare_ids(const void *a, const void *b)
{
    uint32_t left = *(const uint32_t *)a, right = *(const uint32_t *)b;
    return (left > right) - (left < right);
}

/* Returns the seats' member IDs, sorted, in a static array that the next call overwrites. */
static const uint32_t *sort_ids(const struct seat *seats, size_t count)
{
    static uint32_t ids[CONTROLLER_MAX_MEMBERS];
    for (size_t i = 0; i < count; i++)
        ids[i] = seats[i].member;
    qsort(ids, count, sizeof *ids, compare_ids);
    return ids;
}

void control_lose_missing(struct onward *ow, const struct change_report *reports, int count,
                          struct seat *seats)
{
    size_t present_count = count < CONTROLLER_MAX_MEMBERS ? (size_t)count : CONTROLLER_MAX_MEMBERS;
    struct witnesses witnesses = {newest_step(ow, reports, count), traces_collect(reports, count)};
    lose_programs(ow, reports, count, seats, &witnesses);
    const uint32_t *present = sort_ids(seats, present_count);
    struct controller *core = ow->control->core;
    for (uint32_t i = 0; i < controller_member_count(core);) {
        const struct core_member *member = controller_member(core, i);
        uint32_t before = controller_member_count(core);
        if (bsearch(&member->id, present, present_count, sizeof *present, compare_ids)) {
            i++;
            continue;
        }
        struct core_member lost = *member;
        lose_member(ow, &lost, &witnesses, NULL);
        if (controller_member_count(core) == before)
            i++; /* the core kept the member; skip it to avoid an endless loop */
    }
    json_decref(witnesses.traces);
}

void control_fill_seats(const struct onward *ow, const struct change_report *reports, int count,
                        struct seat *seats)
{
    const struct control *control = ow->control;
    for (int i = 0; i < count; i++) {
        const struct core_member *member = controller_find(control->core, seats[i].member);
        const struct seat *before = seats_find(&ow->seats, seats[i].member);
        seats[i].rank = member ? member->rank : CONTROLLER_NO_RANK;
        seats[i].draining = member && member->state == MEMBER_DRAINING;
        seats[i].dedicated = reports[i].dedicated;
        seats[i].pid = reports[i].pid;
        seats[i].epoch = before && !before->is_vacant ? before->epoch : control->opened.epoch;
    }
}

static const char *role_of(const struct seat *seat)
{
    return seat->dedicated   ? "controller"
           : seat->draining  ? "draining"
           : seat->is_vacant ? "vacant"
           : seat->rank >= 0 ? "worker"
                             : "spare";
}

/* A member that serves several ranks has an entry for each. */
static void write_members(struct onward *ow)
{
    struct run_members members = {.epoch = ow->control->opened.epoch};
    members.list = calloc(ow->seats.count + ow->served.rank_count, sizeof *members.list);
    if (!members.list)
        return;
    members.host_names = control_host_names();
    members.drained_hosts = control_absent_hosts(ow);
    for (uint32_t i = 0; i < ow->seats.count; i++) {
        const struct seat *seat = &ow->seats.list[i];
        struct run_member *one = &members.list[members.count++];
        *one = (struct run_member){.member = seat->member,
                                   .rank = served_next(&ow->served, seat->rank, -1),
                                   .is_controller = seat->member == ow->member,
                                   .pid = seat->program > 0 ? (uint32_t)seat->program : seat->pid,
                                   .relay_pid = ow->occupant.is_relay ? seat->pid : 0,
                                   .epoch = seat->epoch,
                                   .has_mpi_rank =
                                       !seat->origin.is_spawned && seat->origin.mpi_rank >= 0,
                                   .mpi_rank = seat->origin.mpi_rank};
        snprintf(one->role, sizeof one->role, "%s", role_of(seat));
        snprintf(one->host, sizeof one->host, "%s", seat->host);
        for (int32_t rank = one->rank; (rank = served_next(&ow->served, seat->rank, rank)) >= 0;) {
            members.list[members.count] = *one;
            members.list[members.count++].rank = rank;
        }
    }
    control_await_log(ow);
    /* A failed write is tolerated, as for the status: a full disk must not stop the training. */
    int code = rundir_write_members(ow->control->rundir, &members, NULL);
    ow->control->members.is_unwritten = code != ONWARD_OK;
    run_members_clear(&members);
}

void control_tell_members(struct onward *ow, const struct seats *before)
{
    for (uint32_t i = 0; before->count > 0 && i < ow->seats.count; i++) {
        const struct seat *now = &ow->seats.list[i];
        const struct seat *was = seats_find(before, now->member);
        if (now->draining && !(was && was->draining))
            tell_seat(ow, "drained", now);
        else if (now->rank >= 0 && !(was && was->rank >= 0))
            tell_seat(ow, "joined", now);
    }
    write_members(ow);
}

void control_catch_up_members(struct onward *ow)
{
    if (ow->control->members.is_unwritten)
        write_members(ow);
}

void control_release_members(struct onward *ow)
{
    free(ow->control->members.given);
    free(ow->control->told.losses);
}
