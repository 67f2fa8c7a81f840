/* host_main.c - onward-host, the batch system's helper on a host of the job.
 *
 *     onward-host reach HOST COMMAND...    runs the command on a host of the job, as ssh would
 *
 * Each batch system has further verbs of its own (struct batch_system). */
#include <stdlib.h>
#include <string.h>

#include "base/say.h"
#include "core/place.h"
#include "launch/batch/batch.h"
#include "launch/hosts/link.h"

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

int main(int argc, char **argv)
{
    int exit_code;
    if (argc > 2 && !strcmp(argv[1], "reach") && getenv(LINK_CHECKS_JOB) && has_left_job(argv[2]))
        return UNREACHED;
    if (batch_run_helper(argc, argv, &exit_code))
        return exit_code;
    say("onward-host: expected to be started by onward, in a job of a batch system");
    return EXIT_USAGE;
}
