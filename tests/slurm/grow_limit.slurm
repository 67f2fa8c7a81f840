#!/bin/sh
# A growing task starts on the free nodes, and gets the rest later. It exchanges a drained node, and passes the time limit
# of its first job without a stop. With no room to exchange nodes, it stops, and a new job goes on. scancel ends it for good.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/lab/takeover.sh
. "$srcdir/tests/lab/takeover.sh"
# shellcheck source=tests/slurm/grow.sh
. "$srcdir/tests/slurm/grow.sh"
start_slurm 4
other=$(at_login sbatch --parsable -p urgent -w n2,n3 -N 2 -c 2 -o /dev/null --wrap "'sleep 1000'")
await_state 60 "$other" RUNNING
submit_growing 2 3 2
first=$((other + 1))
trains_with grown 2
at_login scancel "$other"
trains_with grown 3
at_login onward drain grown n1 >"$work/drain.log" 2>&1 || fail "drain"
await 120 works_without 3 n1
await 180 is_over $first
trains_with grown 3
[ ! -e "$work/grown/logs/exit.json" ] || fail "the task has stopped on its way"
started_once grown n1
ends_grown

rm -r "$work"/grown*
submit_growing 2 2 1
await 120 test -e "$work/grown/logs/exit.json"
trains_with grown 2
no_steps_lost grown
at_login scancel --name "$(at_login squeue -h -t R -o %j)"
nothing_runs
saved_all grown
has_no_jobs || fail "a cancelled task has submitted a job"
