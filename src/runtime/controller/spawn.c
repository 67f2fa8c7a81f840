/* spawn.c - the controller's spawns: where, with what environment, and what became of them.
 *
 * The controller spawns alone (transport_spawn.c), so the team works on. A spawn that hangs ends
 * the controller by its watchdog. Every member was told that the spawn began but not that it ended,
 * so the next controller never spawns. The launcher must then restart the task to add workers. In a
 * change, where too few are left to go on, the newcomers are waited for, within a bound.
 *
 * The runtime limits what is possible (doc/developers/open-mpi.md). With PRRTE 3 only spawns on the
 * controller's host work. PRRTE 5 also reaches the other hosts that mpirun started with. For any
 * further host, the launcher makes an orderly restart (core/supervisor/plan.c). If one of several
 * processes spawned in one call is lost, no process can join any more, so a call spawns one. */
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/background.h"
#include "base/clock.h"
#include "base/first_versions.h"
#include "base/match.h"
#include "base/message.h"
#include "base/process.h"
#include "base/spawned.h"
#include "core/place.h"
#include "runtime/controller/awaited.h"
#include "runtime/controller/control.h"
#include "runtime/member/fault.h"
#include "runtime/member/marks.h"
#include "runtime/member/options.h"
#include "runtime/member/watchdog.h"
#include "store/io/file.h"

/* ---- the newcomer ----
 * Watches the new process while the controller is inside MPI_Comm_spawn.
 *
 * If the new process dies before starting MPI, the call never returns and the task has no leader.
 * The controller then kills itself after a second, and another member takes over. */

struct newcomer_watch {
    struct background_task task;
    atomic_bool is_over;
    char path[PATH_MAX]; /* as in spawned.h */
};

/* The controller kills itself once the newcomer is missing in 50 polls in a row, or one second. If
 * MPI notices the newcomer's death at all, it does so by then. */
enum { WATCH_NS = 20000000, LOOKS_WITHOUT_IT = 50 };

/* The controller waits for this thread after the spawn, so the thread sleeps in short naps. */
static void await_next_look(struct newcomer_watch *watch)
{
    enum { NAP_NS = 1000000 };
    for (int i = 0; i < WATCH_NS / NAP_NS && !atomic_load(&watch->is_over); i++)
        sleep_ns(NAP_NS);
}

static void watch_newcomer(void *argument)
{
    struct newcomer_watch *watch = argument;
    struct process process;
    for (int missed = 0; !atomic_load(&watch->is_over) && missed < LOOKS_WITHOUT_IT;) {
        await_next_look(watch);
        pid_t pid = spawned_process(watch->path);
        missed = pid > 0 && !process_read(pid, &process) ? missed + 1 : 0;
    }
    if (!atomic_load(&watch->is_over))
        kill(getpid(), SIGKILL);
}

/* Starts the watching thread. It cannot see a process on another host. Without the thread, the
 * slower watchdog still bounds the spawn. */
static void newcomer_watch_begin(struct newcomer_watch *watch, const char *path, bool is_remote)
{
    *watch = (struct newcomer_watch){.is_over = false};
    snprintf(watch->path, sizeof watch->path, "%s", path);
    if (is_remote ||
        background_begin(&watch->task, BACKGROUND_NORMAL, watch_newcomer, watch, NULL) != ONWARD_OK)
        atomic_store(&watch->is_over, true);
}

static void newcomer_watch_end(struct newcomer_watch *watch)
{
    bool has_begun = !atomic_exchange(&watch->is_over, true);
    if (has_begun)
        background_end(&watch->task);
}

/* ---- spawns ---- */

enum {
    NEWCOMER_LIMIT_S = 120,
    IN_CHANGE_LIMIT_S = 20,
    MAX_FAILURES = 3,
    LOOK_NS = 5000000,
    SPAWN_AFTER_NS = 1000000000,
    STALE_ANSWER_NS = 1000000000,
    READY_NS = 1000000000 /* fast polling after a spawn; a small program is ready by then */
};
enum { COMMAND_BYTES = 128 * 1024, MAX_ARGUMENTS = 1024, PROGRAM_BYTES = 4096 };

#define SPAWN_FILE "spawned.env"

/* The command that starts a newcomer: this process's own command line. If this process runs under
 * onward-rank, so does the newcomer. onward-rank adopts the whole environment before the program
 * starts, and reports how the program ends. */
