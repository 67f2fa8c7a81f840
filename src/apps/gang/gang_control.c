/* gang_control.c - the controller's side of a gang: decides when the ranks start, end and restart.
 *
 * The generation and the count of restarts must outlive the controller. Both are saved to gang.json
 * before a generation begins. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "apps/gang/gang.h"
#include "base/clock.h"
#include "base/private_mode.h"
#include "fixed_ranks/command/rank_address.h"
#include "fixed_ranks/command/rank_logs.h"
#include "runtime/controller/awaited.h"
#include "store/rundir/run_file.h"
#include "store/rundir/rundir.h"

enum { SAY_NS = 100000000, PATH_BYTES = 4096, TORCHRUN_PORT = 29500 };

/* The longest wait for the replacement of a lost worker. */
static const double replacement_s = 20;

struct gang_member {
    uint32_t member;
    bool works;
    char host[RANK_ADDRESS_BYTES];
    struct gang_standing standing;
    struct gang_wish wish;
};

struct gang_control {
    struct rank_settings settings;
    struct onward *ow;
    struct gang_member *members;
    uint32_t member_count, worker_count;
    bool runs; /* the ranks of the newest generation should be running */
    bool complete;
    uint32_t generation, restarts;
    uint32_t world_size; /* of the newest generation, or 0 */
    int64_t changed_ns;  /* when the members last changed */
    uint64_t sequence;   /* see struct gang_wish */
    int64_t say_ns;      /* when the wishes are sent again */
    /* A gang's steps are seconds: base_s under earlier controllers, plus the time since begun_s. */
    int64_t begun_s, base_s;
    struct error error;
};

struct gang_control *gang_control_create(const struct rank_settings *settings)
{
    struct gang_control *control = calloc(1, sizeof *control);
    if (!control)
        return NULL;
    control->settings = *settings;
    control->sequence = (uint64_t)clock_ns(); /* differs from any earlier controller's */
    return control;
}

void gang_control_destroy(struct gang_control *control)
{
    if (!control)
        return;
    free(control->members);
    free(control);
}

static int64_t steps(const struct gang_control *control)
{
    if (control->complete)
        return RUNDIR_ENDLESS_STEPS;
    int64_t now_s = clock_ns() / 1000000000, ran_s = now_s - control->begun_s;
    return control->base_s + (control->begun_s ? ran_s : 0);
}

static void add_failure(const struct gang_control *control, const struct gang_member *member,
                        json_t *gang)
{
    struct rank_order order = member->wish.first;
    char path[PATH_BYTES];
    order.local_rank += member->standing.failed_rank - order.name.id;
    order.name.id = member->standing.failed_rank;
    json_object_set_new(gang, "rank", json_integer(order.name.id));
    json_object_set_new(gang, "host", json_string(member->host));
    json_object_set_new(gang, "exit_status", json_integer(member->standing.exit_status));
    json_object_set_new(gang, "signal", json_integer(member->standing.signal));
    rank_log_path(&control->settings, &order, RANK_LOG_ERR, path, sizeof path);
    json_object_set_new(gang, "log", json_string(path));
    rank_log_path(&control->settings, &order, RANK_LOG_ERROR_FILE, path, sizeof path);
    json_object_set_new(gang, "error_file", json_string(path));
}

static int save(struct gang_control *control, const struct gang_member *failed)
{
    json_t *gang = json_pack(
        "{s:I, s:I, s:I, s:I, s:b}", "world_size", (json_int_t)control->world_size, "generation",
        (json_int_t)control->generation, "restarts", (json_int_t)control->restarts, "seconds",
        (json_int_t)(control->complete ? 0 : steps(control)), "complete", control->complete);
    if (failed)
        add_failure(control, failed, gang);
    return run_file_save(onward_run_directory(control->ow), "gang.json", gang, &control->error);
}

int64_t gang_lead(void *context)
{
    struct gang_control *control = ((struct member *)context)->control;
    const char *run = control->settings.run;
    char path[PATH_BYTES + 16];
    control->ow = ((struct member *)context)->ow;
    json_t *gang = run_file_load(run, "gang.json"); /* a missing file gives zeros */
    control->generation = (uint32_t)json_integer_value(json_object_get(gang, "generation"));
    control->restarts = (uint32_t)json_integer_value(json_object_get(gang, "restarts"));
    control->world_size = (uint32_t)json_integer_value(json_object_get(gang, "world_size"));
    control->base_s = json_integer_value(json_object_get(gang, "seconds"));
    control->complete = json_is_true(json_object_get(gang, "complete"));
    /* A gang that is resumed after failing gets all its restarts again. */
    if (json_object_get(gang, "rank"))
        control->restarts = 0;
    json_decref(gang);
    snprintf(path, sizeof path, "%s/restart", run);
    mkdir(path,
          private_mode(path, 0755)); /* ONWARD_RESTART_DIR; the command will report a failure */
    control->base_s = control->base_s < RUNDIR_ENDLESS_STEPS ? control->base_s : 0;
    return steps(control);
}

