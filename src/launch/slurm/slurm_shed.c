/* slurm_shed.c - takes dead nodes out of the job, before Slurm marks them down.
 *
 * Slurm ends a job without --no-kill at that moment, and nobody can add the option to a running
 * job. But its owner may shrink it. That cannot be undone, so a silent keeper is not reason enough:
 * the node's slurmd must accept no connection either, or Slurm must have missed it too. */
#include <netdb.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/match.h"
#include "base/process/child.h"
#include "base/say.h"
#include "launch/slurm/slurm.h"
#include "launch/slurm/slurm_ask.h"
#include "launch/slurm/slurm_script.h"

enum { MOST_ROUNDS = 30 };

static const double query_limit_s = 15, connect_s = 4, pause_s = 15;

struct probe {
    bool is_settled; /* The job has lost the node, or has to keep it. */
    bool is_missed;  /* by Slurm */
    bool has_warned;
    int socket; /* on its way to the node's slurmd, or -1 */
};

/* The sweep after a restart of mpirun spares a process without ONWARD_INCARNATION, as this one is.
 */
void slurm_shed_hosts(const struct places *places, const struct hosts *lost,
                      enum batch_shedding need)
{
    static struct child helper;
    struct error error;
    if (helper.pid > 0) {
        child_signal(&helper, SIGKILL);
        child_finish(&helper, 1);
        child_close(&helper);
        helper.pid = 0;
    }
    char *list = lost->count > 0 && need != SHED_NOTHING ? hosts_text(lost) : NULL;
    const char *const arguments[] = {places->program, "shed", list,
                                     need == SHED_TO_RESTART ? "urgent" : NULL, NULL};
    const struct child_plan plan = {.arguments = (char *const *)arguments,
                                    .input = CHILD_NULL,
                                    .output = CHILD_NULL,
                                    .error_output = CHILD_INHERIT};
    if (list && child_launch(&helper, &plan, &error) == ONWARD_OK)
        child_spare(helper.pid);
    else if (list)
        say("warning: job %s keeps its lost nodes: %s", slurm_job_name(), error.text);
    free(list);
}

/* Slurm lets no job give up the node of its script. With PrivateData=nodes it shows no node, but
 * tells its address since 23.11. Otherwise the node's name has to do. */
static void begin_probe(const char *node, struct probe *probe)
{
    static const char script[] =
        "value() { sed -n \"s/.*\\<$1 *= *\\([^ ]*\\).*/\\1/p\"; }\n"
        "job=$(squeue -h -j \"$1\" -o '%B %N') || exit\n"
        "[ \"${job% *}\" != \"$2\" ] && scontrol show hostnames \"${job#* }\" | grep -qxF \"$2\" "
        "|| exit 0\n"
        "node=$(scontrol show node \"$2\" 2>&1) || case $node in\n"
        "*'ermission denied'*) node=\"NodeAddr=$2 $(scontrol getaddrs \"$2\" 2>/dev/null |\n"
        "  sed -En 's/^[^ ]*: \\[?([^]]*)]?:([0-9]+)$/NodeAddr=\\1 Port=\\2/p')\" ;;\n"
        "*) exit 1 ;;\n"
        "esac\n"
        "port=$(echo \"$node\" | value Port)\n"
        "echo \"$node\" | value NodeAddr\n"
        "echo \"${port:-$(scontrol show config | value SlurmdPort)}\"\n"
        "echo \"$node\" | value State";
    static struct captured_result result;
    const char *const command[] = {"sh", "-c", script, "sh", slurm_job_name(), node, NULL};
    char name[HOSTS_NAME_BYTES], port[8];
    struct addrinfo *address;
    probe->socket = -1;
    probe->is_missed = false;
    if (probe->is_settled || !slurm_ask((char *const *)command, query_limit_s, &result))
        return;
    probe->is_settled = !*result.output;
    probe->is_missed = strstr(result.output, "NOT_RESPONDING") != NULL;
    if (sscanf(result.output, "%255s %7s", name, port) != 2)
        return;
    int failure = getaddrinfo(name, port, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &address);
    if (failure && !probe->is_missed && !probe->has_warned)
        say("warning: job %s keeps the silent node %s for now, since its address is unknown (%s): "
            "expected `#SBATCH --no-kill'",
            slurm_job_name(), node, gai_strerror(failure));
    probe->has_warned |= failure != 0;
    if (failure)
        return;
    probe->socket = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (probe->socket >= 0) /* end_probe reads the result. */
        (void)connect(probe->socket, address->ai_addr, address->ai_addrlen);
    freeaddrinfo(address);
}

/* Returns whether the node is dead. */
static bool end_probe(const struct probe *probe)
{
    struct sockaddr_storage peer;
    if (probe->socket < 0)
        return probe->is_missed;
    bool answers =
        getpeername(probe->socket, (struct sockaddr *)&peer, &(socklen_t){sizeof peer}) == 0;
    close(probe->socket);
    return probe->is_missed || !answers;
}

/* Returns false if another attempt may succeed, as when a second line has just shrunk the job. A
 * job that waits would take the list for the nodes that it must have. */
static bool give_up(const char *node)
{
    static const char *const refusals[] = {"not supported", "ermission denied", NULL};
    struct error error;
    const char *state = slurm_ask_state();
    if (!state || strcmp(state, "RUNNING") != 0)
        return false;
    if (slurm_give_host(NULL, node, &error) == ONWARD_OK)
        say("job %s goes on without the dead node %s", slurm_job_name(), node);
    else if (!contains_any(error.text, refusals))
        return false;
    else if (!slurm_has_no_kill())
        say("warning: Slurm will end job %s for the dead node %s: expected `#SBATCH --no-kill' "
            "(%s)",
            slurm_job_name(), node, error.text);
    return true;
}

/* A job with --no-kill keeps its nodes, since they may return in time. */
int slurm_shed(const char *list, bool is_urgent)
{
    struct hosts lost = {.list = NULL};
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (!slurm_job() || hosts_parse_list(list, "shed", &lost, NULL) != ONWARD_OK)
        return EXIT_USAGE;
    static struct probe probes[HOSTS_MAX];
    bool is_done = !is_urgent && slurm_has_no_kill();
    for (int round = 0; !is_done && round < MOST_ROUNDS; round++) {
        sleep_s(round > 0 ? pause_s : 0);
        for (uint32_t i = 0; i < lost.count; i++)
            begin_probe(lost.list[i].name, &probes[i]);
        sleep_s(connect_s);
        is_done = true;
        for (uint32_t i = 0; i < lost.count; i++) {
            if (end_probe(&probes[i]))
                probes[i].is_settled = give_up(lost.list[i].name);
            is_done &= probes[i].is_settled;
        }
    }
    hosts_clear(&lost);
    return 0;
}