struct command {
    char parent[PROGRAM_BYTES]; /* "": there is no onward-rank */
    char program[PROGRAM_BYTES];
    char bytes[COMMAND_BYTES];
    char *arguments[MAX_ARGUMENTS + 3];
};

/* Returns this process's nearest ancestor with that name, or 0. */
static pid_t find_ancestor(const char *name)
{
    struct process process = {.parent = getppid()};
    while (process.parent > 1 && !process_is_called(process.parent, name))
        if (!process_read(process.parent, &process))
            return 0;
    return process.parent > 1 ? process.parent : 0;
}

static bool read_program(pid_t pid, char path[PROGRAM_BYTES])
{
    char link[64];
    snprintf(link, sizeof link, "/proc/%ld/exe", (long)pid);
    ssize_t length = readlink(link, path, PROGRAM_BYTES - 1);
    path[length > 0 ? length : 0] = '\0';
    return length > 0;
}

static int read_command(struct command *command, struct error *error)
{
    pid_t parent = find_ancestor(RANK_PROGRAM);
    size_t size = process_read_file(getpid(), "cmdline", command->bytes, COMMAND_BYTES);
    if (!read_program(getpid(), command->program) || size == 0 || size == COMMAND_BYTES - 1)
        return error_set(error, ONWARD_ERR_IO,
                         "/proc/self: the command line of this process cannot be read whole");
    int count = 0;
    const char *end = command->bytes + size;
    char *next = command->bytes;
    command->parent[0] = '\0';
    if (parent > 0 && read_program(parent, command->parent)) {
        command->arguments[count++] = (char *)RANK_SPAWNED;
        command->arguments[count++] = command->program;
    } else {
        next += strlen(next) + 1; /* skip argv[0], which MPI supplies */
    }
    for (; next < end; next += strlen(next) + 1) {
        if (count == MAX_ARGUMENTS)
            return error_set(error, ONWARD_ERR_LIMIT, "more than %d arguments", MAX_ARGUMENTS);
        command->arguments[count++] = next;
    }
    command->arguments[count] = NULL;
    return ONWARD_OK;
}

/* Writes the environment to a file, because MPI passes only a few hundred bytes to a newcomer.
 * `variable` gets the NAME=PATH that points to the file. */
static int write_environment(const char *path, char *variable, size_t variable_bytes,
                             struct error *error)
{
    static const char name[] = SPAWNED_VARIABLE "=";
    if (strlen(path) + sizeof name > variable_bytes)
        return error_set(error, ONWARD_ERR_LIMIT,
                         "%s: the path is too long to be handed to a spawned process, expected at "
                         "most %zu bytes",
                         path, variable_bytes - sizeof name);
    snprintf(variable, variable_bytes, "%s%s", name, path);
    return spawned_write(path, error);
}

static bool is_draining(const struct onward *ow, uint32_t member)
{
    const struct core_member *found = controller_find(ow->control->core, member);
    return found && found->state == MEMBER_DRAINING;
}

static bool is_named(const struct seat *seat, const struct controller_event *drain)
{
    return drain &&
           (drain->member ? seat->member == drain->member : place_hash(seat->host) == drain->host);
}

/* Returns {HOST: SLOTS IN USE}; a dedicated controller takes no slot. A host counts as full if one
 * of its members drains, or is named by `drain`: a spawn there would undo the drain. */
static json_t *count_slots_used(const struct onward *ow, const struct controller_event *drain)
{
    char key[PLACE_NAME_BYTES];
    json_t *table = json_object();
    for (uint32_t i = ow->dedicated ? 1 : 0; i < ow->seats.count; i++) {
        const struct seat *seat = &ow->seats.list[i];
        json_int_t used = json_integer_value(json_object_get(table, place_key(seat->host, key)));
        bool is_full = used == UINT32_MAX || is_draining(ow, seat->member) || is_named(seat, drain);
        json_object_set_new_nocheck(table, key, json_integer(is_full ? UINT32_MAX : used + 1));
    }
    return table;
}

enum reach { OWN_HOST, REACHED_HOSTS, ANY_HOST };

struct usage {
    const struct onward *ow;
    enum reach reach;
    json_t *table; /* result of count_slots_used() */
};

/* Keeps spawns away from this host whenever it has no member: it may be dead then, or drained. */
static void doubt_host(struct onward *ow, const char *host)
{
    char key[PLACE_NAME_BYTES];
    struct spawns *spawns = &ow->control->spawns;
    if (!spawns->doubted_hosts)
        spawns->doubted_hosts = json_object();
    json_object_set_new_nocheck(spawns->doubted_hosts, place_key(host, key), json_true());
}

