#!/bin/sh
# what Slurm does to running jobs: scancel --signal=TERM, which reaches the daemons but not the script,
# on one node (quick.slurm has several); a preemption; scancel. Each time the task stops with a checkpoint of its
# last step or can be resumed, and goes on; nothing is left running
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
export SLURM_GRACE_S=600
start_slurm 2
reference

begin() { # TASK OPTION...
    task=$1
    shift
    hold_end
    submit "$task" --requeue --no-kill --open-mode=append "$@" <<END
exec onward run --task $task --requeue --detect $patient_s -- '$trial' --alloc --steps $steps
END
    await_step 60 "$task" 50
}
ends_equal() {
    release_end
    job_ends 150 "$job" COMPLETED 0:0
    [ "$(record "$job" Restarts)" -ge 1 ] || fail "$(record "$job" Restarts) restarts, expected 1"
    equal reference "$1"
}

begin single -N 1 --ntasks-per-node=2
at_login scancel --signal=TERM "$job"
stopped_well single
at_once "$job"
await 60 goes_on_from single "$stopped_at"
ends_equal single

begin preempted -N 2 --ntasks-per-node=2
preempted=$job
submit urgent -p urgent -N 2 --ntasks-per-node=2 <<END
true
END
job_ends 90 "$job" COMPLETED 0:0
job=$preempted
stopped_well preempted
at_once "$job"
await 60 goes_on_from preempted "$stopped_at"
ends_equal preempted

begin cancelled -N 2 --ntasks-per-node=1
at_login scancel "$job"
await 60 is_over "$job" # it may have had the time to stop with a checkpoint
case "$(record "$job" JobState) $(record "$job" ExitCode)" in
'CANCELLED 0:15' | 'CANCELLED 75:0') ;;
*) fail "cancelled, it ended $(record "$job" JobState) $(record "$job" ExitCode)" ;;
esac
nothing_runs
release_end
not_completed cancelled
"$onward" resume -n 2 cancelled >"$work/resumed.log" 2>&1 || fail "resume: $?"
equal reference cancelled
