#!/bin/sh
# What a site does to a job's time: it suspends the job, forbids a requeue, and forbids ptrace.
# Each job keeps all its steps, and none of their scripts goes on to its next line too early.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
export SLURM_MORE=OverTimeLimit=30 # Only onward ends an allocation.
start_slurm 4
line="onward run --requeue --detect $silent_s -- '$trial' --alloc --steps 100000 --pause 100000"

submit suspended -N 2 --ntasks-per-node=1 --time=60 --no-kill <<END
$line
touch too-early
END
suspended=$job
await_step 60 "trial-$suspended" 5
heard_of_limits() { [ "$(grep -c 'time limit has changed' "$work/suspended.log")" -ge "$1" ]; }
ends_in 50 "$suspended"
resume_at=$(($(date +%s) + 50))
await 60 heard_of_limits 1
at_login scontrol suspend "$suspended"

# Only one process can trace the shell, so the second line must stop before the warning.
submit untraced -N 1 -w n2 -n 2 --time=60 <<END
#SBATCH --signal=B:USR1@40
onward mpirun --requeue -n 1 sh -c 'touch traced; until [ -e second-runs ]; do sleep 0.2; done' &
until [ -e traced ]; do sleep 0.1; done
$line
touch too-early
END
untraced=$job
await_step 60 "trial-$untraced" 5
touch "$work/second-runs"
# No signal tells onward of this limit, so its own question within the next minute has to find it.
at_login scontrol update "JobId=$untraced" EndTime=now+180

submit forbidden -n 2 -N 1 -w n3 --time=50 --no-requeue <<END
$line
touch too-early
END
await_step 60 "trial-$job" 5
grep -q "job $job may not be requeued, so onward submits" "$work/forbidden.log" || fail "no warning at the start"
at_login scancel --signal=USR2 "$job"
stopped_well "trial-$job"
await 90 goes_on_from "trial-$job" "$stopped_at"
next=$(sed -n 's/.*is submitted again, as job //p' "$work/forbidden.log")
[ "$(record "$next" TimeLimit) $(record "$next" NumTasks)" = '00:50:00 2' ] || fail "job $next asks for other resources"
at_login scancel "$next"

# The end that onward knows passes while the job is suspended. At the resume, Slurm gives the job the rest of its limit.
until [ "$(date +%s)" -gt $resume_at ]; do sleep 1; done
at_login scontrol update "JobId=$suspended" TimeLimit=60
at_login scontrol resume "$suspended"
await 60 heard_of_limits 2
await_step 60 "trial-$suspended" $(($(step_of "trial-$suspended") + 50))
has_state "$suspended" RUNNING || fail "the suspended job has not used its time"
ends_in 15 "$suspended"

for job in $suspended $untraced; do
    await 180 is_pending "$job"
    stopped_well "trial-$job"
    told "trial-$job" 's are left of the time' || fail "job $job has not followed its limit"
    at_login scancel "$job"
done
! is_logged "trial-$suspended" relaunch true || fail "the suspension was taken for a loss"
! grep SIGUSR1 "$work/untraced.log" || fail "the task has not stopped before the warning"
[ ! -e "$work/too-early" ] || fail "a script has run its next line"
nothing_runs
