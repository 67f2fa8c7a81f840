/* command.c - the command line of mpirun, on one host or over several.
 *
 * Fault tolerance has to be asked for. Only the point-to-point layer ob1 has it. Of the collective
 * components hcoll, ucc, portals4 and cuda (accelerator in Open MPI 6) have none, and han can
 * deadlock after a loss.
 *
 * Waiting ranks yield their core, even if each has its own. Otherwise hidden competition (another
 * task, a container's limit, threads) would cost a scheduler tick per message, or 0.2 s per start.
 * Without competition, yielding slows a small message from 0.31 to 0.45 us. A program without
 * libonward yields only if cores are too few.
 *
 * MPI_Finalize after a loss may hang unless it is asynchronous. Without state_base_recoverable
 * PRRTE kills all processes that were spawned together when one of them dies, and without
 * state_base_notify_errors it tells them nothing.
 *
 * mpirun starts each daemon itself and talks to it directly, because a tree of daemons would hang
 * on one dead host. By TCP keepalive a daemon that is cut off ends its ranks. The daemons get the
 * variables by which leftovers.h finds them. All other variables come from their keepers.
 *
 * mpirun refuses a parameter that is given twice, so a parameter of the user replaces onward's. */
#include "launch/hosts/command.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/job_step.h"
#include "base/loopback.h"
#include "base/match.h"
#include "base/ports.h"
#include "base/process/captured_command.h"
#include "base/shield.h"
#include "base/words.h"
#include "host/keeper/daemon_agent.h"
#include "host/rank/rank_report.h"
#include "preload/guard/lost_daemons.h"

enum { FIXED_ARGUMENTS = 128, TEXT_BYTES = 2048 };
enum { ESCAPE_BYTES = 4 }; /* the most that escape_path() writes for one character */

static const double info_limit_s = 5;

/* Relays that use only TCP and shared memory need neither hwloc's plugins for finding devices, nor
 * the memory that PMIx shares between ranks. Both slow the start of mpirun and of its daemons. */
static const struct {
    const char *name, *pair;
} quick_start[] = {{"HWLOC_PLUGINS_PATH", "HWLOC_PLUGINS_PATH=/nonexistent"},
                   {"PMIX_MCA_gds", "PMIX_MCA_gds=hash"}};

enum { QUICK_START_COUNT = sizeof quick_start / sizeof *quick_start };

/* The argv under construction, with a buffer for formatted arguments. */
struct list {
    const struct command_settings *settings;
    const struct dialect *dialect;
    char **items;
    size_t count;
    char *text;
    size_t text_bytes;
    const char *preload; /* LD_PRELOAD=... for mpirun and its daemons, or "" */
};

static void add(struct list *list, const char *text)
{
    list->items[list->count++] = (char *)text;
}

static void add_all(struct list *list, const char *const *texts, size_t count)
{
    for (size_t i = 0; i < count; i++)
        add(list, texts[i]);
}

__attribute__((format(printf, 2, 3))) static void add_text(struct list *list, const char *format,
                                                           ...)
{
    va_list arguments;
    va_start(arguments, format);
    int size = vsnprintf(list->text, list->text_bytes, format, arguments);
    va_end(arguments);
    add(list, list->text);
    size_t used = size < 0 ? 0 : (size_t)size + 1;
    used = used < list->text_bytes ? used : list->text_bytes;
    list->text += used;
    list->text_bytes -= used;
}

static bool has_argument(const struct command_settings *settings, const char *argument)
{
    for (uint32_t i = 0; i < settings->mpirun_argument_count; i++)
        if (!strcmp(settings->mpirun_arguments[i], argument))
            return true;
    return false;
}

static void add_default(struct list *list, const char *option, const char *name, const char *value)
{
    if (has_argument(list->settings, name))
        return;
    add(list, option);
    add(list, name);
    add_text(list, "%s", value); /* copied, because argv may outlive the string */
}

static void add_parameter(struct list *list, const char *name, const char *value)
{
    add_default(list, list->dialect->parameter, name, value);
}

/* Adds NAME:SLOTS,... With a controller, the first host gets one extra slot. */
static void add_hosts(struct list *list, const char *option, const struct hosts *hosts,
                      bool has_controller)
{
    char *begin = list->text;
    add(list, option);
    add(list, begin);
    for (uint32_t i = 0; i < hosts->count; i++) {
        int size = snprintf(list->text, list->text_bytes, "%s%s:%u", i ? "," : "",
                            hosts->list[i].name, hosts->list[i].slots + (i == 0 && has_controller));
        list->text += size;
        list->text_bytes -= (size_t)size;
    }
    list->text++;
    list->text_bytes--;
}

