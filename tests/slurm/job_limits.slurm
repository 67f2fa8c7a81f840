#!/bin/sh
# What a site does to a job's time: it suspends the job, shortens its limit, forbids a requeue, and forbids ptrace.
# Each job keeps all its steps, and none of their scripts goes on to its next line too early.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
start_slurm 3
line="onward run --requeue -- '$trial' --alloc --steps 100000 --pause 20000"

submit suspended -N 2 --ntasks-per-node=1 --time=1 --no-kill <<END
$line
touch too-early
END
suspended=$job
submit forbidden -n 2 -N 1 --time=5 --no-requeue <<END
$line
touch too-early
END
await_step 60 "trial-$suspended" 20
at_login scontrol suspend "$suspended"
resume_at=$(($(date +%s) + 55))

await_step 60 "trial-$job" 20
grep -q "job $job may not be requeued, so onward submits" "$work/forbidden.log" || fail "no warning at the start"
at_login scancel --signal=USR2 "$job"
stopped_well "trial-$job"
await 90 goes_on_from "trial-$job" "$stopped_at"
next=$(sed -n 's/.*is submitted again, as job //p' "$work/forbidden.log")
[ "$(record "$next" TimeLimit) $(record "$next" NumTasks)" = '00:05:00 2' ] || fail "job $next asks for other resources"
at_login scancel "$next"

# The first limit passes while the job is suspended.
until [ "$(date +%s)" -gt $resume_at ]; do sleep 1; done
at_login scontrol resume "$suspended"
sleep 8
has_state "$suspended" RUNNING || fail "the suspended job has not used its time"
stopped_well "trial-$suspended"
await 60 is_pending "$suspended"
! is_logged "trial-$suspended" relaunch true || fail "the suspension was taken for a loss"
at_login scancel "$suspended"

submit shortened -N 1 -n 2 --time=3 <<END
$line
touch too-early
END
shortened=$job
# Only one process can trace the shell, so the second line must stop before the warning.
submit untraced -N 1 -n 2 --time=2 <<END
#SBATCH --signal=B:USR1@40
onward mpirun --requeue -n 1 sh -c 'touch traced; sleep 5' &
until [ -e traced ]; do sleep 0.1; done
$line
touch too-early
END
await_step 60 "trial-$shortened" 20
at_login scontrol update "JobId=$shortened" TimeLimit=1
for job in $job $shortened; do
    await 120 is_pending "$job"
    stopped_well "trial-$job"
    at_login scancel "$job"
done
told "trial-$shortened" 's are left of the time' || fail "the new limit was not followed"
! grep SIGUSR1 "$work/untraced.log" || fail "the task has not stopped before the warning"
[ ! -e "$work/too-early" ] || fail "a script has run its next line"
nothing_runs
