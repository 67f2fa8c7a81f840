/* host_main.c - onward-host, the batch system's helper on a host of the job.
 *
 *     onward-host reach HOST COMMAND...    runs the command on a host of the job, as ssh would
 *     onward-host outputs NODE RUN         puts a complete line's outputs back on this node's disk
 *
 * Each batch system has further verbs of its own (struct batch_system). */
#include <stdlib.h>
#include <string.h>

#include "base/say.h"
#include "core/place.h"
#include "launch/batch/batch.h"
#include "launch/hosts/link.h"
#include "launch/outputs/line_files.h"

enum { UNREACHED = 255 }; /* as ssh exits */

/* Slurm removes a failed node from the job for good, and would refuse every job step there. */
static bool has_left_job(const char *host)
{
    const struct batch_system *batch = batch_now();
    struct hosts hosts = {.list = NULL};
    if (!batch || !batch->remaining_hosts || batch->remaining_hosts(&hosts, NULL) != ONWARD_OK)
        return false;
    bool is_there = false;
    for (uint32_t i = 0; i < hosts.count; i++)
        is_there |= place_same_host(hosts.list[i].name, host);
    hosts_clear(&hosts);
    if (!is_there)
        say("%s is no node of job %s of %s any more", host, batch_job(), batch->name);
    return !is_there;
}

static void print_warning(void *context, const char *text)
{
    (void)context;
    printf("onward: warning: %s\n", text);
}

static int put_outputs_back(const char *node, const char *run)
{
    struct error error;
    struct line_call call = {.action = LINE_ON_NODE,
                             .run_directory = run,
                             .is_complete = true,
                             .node = atoi(node),
                             .tell = print_warning};
    return line_files_call(call, &error) == ONWARD_OK ? 0 : say_error(&error);
}

int main(int argc, char **argv)
{
    int exit_code;
    if (argc == 4 && !strcmp(argv[1], "outputs"))
        return put_outputs_back(argv[2], argv[3]);
    if (argc > 2 && !strcmp(argv[1], "reach") && getenv(LINK_CHECKS_JOB) && has_left_job(argv[2]))
        return UNREACHED;
    if (batch_run_helper(argc, argv, &exit_code))
        return exit_code;
    say("onward-host: expected to be started by onward, in a job of a batch system");
    return EXIT_USAGE;
}