/* Idle time, interval and number of probes of TCP's keepalive, which add up to at most detect_s.
 * The idle time may be over when a cable fails, so the probes alone must last for half of detect_s.
 * Only then can the supervisor tell whether most hosts have fallen silent (host_states.c). */
static void add_keepalive(struct list *list, const struct command_hosts *over)
{
    static const char *const names[] = {"time", "intvl", "probes"};
    int detect_s = over->detect_s < 3 ? 3 : over->detect_s > 86400 ? 86400 : (int)over->detect_s;
    int interval_s = detect_s < 8 ? 1 : detect_s / 8;
    const char *prefix = list->dialect->keepalive ? list->dialect->keepalive : over->keepalive;
    int values[] = {interval_s, interval_s, detect_s < 5 ? 2 : (detect_s - 1) / interval_s - 1};
    for (int i = 0; *prefix && i < 3; i++) {
        add(list, list->dialect->parameter);
        add_text(list, "%s_keepalive_%s", prefix, names[i]);
        add_text(list, "%d", values[i]);
    }
}

/* Escapes a path for use between single quotes, and returns the result. PRRTE splits the daemon
 * command at blanks and rejoins it for the remote shell. Empty quotes keep two blanks apart. */
static char *escape_path(struct list *list, const char *path)
{
    char *begin = list->text, *end = begin;
    for (; *path; path++) {
        *end++ = *path;
        if (*path == '\'')
            end = stpcpy(end, "\\''");
        else if (*path == ' ' && path[1] == ' ')
            end = stpcpy(end, "''");
    }
    *end++ = '\0';
    list->text = end;
    list->text_bytes -= (size_t)(end - begin);
    return begin;
}

/* Returns a NAME=VALUE of quick_start, or NULL if it does not apply or the user has set it. */
static const char *quick_variable(const struct command_settings *settings, int index)
{
    bool applies = settings->has_relays && command_recovers_in_place(settings);
    return applies && !getenv(quick_start[index].name) ? quick_start[index].pair : NULL;
}

static const char *users_preload(const struct command_settings *settings)
{
    const char *value = settings->preload ? settings->preload : getenv("LD_PRELOAD");
    return value ? value : "";
}

static void add_guard(struct list *list, const char *guard)
{
    add(list, "env");
    list->preload = list->text;
    const char *users = users_preload(list->settings);
    add_text(list, "LD_PRELOAD=%s%s%s", guard, *users ? ":" : "", users);
    if (!list->settings->over)
        add(list, LOOPBACK_VARIABLE "=1");
    const char *launcher = getenv(DAEMON_AGENT_VARIABLE);
    if (launcher && list->settings->over && command_outlives_hosts(list->settings))
        add_text(list, LOST_DAEMONS_VARIABLE "=%.108s", launcher);
}

static void add_quick_start(struct list *list, const struct command_settings *settings)
{
    for (int i = 0; i < QUICK_START_COUNT; i++) {
        const char *pair = quick_variable(settings, i);
        if (pair && list->count == 0)
            add(list, "env");
        if (pair)
            add(list, pair);
    }
}

static void add_daemon(struct list *list, const struct command_settings *settings)
{
    const struct command_hosts *over = settings->over;
    char quick[128];
    const char *preload = escape_path(list, list->preload),
               *base = escape_path(list, settings->job_step ? settings->job_step : over->base);
    char *mark = list->text;
    if (settings->job_step)
        add_text(list, "'" JOB_STEP_VARIABLE "=%s'", base);
    else
        add_text(list, "ONWARD_TASK=%s 'ONWARD_DIR=%s' ONWARD_INCARNATION=%lld", over->task, base,
                 (long long)over->incarnation);
    list->count--; /* It is only a part of the word below. */
    const char *daemon = list->dialect->daemon, *quote = "", *folder = "";
    if (list->dialect->is_of_wheel) { /* The PATH has the site's daemon, or none. */
        char *mpirun = escape_path(list, settings->mpirun);
        strrchr(mpirun, '/')[1] = '\0';
        folder = mpirun;
        quote = "'";
    }
    struct words words = words_start(quick, sizeof quick);
    for (int i = 0; i < QUICK_START_COUNT; i++)
        if (quick_variable(settings, i))
            words_add(&words, " %s", quick_start[i].pair);
    add(list, list->dialect->parameter);
    add(list, list->dialect->daemon_command);
    /* A shell would unblock SIGTERM for its child. */
    add_text(list, "%senv %s%s%s%s%s %s%s%s%s", getenv(SHIELD_VARIABLE) ? "exec " : "", mark, quick,
             *preload ? " '" : "", preload, *preload ? "'" : "", quote, folder, daemon, quote);
}

