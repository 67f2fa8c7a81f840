/* spawn.c - the controller's spawns: where, with what environment, and what became of them.
 *
 * The controller spawns alone (transport_spawn.c), so the team works on. A spawn that hangs ends
 * the controller by its watchdog. Every member was told that the spawn began but not that it ended,
 * so the next controller never spawns. The launcher must then restart the task to add workers. In a
 * change, where too few are left to go on, the newcomers are waited for, within a bound.
 *
 * One call spawns all missing workers, on any living hosts of this mpirun, so they join in one
 * change. For any further host, the launcher makes an orderly restart (core/supervisor/plan.c). */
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
#include "base/keeper_call.h"
#include "base/match.h"
#include "base/message.h"
#include "base/process.h"
#include "base/spawned.h"
#include "core/place.h"
#include "runtime/controller/awaited.h"
#include "runtime/controller/control.h"
#include "runtime/controller/free_slots.h"
#include "runtime/member/fault.h"
#include "runtime/member/marks.h"
#include "runtime/member/options.h"
#include "runtime/member/watchdog.h"
#include "store/io/file.h"

/* ---- the newcomers ----
 * Watches the new processes while the controller is inside MPI_Comm_spawn.
 *
 * If one of them dies before starting MPI, or its host is lost, the call never returns and the task
 * has no leader. The controller then kills itself after a second, and another member takes over. */

struct newcomer_watch {
    struct background_task task;
    atomic_bool is_over;
    struct lost_hosts *lost_hosts;
    const char *hosts;   /* NAME:COUNT,... of the newcomers */
    const char *end_key; /* as in spawned.h */
};

/* If MPI notices a newcomer's death at all, it does so within 50 looks, or one second. */
enum { WATCH_NS = 20000000, LOOKS_WITHOUT_IT = 50 };

/* The controller waits for this thread after the spawn, so the thread sleeps in short naps. */
static void await_next_look(struct newcomer_watch *watch)
{
    enum { NAP_NS = 1000000 };
    for (int i = 0; i < WATCH_NS / NAP_NS && !atomic_load(&watch->is_over); i++)
        sleep_ns(NAP_NS);
}

static bool is_one_gone(const struct newcomer_watch *watch, int *end_call)
{
    char name[PLACE_NAME_BYTES], *answer = keeper_call_await(end_call, 0);
    bool is_gone = answer != NULL;
    free(answer);
    uint32_t count;
    for (const char *rest = watch->hosts; !is_gone && place_next_host(&rest, name, &count);)
        is_gone = lost_hosts_include(watch->lost_hosts, name);
    return is_gone;
}

static void watch_newcomers(void *argument)
{
    struct newcomer_watch *watch = argument;
    int end_call = keeper_call_expect(NULL, watch->end_key);
    for (int missed = 0; !atomic_load(&watch->is_over) && missed < LOOKS_WITHOUT_IT;) {
        await_next_look(watch);
        missed += missed > 0 || is_one_gone(watch, &end_call);
    }
    keeper_call_end(&end_call);
    if (!atomic_load(&watch->is_over))
        kill(getpid(), SIGKILL);
}

/* Starts the watching thread. Without the thread, the slower watchdog still bounds the spawn. */
static void newcomer_watch_begin(struct newcomer_watch *watch)
{
    if (background_begin(&watch->task, BACKGROUND_NORMAL, watch_newcomers, watch, NULL) !=
        ONWARD_OK)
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

#define ENVIRONMENT_FILE "spawned.env"
#define HOST_FILE "spawned.hosts"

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

/* mpirun's daemon is the parent of the two processes of onward-rank. Returns 0 without these. */
static pid_t find_daemon(void)
{
    struct process process = {.parent = find_ancestor(RANK_PROGRAM)};
    while (process.parent > 0 && process_is_called(process.parent, RANK_PROGRAM))
        if (!process_read(process.parent, &process))
            return 0;
    return process.parent;
}

/* MPI passes only a few hundred bytes to mpirun and the newcomers. The launcher keeps the rest, so
 * that a full or read-only run directory stops no spawn. Without a launcher it lies in files. */
struct spawn_notes {
    char end_key[64];
    char environment[TRANSPORT_INFO_BYTES]; /* sets SPAWNED_VARIABLE */
    char host_file[TRANSPORT_INFO_BYTES];
};

/* Newcomers on this host alone can read the folder of its daemon. */
static int name_file(const struct onward *ow, const char *prefix, const char *name,
                     char text[TRANSPORT_INFO_BYTES], struct error *error)
{
    const char *session = getenv("PMIX_SERVER_TMPDIR");
    const char *folder = session && !*ow->options.hosts ? session : ow->run.path;
    if (snprintf(text, TRANSPORT_INFO_BYTES, "%s%s/%s", prefix, folder, name) <
        TRANSPORT_INFO_BYTES)
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_LIMIT,
                     "%s/%s: the path is too long to be handed to a spawned process, expected at "
                     "most %zu bytes",
                     folder, name, TRANSPORT_INFO_BYTES - 1 - strlen(prefix));
}