void control_note_used_hosts(struct onward *ow)
{
    for (uint32_t i = 0; getenv(REMOTE_SPAWNS_VARIABLE) && i < ow->seats.count; i++)
        doubt_host(ow, ow->seats.list[i].host);
}

static uint32_t slots_used(const void *context, const char *name)
{
    const struct usage *usage = context;
    const struct onward *ow = usage->ow;
    char key[PLACE_NAME_BYTES];
    const char *host = control_listed_host(ow, name);
    const json_t *used = json_object_get(usage->table, place_key(host, key));
    bool is_reached = usage->reach == ANY_HOST || place_same_host(ow->host, host) ||
                      (usage->reach == REACHED_HOSTS && getenv(REMOTE_SPAWNS_VARIABLE) &&
                       (used || !json_object_get(ow->control->spawns.doubted_hosts, key)));
    return usage->table && is_reached ? (uint32_t)json_integer_value(used) : UINT32_MAX;
}

/* Finds up to `wanted` free slots on one host. drain may be NULL. Returns false if the list of
 * hosts cannot be read. */
static bool find_slots(const struct onward *ow, enum reach reach,
                       const struct controller_event *drain, uint32_t wanted,
                       struct placement *place)
{
    struct usage usage = {ow, reach, count_slots_used(ow, drain)};
    bool is_read = place_choose(ow->options.hosts, wanted, slots_used, &usage, place);
    json_decref(usage.table);
    return is_read;
}

static bool has_free_slot(const struct onward *ow, enum reach reach)
{
    struct placement place;
    return !*ow->options.hosts || (find_slots(ow, reach, NULL, 1, &place) && place.count > 0);
}

/* Without a host list no free slot is known, so the result is 0. */
uint32_t control_slots_after_drain(const struct onward *ow, const struct controller_event *request)
{
    struct placement place;
    uint32_t min_workers = controller_get_policy(ow->control->core)->min_workers;
    if (!*ow->options.hosts || !find_slots(ow, REACHED_HOSTS, request, min_workers, &place))
        return 0;
    return place.count;
}

/* From MAX_FAILURES on, control_is_barred() tells the launcher. The controller keeps trying, in
 * case there is no launcher. */
void control_count_spawn(struct onward *ow, bool has_joined)
{
    uint32_t *failures = &ow->control->spawns.failures;
    *failures = has_joined ? 0 : *failures + 1;
    if (*failures == MAX_FAILURES)
        control_tell(ow, MESSAGE(SPAWNS_REFUSED, "%u", *failures));
}

int64_t control_present_count(const struct onward *ow)
{
    const struct controller *core = ow->control->core;
    return (int64_t)controller_worker_count(core) + controller_spare_count(core);
}

/* Returns whether the only free slots are on hosts that no spawn reaches. Every status write calls
 * this, so it must be cheap. */
static bool is_far_alone(const struct onward *ow)
{
    return control_present_count(ow) < control_slot_count(ow, "") &&
           !has_free_slot(ow, REACHED_HOSTS) && has_free_slot(ow, ANY_HOST);
}

/* The controller's own host comes first, since it is known to live. */
static int choose_place(const struct onward *ow, struct placement *place, bool *is_remote,
                        struct error *error)
{
    const char *hosts = ow->options.hosts;
    if (!find_slots(ow, OWN_HOST, NULL, 1, place))
        return error_set(error, ONWARD_ERR_INPUT, "hosts '%.200s': expected NAME:SLOTS,...", hosts);
    *is_remote = place->count == 0;
    if (place->count > 0 || (find_slots(ow, REACHED_HOSTS, NULL, 1, place) && place->count > 0))
        return ONWARD_OK;
    if (!is_far_alone(ow))
        return error_set(error, ONWARD_ERR_LIMIT, "no slot is free on any host");
    return error_set(error, ONWARD_ERR_LIMIT, "%s: members come there when mpirun starts again",
                     getenv(REMOTE_SPAWNS_VARIABLE)
                         ? "only hosts that have failed have a free slot"
                         : "MPI cannot spawn onto other hosts than the controller's");
}

/* Spawns the program if it is executable. MPI's own check sees only the onward-rank wrapper, which
 * runs the first version of a program that was built anew. */