/* Open MPI refuses a choice of interfaces beside the user's exclusion. */
static void add_interfaces(struct list *list, const char *interfaces)
{
    if (*interfaces && !has_argument(list->settings, "btl_tcp_if_exclude") &&
        !getenv("OMPI_MCA_btl_tcp_if_exclude"))
        add_default(list, "--mca", "btl_tcp_if_include", interfaces);
}

/* Hosts behind routers share no network. Open MPI would then try a container bridge too, and hang.
 */
static void exclude_interfaces(struct list *list, const struct command_hosts *over)
{
    char text[TEXT_BYTES / 8];
    if (*over->subnets || !over->private_subnets || !*over->private_subnets ||
        has_argument(list->settings, "btl_tcp_if_include") ||
        getenv("OMPI_MCA_btl_tcp_if_include") || getenv("OMPI_MCA_btl_tcp_if_exclude"))
        return;
    snprintf(text, sizeof text, "lo,%s", over->private_subnets);
    add_default(list, "--mca", "btl_tcp_if_exclude", text);
}

/* mpirun binds no rank by default once it may oversubscribe, so slots are given by --host. */
static void add_mapping(struct list *list, const struct command_settings *settings)
{
    const struct command_hosts *over = settings->over;
    bool is_crowded = settings->rank_count > settings->core_count;
    bool binds = settings->binding == BINDING_AS_GIVEN ||
                 (settings->binding == BINDING_DEFAULT && !is_crowded);
    if (!binds)
        add_all(list, (const char *const[]){"--bind-to", "none"}, 2);
    if (over && settings->seats_file) {
        add_all(list,
                (const char *const[]){"--hostfile", settings->seats_file, "--map-by",
                                      "seq:OVERSUBSCRIBE"},
                4);
        return;
    }
    if (over && !has_argument(settings, "--host"))
        add_hosts(list, "--host", over->hosts, !settings->is_plain);
    if (!binds)
        add_all(list,
                (const char *const[]){"--map-by", over ? "slot:OVERSUBSCRIBE" : ":OVERSUBSCRIBE"},
                2);
    if (binds && !over && is_crowded) {
        add(list, "--host");
        add_text(list, "localhost:%u", settings->rank_count);
    }
}

/* mpirun takes every port that it is given, so each start gets a few from the range's beginning. A
 * job step gets those of the start before. MPI gets the rest. PRRTE names its ports as it names its
 * keepalive. */
static void add_ports(struct list *list, const struct command_hosts *over)
{
    enum { MPIRUN_PORTS = 8, WINDOWS = 25, BEFORE_MPI = MPIRUN_PORTS * WINDOWS };
    char name[COMMAND_PREFIX_BYTES + 32], text[32];
    struct port_range range = {0, 0};
    const char *prefix = list->dialect->keepalive ? list->dialect->keepalive : over->keepalive;
    if (!ports_read(PORTS_VARIABLE, &range) || range.first == 0)
        return;
    snprintf(text, sizeof text, "%u", range.first + BEFORE_MPI + 0u);
    add_default(list, "--mca", "btl_tcp_port_min_v4", text);
    snprintf(text, sizeof text, "%u", range.last - range.first + 1u - BEFORE_MPI);
    add_default(list, "--mca", "btl_tcp_port_range_v4", text);
    add_default(list, "--mca", "btl_tcp_disable_family", "6"); /* IPv6 has other ports. */
    snprintf(name, sizeof name, "%s_dynamic_ipv4_ports", *prefix ? prefix : "oob_tcp");
    if (has_argument(list->settings, name))
        return;
    add(list, list->dialect->parameter);
    add_text(list, "%s", name);
    int64_t window = getpid() + over->incarnation + (list->settings->job_step ? WINDOWS - 1 : 0);
    unsigned first = range.first + (unsigned)(window % WINDOWS) * MPIRUN_PORTS;
    add_text(list, "%u-%u", first, first + MPIRUN_PORTS - 1);
}