static int write_files(const struct onward *ow, const char *environment, const char *host_lines,
                       struct spawn_notes *notes, struct error *error)
{
    static const char prefix[] = SPAWNED_VARIABLE "=";
    int code = name_file(ow, prefix, ENVIRONMENT_FILE, notes->environment, error);
    if (code == ONWARD_OK)
        code = spawned_write(notes->environment + strlen(prefix), environment, error);
    if (code == ONWARD_OK && *host_lines)
        code = name_file(ow, "", HOST_FILE, notes->host_file, error);
    return code == ONWARD_OK && *host_lines
               ? file_replace(notes->host_file, host_lines, strlen(host_lines), error)
               : code;
}

static void remove_files(const struct onward *ow)
{
    char path[TRANSPORT_INFO_BYTES];
    if (keeper_call_is_possible())
        return;
    if (name_file(ow, "", ENVIRONMENT_FILE, path, NULL) == ONWARD_OK)
        unlink(path);
    if (name_file(ow, "", HOST_FILE, path, NULL) == ONWARD_OK)
        unlink(path);
}

static int tell_launcher(const struct onward *ow, const char *environment, const char *host_lines,
                         struct spawn_notes *notes, struct error *error)
{
    char key[sizeof notes->end_key + 16];
    snprintf(key, sizeof key, "%s/environment", notes->end_key);
    snprintf(notes->environment, sizeof notes->environment, SPAWNED_VARIABLE "=%s", key);
    if (control_announce_spawn(ow, key, environment, host_lines, notes->host_file,
                               sizeof notes->host_file))
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_IO,
                     "the launcher has not stored the hosts and the environment (%zu bytes)",
                     strlen(environment) / 2);
}

/* Returns a line for each newcomer, or NULL. `hosts` is NAME:COUNT,... An mpirun that was given no
 * hosts knows its own only by the name that the host has for itself. */
static char *list_hosts(const struct onward *ow, const char *hosts, uint32_t total)
{
    char name[PLACE_NAME_BYTES], *lines = calloc((size_t)total + 1, PLACE_NAME_BYTES + HOST_BYTES);
    char *end = lines;
    for (uint32_t count; lines && place_next_host(&hosts, name, &count);) {
        bool is_own = place_same_host(control_listed_host(ow, name), ow->host);
        while (count-- > 0)
            end = stpcpy(stpcpy(end, is_own ? ow->host : name), "\n");
    }
    return lines;
}

static int store_notes(const struct onward *ow, const char *hosts, uint32_t count,
                       struct spawn_notes *notes, struct error *error)
{
    snprintf(notes->end_key, sizeof notes->end_key, "spawned/%u/%lld", ow->member,
             (long long)clock_ns());
    char *environment = spawned_encode_environment(find_daemon(), notes->end_key);
    char *host_lines = list_hosts(ow, hosts, count);
    int code = !environment || !host_lines
                   ? error_set(error, ONWARD_ERR_MEMORY, "no memory to spawn")
                   : (keeper_call_is_possible() ? tell_launcher : write_files)(
                         ow, environment, host_lines, notes, error);
    free(environment);
    free(host_lines);
    return code;
}

/* Each newcomer plays the rank of a lost process, since a setup may name its files by the rank. Any
 * further one plays the last rank. Returns NULL without memory. */