static struct gang_member *find(struct gang_control *control, uint32_t member)
{
    for (uint32_t i = 0; i < control->member_count; i++)
        if (control->members[i].member == member)
            return &control->members[i];
    return NULL;
}

/* Returns where to insert a member, so that the members of a host are adjacent. */
static uint32_t place_of(const struct gang_member *list, uint32_t count, const char *host)
{
    uint32_t place = count;
    while (place > 0 && strcmp(list[place - 1].host, host) != 0)
        place--;
    return place > 0 ? place : count;
}

/* Changes the wish, and has it sent at once. */
static void want(struct gang_control *control, bool runs)
{
    control->runs = runs;
    control->sequence++;
    control->say_ns = 0;
}

void gang_members(void *context, const struct onward_member *members, uint32_t count)
{
    struct gang_control *control = ((struct member *)context)->control;
    struct gang_member *list = calloc(count + 1, sizeof *list);
    if (!list) {
        onward_give_up(control->ow, ONWARD_ERR_STOPPED, "no memory for the members");
        return;
    }
    control->worker_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct gang_member member = {.member = members[i].member, .works = members[i].works};
        snprintf(member.host, sizeof member.host, "%s", members[i].host);
        uint32_t place = place_of(list, i, member.host);
        for (uint32_t k = 0; k < i && control->settings.by_node; k++)
            member.works &= !list[k].works || strcmp(list[k].host, member.host) != 0;
        memmove(&list[place + 1], &list[place], (i - place) * sizeof *list);
        list[place] = member;
        control->worker_count += member.works;
    }
    free(control->members);
    control->members = list;
    control->member_count = count;
    control->changed_ns = clock_ns();
    want(control, false); /* all commands must restart with new ranks */
}

void gang_request(void *context, uint32_t from, const void *bytes, size_t size)
{
    struct gang_control *control = ((struct member *)context)->control;
    struct gang_member *member = find(control, from);
    if (!member || size != sizeof member->standing)
        return;
    memcpy(&member->standing, bytes, size);
    if (member->standing.generation > control->generation)
        control->generation = member->standing.generation;
}

/* Returns true once every member has seen the wish to stop, and has no running rank. */
static bool all_have_ended(const struct gang_control *control)
{
    for (uint32_t i = 0; i < control->member_count; i++)
        if (control->members[i].standing.sequence != control->sequence ||
            control->members[i].standing.running > 0)
            return false;
    return control->worker_count > 0;
}

static uint32_t count_hosts(const struct gang_control *control)
{
    uint32_t count = 0;
    const char *host = "";
    for (uint32_t i = 0; i < control->member_count; i++) {
        const struct gang_member *member = &control->members[i];
        if (member->works && strcmp(member->host, host) != 0) {
            host = member->host;
            count++;
        }
    }
    return count;
}

static uint32_t count_workers(const struct gang_control *control, const char *host)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < control->member_count; i++)
        count += control->members[i].works && !strcmp(control->members[i].host, host);
    return count;
}

/* Assigns ranks in the order of the members. Rank 0 supplies MASTER_ADDR and MASTER_PORT. */
static void give_ranks(struct gang_control *control)
{
    const struct rank_settings *settings = &control->settings;
    uint32_t per_worker = settings->per_worker, hosts = count_hosts(control);
    struct rank_order order = {.name = {settings->node_rank * per_worker, control->generation},
                               .world_size = control->world_size,
                               .group_rank = settings->node_rank,
                               .group_world_size = settings->nodes ? settings->nodes : hosts,
                               .restarts = control->generation - 1,
                               .max_restarts = control->settings.max_restarts};
    const struct gang_member *before = NULL;
    for (uint32_t i = 0; i < control->member_count; i++) {
        struct gang_member *member = &control->members[i];
        if (!member->works)
            continue;
        if (!before) {
            rank_find_address(member->host, hosts == 1, order.address);
            if (settings->address)
                snprintf(order.address, sizeof order.address, "%s", settings->address);
            order.port = settings->port    ? settings->port
                         : settings->nodes ? TORCHRUN_PORT
                                           : member->standing.port;
        } else if (strcmp(before->host, member->host) != 0) {
            order.group_rank++;
            order.local_rank = 0;
        }
        order.local_world_size = count_workers(control, member->host) * per_worker;
        member->wish = (struct gang_wish){.runs = true, .first = order};
        order.name.id += per_worker;
        order.local_rank += per_worker;
        before = member;
    }
}