/* An agent lasts as long as its daemon, so mpirun would never start the daemons beyond its limit.
 * Beyond the radix, daemons would pass on messages for others. */
static void add_host_limits(struct list *list, uint32_t host_count)
{
    enum { DEFAULT_AGENTS = 128, DEFAULT_RADIX = 64 };
    char text[16];
    snprintf(text, sizeof text, "%u", host_count);
    if (host_count > DEFAULT_AGENTS)
        add_parameter(list, list->dialect->agent_limit, text);
    if (host_count > DEFAULT_RADIX && command_outlives_hosts(list->settings))
        add_parameter(list, "rml_base_radix", text);
}

static void add_place(struct list *list, const struct command_settings *settings)
{
    const struct command_hosts *over = settings->over;
    add_mapping(list, settings);
    add_interfaces(list, over ? over->subnets : "lo");
    if (!over)
        return;
    exclude_interfaces(list, over);
    add_ports(list, over);
    /* Open MPI looks a peer's address up at the first message to it, and hangs if the peer has died
     * on another host. With this parameter MPI_Init looks up all addresses. */
    if (command_recovers_in_place(settings))
        add_default(list, "--mca", "mpi_add_procs_cutoff", "1000000");
    add_parameter(list, "plm", list->dialect->ssh);
    add_parameter(list, list->dialect->agent, over->agent);
    add_parameter(list, list->dialect->no_tree, "1");
    add_host_limits(list, over->hosts->count);
    add_keepalive(list, over);
    add_daemon(list, settings);
}

static size_t text_room(const struct command_settings *settings)
{
    size_t bytes = TEXT_BYTES + (settings->session ? strlen(settings->session) : 0);
    for (uint32_t i = 0; i < settings->program_count; i++)
        bytes += strlen(settings->program[i]) + sizeof RANK_ESCAPE;
    if (settings->guard)
        bytes +=
            (1 + 2 * ESCAPE_BYTES) * (strlen(settings->guard) + strlen(users_preload(settings)));
    if (!settings->over)
        return bytes;
    /* add_daemon() stores each escaped path up to three times. */
    bytes += 3 * ESCAPE_BYTES *
             (strlen(settings->job_step ? settings->job_step : settings->over->base) +
              strlen(settings->mpirun));
    return bytes + strlen(settings->over->agent) + strlen(settings->over->subnets) +
           settings->over->hosts->count * (HOSTS_NAME_BYTES + 16);
}

bool command_recovers_in_place(const struct command_settings *settings)
{
    return !settings->is_plain && !settings->restarts &&
           (!settings->dialect || settings->dialect->has_fault_tolerance);
}

bool command_outlives_hosts(const struct command_settings *settings)
{
    return command_recovers_in_place(settings) && settings->guard;
}

/* Open MPI names its shared memory after a 16-bit hash of the job. Two jobs of a user on one host
 * can therefore open the same files, and corrupt each other's messages. The name of a relocated
 * file has the owner's PID too. Relocation always leads to /dev/shm, so it is left out where Open
 * MPI would use another directory. */
static void add_unique_segments(struct list *list)
{
    static const char *const choices[] = {
        "OMPI_MCA_btl_sm_backing_directory", "OMPI_MCA_btl_vader_backing_directory",
        "OMPI_MCA_osc_sm_backing_directory", "OMPI_MCA_shmem_mmap_relocate_backing_file"};
    for (size_t i = 0; i < sizeof choices / sizeof *choices; i++)
        if (getenv(choices[i]) || has_argument(list->settings, choices[i] + strlen("OMPI_MCA_")))
            return;
    if (access("/dev/shm", W_OK) == 0)
        add_default(list, "--mca", "shmem_mmap_relocate_backing_file", "-1");
}