static int spawn_program(struct onward *ow, const struct command *command,
                         const struct transport_spawn *spawn, const struct open_news *news,
                         struct error *error)
{
    bool has_copy = *command->parent && getenv(FIRST_VERSIONS_VARIABLE) &&
                    ends_with(command->program, " (deleted)");
    if (!has_copy && access(command->program, X_OK) != 0)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s", command->program);
    return transport_spawn(ow->transport, spawn, news, sizeof *news, error);
}

static int spawn_at(struct onward *ow, const struct command *command, const struct placement *place,
                    struct transport_spawn *spawn, struct error *error)
{
    struct open_news *news = calloc(1, sizeof *news);
    if (!news)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory to spawn");
    *news = (struct open_news){ONWARD_OK, ow->run, ow->error};
    spawn->count = ow->control->spawns.newcomer_count = place->count;
    spawn->host = *place->hosts ? place->hosts : NULL;
    int code = spawn_program(ow, command, spawn, news, error);
    if (code != ONWARD_OK)
        control_count_spawn(ow, false);
    free(news);
    return code;
}

/* MPI gives no reason, and the usual one is a host that has died unnoticed. */
static int give_up_host(struct onward *ow, const struct placement *place, struct error *error)
{
    char name[PLACE_NAME_BYTES] = "";
    uint32_t slots;
    const char *hosts = place->hosts;
    place_next_host(&hosts, name, &slots);
    doubt_host(ow, control_listed_host(ow, name));
    return error_set(error, ONWARD_ERR_MPI, "mpirun cannot start a process on host %s", name);
}

static int start_newcomers(struct onward *ow, struct error *error)
{
    struct placement place;
    struct transport_spawn spawn = {0};
    struct command *command = malloc(sizeof *command);
    char environment[TRANSPORT_INFO_BYTES], path[PROGRAM_BYTES];
    struct newcomer_watch watch;
    bool is_remote = false;
    int code = command ? read_command(command, error)
                       : error_set(error, ONWARD_ERR_MEMORY, "no memory to spawn");
    if (code == ONWARD_OK)
        code = file_join(path, sizeof path, ow->run.path, SPAWN_FILE, error);
    if (code == ONWARD_OK)
        code = write_environment(path, environment, sizeof environment, error);
    if (code == ONWARD_OK)
        code = choose_place(ow, &place, &is_remote, error);
    if (code == ONWARD_OK) {
        spawn.program = *command->parent ? command->parent : command->program;
        spawn.arguments = command->arguments;
        spawn.environment = environment;
        newcomer_watch_begin(&watch, path, is_remote);
        code = spawn_at(ow, command, &place, &spawn, error);
        newcomer_watch_end(&watch);
        if (code == ONWARD_ERR_MPI && is_remote)
            code = give_up_host(ow, &place, error);
    }
    free(command);
    return code;
}

/* Tells all members whether the controller is inside a spawn. Does nothing during a change, when no
 * orders can be sent. */
static void announce(struct onward *ow, bool spawns)
{
    if (!epoch_is_changing(ow))
        control_order(ow, (struct message){.kind = ORDER_SPAWNS, .code = spawns}, false);
}

static void tell_result(struct onward *ow, bool came)
{
    uint32_t tried = ow->control->spawns.newcomer_count;
    char path[PROGRAM_BYTES];
    if (file_join(path, sizeof path, ow->run.path, SPAWN_FILE, NULL) == ONWARD_OK)
        spawned_remove(path);
    ow->control->spawns.newcomer_count = 0;
    if (!came)
        transport_dismiss(ow->transport);
    control_feed(ow, (struct controller_event){
                         .type = EVENT_SPAWN_RESULT, .count = came ? tried : 0, .tried = tried});
}

static void start_ordered(struct onward *ow)
{
    struct control *control = ow->control;
    struct error error = {0};
    int limit_s = epoch_is_changing(ow) ? IN_CHANGE_LIMIT_S : NEWCOMER_LIMIT_S;
    uint32_t count = control->spawns.wanted;
    control->spawns.wanted = 0;
    announce(ow, true);
    watchdog_arm(ow->marks.watchdog, options_spawn_limit_s(), WATCHDOG_KILL);
    mark_blocked(ow, true);
    int code = start_newcomers(ow, &error);
    mark_blocked(ow, false);
    watchdog_disarm(ow->marks.watchdog);
    fault_at_phase(ow, INJECT_PHASE_SPAWN);
    announce(ow, false);
    bool is_old_news = code == ONWARD_ERR_LIMIT && control->spawns.lacks_slots;
    control->spawns.lacks_slots = code == ONWARD_ERR_LIMIT;
    if (code != ONWARD_OK) {
        if (!is_old_news)
            control_tell(
                ow, MESSAGE(SPAWN_FAILED, "%u %s %s", count, count == 1 ? "" : "s", error.text));
        tell_result(ow, false);
        return;
    }
    control->spawns.deadline_ns = clock_ns() + limit_s * 1000000000LL;
    control_stay_awake(ow, READY_NS);
}

