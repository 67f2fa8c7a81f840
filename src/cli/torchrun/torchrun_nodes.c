/* torchrun_nodes.c - see torchrun_nodes.h. */
#include "cli/torchrun/torchrun_nodes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/say.h"
#include "launch/batch/batch.h"

enum { NUMBER_BYTES = 16 };

struct range {
    uint32_t least, most;
};

static bool is_static(const struct torchrun_options *options)
{
    const char *backend = options->values[TORCHRUN_BACKEND];
    return !options->values[TORCHRUN_STANDALONE] && (!backend || !strcmp(backend, "static"));
}

static struct range read_range(const char *text)
{
    char *end;
    long least = strtol(text, &end, 10), most = *end == ':' ? strtol(end + 1, &end, 10) : least;
    if (*end || least < 1 || most < least || most > LAUNCH_MAX_WORKERS)
        torchrun_refuse("--nnodes %s: expected N or MIN:MAX, from 1 to %d", text,
                        LAUNCH_MAX_WORKERS);
    return (struct range){(uint32_t)least, (uint32_t)most};
}

/* Returns this copy's number if srun has started several, or else -1. */
static long number_in_step(void)
{
    const char *tasks = getenv("SLURM_STEP_NUM_TASKS"), *number = getenv("SLURM_PROCID");
    return tasks && number && atol(tasks) > 1 ? atol(number) : -1;
}

/* Without hosts, a task in a batch job would take those of the job. */
static void stay_here(struct launch_options *launch)
{
    launch->workers = 1;
    if (!launch->hosts.list && batch_now() && !(launch->hosts.list = strdup("localhost")))
        torchrun_refuse("out of memory");
}

/* The nodes of a static rendezvous need not know each other: the ranks meet at rank 0's port. */
static void run_one_node(const struct torchrun_options *options, struct range nodes,
                         struct launch_options *launch, struct passed_options *passed)
{
    static char count[NUMBER_BYTES], zero[] = "0";
    char *rank = options->values[TORCHRUN_NODE_RANK] ? options->values[TORCHRUN_NODE_RANK] : zero;
    if (!strcmp(torchrun_verb, "torchrun"))
        torchrun_refuse(
            "--nnodes %u: all ranks go back to one step, so onward is started once for all nodes: "
            "expected --hosts, --hostfile or a batch job, and no --node-rank",
            nodes.most);
    options_number("--node-rank", rank, 0, nodes.most - 1);
    snprintf(count, sizeof count, "%u", nodes.most);
    options_pass(passed, "--nodes", count);
    options_pass(passed, "--node-rank", rank);
    stay_here(launch);
}

static void run_all_nodes(struct range nodes, struct launch_options *launch)
{
    if (!launch->hosts.list && !batch_now() && nodes.least > 1)
        torchrun_refuse("--nnodes %u: onward is started once for all nodes: expected --hosts, "
                        "--hostfile or a batch job; or on each node --node-rank and --master-addr",
                        nodes.least);
    if (!launch->hosts.list && !batch_now() && nodes.most > 1)
        say("warning: the ranks run on this host alone, and meet no others: name the nodes with "
            "--hosts or --hostfile");
    launch->workers = nodes.most;
    launch->min_workers = launch->min_workers ? launch->min_workers : nodes.least;
    launch->max_workers = launch->max_workers ? launch->max_workers : nodes.most;
}

bool torchrun_place(const struct torchrun_options *options, struct launch_options *launch,
                    struct passed_options *passed)
{
    char *const *values = options->values;
    struct range nodes = read_range(values[TORCHRUN_NNODES] ? values[TORCHRUN_NNODES] : "1");
    bool has_rank = is_static(options) && values[TORCHRUN_NODE_RANK];
    bool has_master =
        is_static(options) &&
        (values[TORCHRUN_MASTER_ADDR] || values[TORCHRUN_MASTER_PORT] || values[TORCHRUN_ENDPOINT]);
    options_pass(passed, "--by-node", NULL);
    if (has_rank)
        options_number("--node-rank", values[TORCHRUN_NODE_RANK], 0, nodes.most - 1);
    if (has_rank && launch->hosts.list && atol(values[TORCHRUN_NODE_RANK]) > 0)
        torchrun_refuse("--node-rank with %s: expected one of them", launch->hosts.option);
    if (!values[TORCHRUN_NNODES] && launch->hosts.list)
        return true;
    if (nodes.most > 1 && number_in_step() > 0)
        return false;
    if (nodes.most == 1)
        stay_here(launch);
    else if (number_in_step() < 0 && !launch->hosts.list &&
             (has_rank || (has_master && !batch_now())))
        run_one_node(options, nodes, launch, passed);
    else
        run_all_nodes(nodes, launch);
    return true;
}

/* An address of IPv6 stands in brackets. */
static void split_endpoint(const char *endpoint, char **address, char **port)
{
    static char copy[HOSTS_NAME_BYTES + NUMBER_BYTES];
    snprintf(copy, sizeof copy, "%s", endpoint);
    char *colon = strrchr(copy, ':');
    *address = copy;
    if (colon && !strchr(colon, ']')) {
        *colon = '\0';
        *port = colon + 1;
    }
}

void torchrun_pass_rendezvous(const struct torchrun_options *options,
                              const struct launch_options *launch, struct passed_options *passed)
{
    char *const *values = options->values;
    char *address = values[TORCHRUN_MASTER_ADDR], *port = values[TORCHRUN_MASTER_PORT];
    if (values[TORCHRUN_ID] && !values[TORCHRUN_STANDALONE])
        options_pass(passed, "--run-id", values[TORCHRUN_ID]);
    if (!is_static(options))
        return;
    if (values[TORCHRUN_ENDPOINT] && *values[TORCHRUN_ENDPOINT])
        split_endpoint(values[TORCHRUN_ENDPOINT], &address, &port);
    if (address && *address == '[') {
        address++;
        address[strcspn(address, "]")] = '\0';
    }
    /* On several hosts rank 0 moves when its host is lost. */
    if (address && launch->workers == 1 && !launch->hosts.option)
        options_pass(passed, "--master-addr", address);
    if (port && options_number("--master-port", port, 0, UINT16_MAX) > 0)
        options_pass(passed, "--master-port", port);
}