/* A quick script would train with a smaller batch, only to be ended when the replacement comes. */
static bool awaits_replacement(const struct gang_control *control)
{
    return control_awaits_workers(control->ow) &&
           clock_ns() - control->changed_ns < duration_ns(replacement_s);
}

static void begin(struct gang_control *control)
{
    const struct rank_settings *settings = &control->settings;
    char text[GANG_TEXT_BYTES];
    uint32_t size =
        (settings->nodes ? settings->nodes : control->worker_count) * settings->per_worker;
    snprintf(text, sizeof text, "the ranks start again with WORLD_SIZE=%u instead of %u", size,
             control->world_size);
    if (control->world_size && control->world_size != size)
        onward_warn(control->ow, text);
    control->world_size = size;
    control->generation++;
    if (save(control, NULL) != ONWARD_OK) {
        onward_give_up(control->ow, ONWARD_ERR_STOPPED, control->error.text);
        return;
    }
    if (control->begun_s == 0)
        control->begun_s = clock_ns() / 1000000000;
    give_ranks(control);
    want(control, true);
}

static void describe(const struct gang_standing *standing, char *text, size_t text_bytes)
{
    if (standing->signal)
        snprintf(text, text_bytes, "rank %u was ended by signal %u", standing->failed_rank,
                 standing->signal);
    else
        snprintf(text, text_bytes, "rank %u ended with exit status %u", standing->failed_rank,
                 standing->exit_status);
}

/* Logs a failed rank and ends all ranks. The task fails if no restart is left. */
static void fail(struct gang_control *control, const struct gang_member *member)
{
    char text[GANG_TEXT_BYTES], what[GANG_TEXT_BYTES / 2];
    describe(&member->standing, what, sizeof what);
    want(control, false);
    if (control->restarts >= control->settings.max_restarts) {
        snprintf(text, sizeof text, "%s, and no restart is left (%s)", what,
                 control->settings.by_node ? "--max-restarts" : "--gang-restarts");
        save(control, member);
        onward_give_up(control->ow, ONWARD_ERR_GAVE_UP, text);
        return;
    }
    control->restarts++;
    snprintf(text, sizeof text, "%s: restart %u of %u", what, control->restarts,
             control->settings.max_restarts);
    onward_warn(control->ow, text);
}

static void judge(struct gang_control *control)
{
    const struct gang_member *first = NULL; /* the first to fail */
    uint32_t succeeded = 0;
    for (uint32_t i = 0; i < control->member_count; i++) {
        const struct gang_member *member = &control->members[i];
        if (!member->works || member->standing.generation != control->generation)
            continue;
        if (member->standing.failed &&
            (!first || member->standing.failed_us < first->standing.failed_us))
            first = member;
        succeeded += member->standing.succeeded;
    }
    if (first)
        fail(control, first);
    if (succeeded < control->worker_count * control->settings.per_worker)
        return;
    control->complete = true;
    if (save(control, NULL) != ONWARD_OK)
        onward_give_up(control->ow, ONWARD_ERR_STOPPED, control->error.text);
}

static void say(struct gang_control *control)
{
    if (clock_ns() < control->say_ns)
        return;
    for (uint32_t i = 0; i < control->member_count; i++) {
        struct gang_member *member = &control->members[i];
        if (!control->runs || !member->works)
            member->wish = (struct gang_wish){.runs = false};
        member->wish.sequence = control->sequence;
        onward_send(control->ow, member->member, &member->wish, sizeof member->wish);
    }
    control->say_ns = clock_ns() + SAY_NS;
}

int64_t gang_serve(void *context)
{
    struct gang_control *control = ((struct member *)context)->control;
    if (control->complete)
        return RUNDIR_ENDLESS_STEPS;
    if (control->runs)
        judge(control);
    else if (all_have_ended(control) && !awaits_replacement(control))
        begin(control);
    say(control);
    return steps(control);
}