/* When a spawned process ends, PRRTE 3 answers its spawn a second time, unless mpirun itself serves
 * the spawner. A spawn that is under way takes that answer for its own, and hangs. MPI does not
 * tell when the answer has come, so the next spawn waits for a fixed time. */
void control_note_spawned_loss(struct onward *ow)
{
    if (find_ancestor("prted") > 0)
        ow->control->spawns.earliest_ns = clock_ns() + STALE_ANSWER_NS;
}

static bool is_too_early(const struct control *control)
{
    return clock_ns() < control->spawns.earliest_ns;
}

void control_look_at_newcomers(struct onward *ow)
{
    struct control *control = ow->control;
    if (control->spawns.wanted > 0 && !epoch_is_changing(ow) && !is_too_early(control) &&
        (control_has_told_epoch(ow) || clock_ns() > control->spawns.after_ns))
        start_ordered(ow);
    uint32_t count = control->spawns.newcomer_count;
    if (count == 0)
        return;
    enum transport_newcomers state = transport_newcomers(ow->transport);
    if (state == NEWCOMERS_READY) {
        tell_result(ow, true);
    } else if (state != NEWCOMERS_PREPARE || clock_ns() > control->spawns.deadline_ns) {
        control_tell(ow, MESSAGE(SPAWN_UNJOINED, "%u %s", count,
                                 state == NEWCOMERS_PREPARE ? "were not ready in time"
                                                            : "died before they joined"));
        tell_result(ow, false);
    }
}

void control_inherit_spawn(struct onward *ow)
{
    struct controller *core = ow->control->core;
    if (!ow->heritage.is_spawning || !controller_get_policy(core)->can_spawn)
        return;
    controller_stop_spawns(core); /* another hung spawn would kill this controller too */
    control_warn(ow,
                 "the controller before this one did not return from a spawn: members come when "
                 "mpirun starts again");
}

bool control_is_barred(const struct onward *ow)
{
    return !controller_get_policy(ow->control->core)->can_spawn ||
           ow->control->spawns.failures >= MAX_FAILURES || is_far_alone(ow);
}

bool control_awaits_workers(const struct onward *ow)
{
    const struct controller *core = ow->control->core;
    return controller_get_policy(core)->replace == REPLACE_SPAWN &&
           controller_worker_count(core) < controller_desired_count(core) &&
           has_free_slot(ow, ANY_HOST);
}

/* A spawn blocks the controller. Outside a change it is therefore put off until a worker of the new
 * epoch has reported, for at most SPAWN_AFTER_NS. */
void control_order_spawn(struct onward *ow, uint32_t count)
{
    struct control *control = ow->control;
    control->spawns.wanted = count;
    control->spawns.after_ns = clock_ns() + SPAWN_AFTER_NS;
    if (!epoch_is_changing(ow))
        return;
    while (is_too_early(control))
        sleep_ns(LOOK_NS);
    start_ordered(ow);
    watchdog_arm(ow->marks.watchdog, IN_CHANGE_LIMIT_S + ow->options.reform_limit_s, WATCHDOG_KILL);
    mark_blocked(ow, true); /* waiting for the newcomers also blocks status updates */
    while (control->spawns.newcomer_count > 0) {
        control_look_at_newcomers(ow);
        if (control->spawns.newcomer_count > 0)
            sleep_ns(LOOK_NS);
    }
    mark_blocked(ow, false);
    watchdog_arm(ow->marks.watchdog, ow->options.reform_limit_s,
                 WATCHDOG_KILL); /* the change goes on */
}

bool control_awaits_newcomers(const struct onward *ow)
{
    return ow->control->spawns.wanted > 0 || ow->control->spawns.newcomer_count > 0;
}

bool control_offers_newcomers(struct onward *ow)
{
    control_look_at_newcomers(ow);
    return ow->control->spawns.newcomer_count == 0 &&
           transport_newcomers(ow->transport) == NEWCOMERS_READY;
}

bool control_lacks_slots(const struct onward *ow)
{
    return ow->control->spawns.lacks_slots;
}
