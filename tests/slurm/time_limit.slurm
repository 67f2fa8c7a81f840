#!/bin/sh
# A job knows its time limit, and follows it when the site shortens it. The job writes a checkpoint before the end, and goes back
# into the queue. It goes on from that very step in the next allocation, which has fewer nodes, and ends COMPLETED.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
export SLURM_MORE=OverTimeLimit=30 # Only onward ends the allocation.
start_slurm 3
reference

hold_end
submit limit -N 2-3 --ntasks-per-node=1 --time=60 --requeue --no-kill --open-mode=append <<END
exec onward run --task limit --requeue --detect $patient_s -- '$trial' --alloc --steps $steps
END
await_step 60 limit 20
at_login onward status limit | grep -q '^stops  *in .*before the job.s time is over' || fail "no end is known"
ends_in 20 "$job"
stopped_well limit
told limit 's are left of the time limit' || fail "not for the end of the time"
texts limit | grep -q '[1-9][0-9]* s are left of the time' || fail "it has stopped only after the end"
await 60 is_pending "$job"
at_login scontrol update NodeName=n2 State=DRAIN Reason=test
at_login scontrol update "JobId=$job" TimeLimit=10
at_once "$job"
await 60 goes_on_from limit "$stopped_at"
[ "$(last_opening limit | field workers)" = 2 ] || fail "not on two nodes: $(last_opening limit)"
release_end
job_ends 240 "$job" COMPLETED 0:0
[ "$(record "$job" Restarts)" = 1 ] || fail "$(record "$job" Restarts) restarts, expected 1"
grep -q "job $job goes back into the queue" "$work/limit.log" || fail "it did not say that it goes back"
completed limit
equal reference limit
nothing_runs
