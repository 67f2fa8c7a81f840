#!/bin/sh
# A job script without `exec' has two lines of onward and a last command. Its shell gets a warning, and its one node is
# preempted. The first line and the last command run once, and the second line loses no step.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
export SLURM_GRACE_S=3000
start_slurm 1
reference

hold_end
submit lines -N 1 -n 2 --open-mode=append <<END
trap 'echo trapped' TERM
onward mpirun --requeue -n 1 sh -c 'echo first >>trace' --port \$\$
onward run --requeue --detect $patient_s --hosts localhost:2 -- '$trial' --alloc --steps $steps
echo "last \$?" >>trace
END
task=trial-$job
await_step 60 "$task" 20
at_login scancel --batch --signal=USR1 "$job"
stopped_well "$task"
at_once "$job"
await 60 goes_on_from "$task" "$stopped_at"

# Only job steps hear that the grace time begins, and it is longer than this wait.
at_login sbatch -Q -p urgent -n 2 -o /dev/null --wrap true
await 60 is_pending "$job"
stopped_well "$task" 2
release_end
at_once "$job"
job_ends 90 "$job" COMPLETED 0:0
[ "$(paste -sd, "$work/trace")" = 'first,last 0' ] || fail "the script's lines: $(cat "$work/trace")"
[ "$(record "$job" Restarts)" = 2 ] || fail "$(record "$job" Restarts) restarts, expected 2"
no_steps_lost "$task"
equal reference "$task"
nothing_runs
