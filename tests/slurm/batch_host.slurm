#!/bin/sh
# The node of the job script loses power, and the launcher with it. Another node takes over within the same job, and
# writes on into the job's file. The job ends COMPLETED, so that a job with `afterok' runs. After such a takeover,
# `onward stop' and scancel leave nothing behind, for a C program too.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/lab/takeover.sh
. "$srcdir/tests/lab/takeover.sh"
export SLURM_SILENT_S=3000 SLURM_MORE=KillWait=30 # A successor stays until Slurm kills it.
start_slurm 3

lose_script() { # TASK PROGRAM...
    task=$1
    shift
    submit "$task" -N 2-3 --ntasks-per-node=1 --requeue --no-kill --open-mode=append <<END
export PYTHONPATH='$PYTHONPATH' PYTHONDONTWRITEBYTECODE=1
exec onward run --task $task --requeue --detect $silent_s --checkpoint 100000 -- $*
END
    await_step 90 "$task" 20
    before_loss "$task"
    "$lab" kill n0
    await 90 status_is "$task" '.state == "running" and .workers == 2'
    since "$task goes on"
    mark_down n0
    await 120 node_is n0 down
    await_step 60 "$task" $(($(step_of "$task") + 3))
}
recover() {
    nothing_runs n1 n2
    "$slurm" boot n0
    for node in $nodes; do await 120 node_is "$node" idle; done
}

lose_script batch $python "$steady" "$work/batch"
next=$(at_login sbatch --parsable -o /dev/null "--dependency=afterok:$job" --wrap true)
touch "$work/batch.end"
at_once "$job"
job_ends 150 "$job" COMPLETED 0:0
job_ends 60 "$next" COMPLETED 0:0
grep -q 'the training is over' "$work/batch.log" || fail "the job's file lacks the last output"
started_once batch n1 n2
is_undisturbed batch
recover

lose_script cancelled $python "$steady" "$work/cancelled"
at_login scancel "$job"
recover
saved_all cancelled

lose_script stopped "$trial" --alloc --steps 100000 --pause 20000
no_steps_lost stopped
at_login onward stop stopped >"$work/stop.log" 2>&1 || fail "stop"
await_state 90 "$job" CANCELLED
nothing_runs n1 n2
