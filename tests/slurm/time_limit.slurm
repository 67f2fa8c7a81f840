#!/bin/sh
# a job reaches its time limit: it knows that by itself, writes a checkpoint in time, goes back into the
# queue, and goes on from that very step in the next allocation, which has fewer nodes; it ends
# COMPLETED
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
start_slurm 3
steps=1200
reference

# one minute is the shortest limit there is
submit limit -N 2-3 --ntasks-per-node=1 --time=1 --requeue --no-kill --open-mode=append <<END
exec onward run --task limit --requeue -- '$trial' --alloc --steps $steps --pause 60000
END
await_step 60 limit 20
at_login onward status limit | grep -q '^stops  *in .*before the job.s time is over' || fail "no end is known"
stopped_well limit
told limit 's are left of the time of the job' || fail "not for the end of the time"
at_login scontrol update NodeName=n2 State=DRAIN Reason=test
at_login scontrol update "JobId=$job" TimeLimit=10
at_once "$job"
await 60 goes_on_from limit "$stopped_at"
[ "$(last_opening limit | field workers)" = 2 ] || fail "not on two nodes: $(last_opening limit)"
job_ends 240 "$job" COMPLETED 0:0
[ "$(record "$job" Restarts)" = 1 ] || fail "$(record "$job" Restarts) restarts, expected 1"
grep -q "job $job goes back into the queue" "$work/limit.log" || fail "it did not say that it goes back"
completed limit
equal reference limit
nothing_runs