static void add_open_mpi(struct list *list, const struct command_settings *settings)
{
    if (command_recovers_in_place(settings)) {
        add_all(list, (const char *const[]){"--with-ft", "ulfm"}, 2);
        add_default(list, "--mca", "pml", "ob1");
        if (settings->transports)
            add_default(list, "--mca", "btl", settings->transports);
        add_default(list, "--mca", "coll", COMMAND_SAFE_COLLECTIVES);
        add_default(list, "--mca", "async_mpi_finalize", "1");
        add_parameter(list, "state_base_recoverable", "1");
        add_parameter(list, "state_base_notify_errors", "1");
    }
    /* Each restore waits for these members, and libfabric looks for a device for a second. */
    if (settings->needs_only_tcp && !settings->is_plain) {
        add_default(list, "--mca", "pml", "ob1");
        add_default(list, "--mca", "btl", "^ofi,uct");
    }
    if (settings->session)
        add_parameter(list, list->dialect->session, settings->session);
    if (settings->in_allocation)
        add_parameter(list, "ras", "^slurm,pbs,tm,lsf");
    add_place(list, settings);
    if (!settings->is_plain || settings->rank_count > settings->core_count)
        add_default(list, "--mca", "mpi_yield_when_idle", "1");
    if (!settings->is_plain)
        add_unique_segments(list);
    if (settings->is_root)
        add(list, "--allow-run-as-root");
}

/* MPICH accepts only a program name as its agent, and reads the agent's arguments from a
 * variable. */
static void add_hydra_environment(struct list *list, const struct command_hosts *over)
{
    const char *arguments = over ? strchr(over->agent, ' ') : NULL;
    if (!arguments)
        return;
    add(list, "env");
    add_text(list, "HYDRA_LAUNCHER_EXTRA_ARGS=%s", arguments + 1);
}

/* Hydra passes the environment to all hosts by itself. The agent is declared as rsh, because Hydra
 * would add the option -x for ssh. */
static void add_hydra(struct list *list, const struct command_settings *settings)
{
    const struct command_hosts *over = settings->over;
    if (!over)
        return;
    add_hosts(list, "-hosts", over->hosts, false);
    add(list, "-launcher");
    add(list, "rsh");
    add(list, "-launcher-exec");
    add_text(list, "%.*s", (int)strcspn(over->agent, " "), over->agent);
}

static void add_program(struct list *list, const struct command_settings *settings)
{
    if (settings->parent) {
        add(list, settings->parent);
        add(list, RANK_ELASTIC);
    }
    for (uint32_t i = 0; i < settings->program_count; i++) {
        const char *word = settings->program[i];
        if (settings->parent && (begins_with(word, "--") || begins_with(word, RANK_ESCAPE)))
            add_text(list, RANK_ESCAPE "%s", word);
        else
            add(list, word);
    }
}

int command_build(const struct command_settings *settings, char ***command, struct error *error)
{
    size_t room =
        FIXED_ARGUMENTS + (size_t)settings->mpirun_argument_count + settings->program_count;
    size_t text_bytes = text_room(settings);
    struct list list = {.settings = settings,
                        .dialect = settings->dialect ? settings->dialect : &dialect_prrte,
                        .items = malloc(room * sizeof(char *) + text_bytes),
                        .text_bytes = text_bytes,
                        .preload = ""};
    if (!list.items)
        return error_set(error, ONWARD_ERR_MEMORY, "command line of mpirun: out of memory");
    list.text = (char *)(list.items + room);
    if (list.dialect->is_hydra)
        add_hydra_environment(&list, settings->over);
    else if (settings->guard)
        add_guard(&list, settings->guard);
    add_quick_start(&list, settings);
    add(&list, settings->mpirun);
    if (settings->rank_count > 0) {
        add(&list, "-n");
        add_text(&list, "%u", settings->rank_count - settings->later_ranks);
    }
    (list.dialect->is_hydra ? add_hydra : add_open_mpi)(&list, settings);
    add_all(&list, settings->mpirun_arguments, settings->mpirun_argument_count);
    add_program(&list, settings);
    list.items[list.count] = NULL;
    *command = list.items;
    return ONWARD_OK;
}

void command_keepalive_prefix(const char *mpirun, char *prefix, size_t prefix_bytes)
{
    static const char script[] =
        "info=${OMPI_PRTERUN:-$0}; info=${info%/*}/prte_info\n"
        "[ -x \"$info\" ] || info=prte_info\n"
        "\"$info\" -a 2>/dev/null | grep -o '\"[a-z_]*_keepalive_time\"' | head -n 1";
    static struct captured_result result;
    char *const command[] = {(char *)"sh", (char *)"-c", (char *)script, (char *)mpirun, NULL};
    prefix[0] = '\0';
    if (captured_run(command, info_limit_s, &result, NULL) != ONWARD_OK || result.output[0] != '"')
        return;
    char *end = strstr(result.output, "_keepalive_time");
    if (!end)
        return;
    *end = '\0';
    snprintf(prefix, prefix_bytes, "%s", result.output + 1);
}
