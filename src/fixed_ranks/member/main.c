/* main.c - onward-torchrun: one member of a task with fixed ranks. It runs the script of one rank
 * (doc/developers/scripts.md), or serves its host's ranks of a job step (job-steps.md there). */
#include "base/descriptors.h"
#include "base/say.h"
#include "fixed_ranks/command/rank_options.h"
#include "fixed_ranks/member/member.h"
#include "runtime/state/host_room.h"
#include "runtime/state/state.h"
#include "runtime/verify/verify.h"

static int take_part(struct onward_options *options, struct rank_processes *processes,
                     struct served_ranks served)
{
    struct onward *ow;
    options->subtask_count = served_total(&served, (uint32_t)options->fixed_ranks);
    options->step_count = ONWARD_UNTIL_FINISH;
    options->wants_finish = true;
    options->wants_ft = false;
    options->program = "torchrun";
    if (options->host_failures == CADENCE_AUTO) /* A restart costs more than a few steps. */
        options->host_failures = 0;
    int code = onward_open(MPI_COMM_NULL, options, &ow);
    if (code != ONWARD_OK) {
        say("%s", onward_text(NULL));
        return code;
    }
    ow->served = served;
    verify_release(ow); /* No second worker has a rank's state, so nothing can be compared. */
    if (!onward_is_controller(ow))
        host_room_clear(ow, 0);
    struct member *member = member_open(ow, processes);
    if (onward_is_controller(ow)) {
        onward_control(ow);
    } else if (member_await_role(member)) {
        (void)checkpoint_may_thread(); /* This loads HDF5, which would count as a copy's cost. */
        member_work(member);
    }
    return onward_close(ow);
}

int main(int argc, char **argv)
{
    struct rank_settings settings;
    struct onward_options options;
    struct rank_processes processes;
    struct served_ranks served = {0};
    struct error error;
    onward_options_init(&options);
    if (options.fixed_ranks <= 0) {
        say("onward-torchrun: expected to be started by `onward torchrun'");
        return EXIT_USAGE;
    }
    if (rank_options_read(argc, argv, &options, &settings, &error) != ONWARD_OK ||
        rank_processes_open(&processes, &settings, &error) != ONWARD_OK ||
        (processes.is_of_step &&
         step_rank_read_served(&served, (uint32_t)options.fixed_ranks, &error) != ONWARD_OK))
        return say_error(&error);
    if (served.rank_count > 0)
        descriptors_allow(JOB_STEP_MAX_MEMBER_RANKS * JOB_STEP_RANK_DESCRIPTORS);
    int code = take_part(&options, &processes, served);
    rank_processes_close(&processes);
    return onward_exit_code(code);
}