static int32_t *choose_ranks(const struct onward *ow, uint32_t count)
{
    int32_t size = setup_world_size(), next = 1, *ranks = calloc(count, sizeof *ranks);
    bool *is_alive = calloc((size_t)size, sizeof *is_alive);
    if (!is_alive) {
        free(ranks);
        return NULL;
    }
    for (const struct seat *seat = ow->seats.list; seat < ow->seats.list + ow->seats.count; seat++)
        if (seat->origin.mpi_rank >= 0 && seat->origin.mpi_rank < size)
            is_alive[seat->origin.mpi_rank] |=
                controller_find(ow->control->core, seat->member) != NULL;
    for (uint32_t i = 0; ranks && i < count; i++) {
        while (next < size && is_alive[next])
            next++;
        ranks[i] = next < size ? next++ : size - 1;
    }
    free(is_alive);
    return ranks;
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

static int spawn_watched(struct onward *ow, const struct command *command,
                         const struct transport_spawn *spawn, struct newcomer_watch *watch,
                         struct error *error)
{
    struct open_news *news = calloc(1, sizeof *news);
    if (!news)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory to spawn");
    *news = (struct open_news){ONWARD_OK, ow->run, ow->error};
    ow->control->spawns.newcomer_count = spawn->count;
    newcomer_watch_begin(watch);
    int code = spawn_program(ow, command, spawn, news, error);
    newcomer_watch_end(watch);
    if (code != ONWARD_OK)
        control_count_spawn(ow, false);
    free(news);
    return code;
}

static int spawn_on(struct onward *ow, const struct command *command, const char *hosts,
                    uint32_t count, struct error *error)
{
    struct spawn_notes notes = {.end_key = ""};
    int32_t *ranks = choose_ranks(ow, count);
    struct newcomer_watch watch = {
        .lost_hosts = ow->lost_hosts, .hosts = hosts, .end_key = notes.end_key};
    struct transport_spawn spawn = {.program =
                                        *command->parent ? command->parent : command->program,
                                    .arguments = (char **)command->arguments,
                                    .count = count,
                                    .ranks = ranks,
                                    .host_file = *hosts ? notes.host_file : NULL,
                                    .environment = notes.environment};
    int code = ranks ? store_notes(ow, hosts, count, &notes, error)
                     : error_set(error, ONWARD_ERR_MEMORY, "no memory to spawn");
    if (code == ONWARD_OK)
        code = spawn_watched(ow, command, &spawn, &watch, error);
    free(ranks);
    return code;
}

/* A plain mpirun kills all processes of a spawn when one of them dies, so it gets one at a time. */
static int start_newcomers(struct onward *ow, uint32_t wanted, struct error *error)
{
    char *hosts = NULL;
    uint32_t count = 0;
    struct command *command = malloc(sizeof *command);
    int code = command ? read_command(command, error)
                       : error_set(error, ONWARD_ERR_MEMORY, "no memory to spawn");
    if (code == ONWARD_OK)
        code =
            control_choose_slots(ow, keeper_call_is_possible() ? wanted : 1, &hosts, &count, error);
    if (code == ONWARD_OK)
        code = spawn_on(ow, command, hosts, count, error);
    free(hosts);
    free(command);
    return code;
}

/* Tells all members whether the controller is inside a spawn. Does nothing during a change, when no
 * orders can be sent. */
static void announce(struct onward *ow, bool spawns)
{
    struct message order = {
        .kind = ORDER_SPAWNS, .code = spawns, .step = lost_hosts_count(ow->lost_hosts)};
    if (!epoch_is_changing(ow))
        control_order(ow, order, false);
}

static void tell_result(struct onward *ow, bool came)
{
    uint32_t tried = ow->control->spawns.newcomer_count;
    remove_files(ow);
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
    double record_s = options_change_limit_s(&ow->options, count * setup_record_bytes()) -
                      ow->options.reform_limit_s;
    watchdog_arm(ow->marks.watchdog, options_spawn_limit_s() + record_s, WATCHDOG_KILL);
    mark_blocked(ow, true);
    int code = start_newcomers(ow, count, &error);
    mark_blocked(ow, false);
    watchdog_disarm(ow->marks.watchdog);
    fault_at_phase(ow, INJECT_PHASE_SPAWN);
    announce(ow, false);
    bool is_old_news = code == ONWARD_ERR_LIMIT && control->spawns.lacks_slots;
    control->spawns.lacks_slots = code == ONWARD_ERR_LIMIT;
    if (code != ONWARD_OK) {
        count = control->spawns.newcomer_count ? control->spawns.newcomer_count : count;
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

/* A host that was lost meanwhile explains the end of that spawn, and gets no further one. */
void control_inherit_spawn(struct onward *ow)
{
    struct controller *core = ow->control->core;
    if (!ow->heritage.is_spawning || !controller_get_policy(core)->can_spawn ||
        lost_hosts_count(ow->lost_hosts) > ow->heritage.lost_host_count)
        return;
    controller_stop_spawns(core); /* another hung spawn would kill this controller too */
    control_warn(ow,
                 "the controller before this one did not return from a spawn: workers come when "
                 "mpirun starts again");
}

bool control_is_barred(const struct onward *ow)
{
    return !controller_get_policy(ow->control->core)->can_spawn ||
           ow->control->spawns.failures >= MAX_FAILURES;
}

bool control_awaits_workers(const struct onward *ow)
{
    const struct controller *core = ow->control->core;
    return controller_get_policy(core)->replace == REPLACE_SPAWN &&
           controller_worker_count(core) < controller_desired_count(core) &&
           control_has_free_slot(ow);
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
