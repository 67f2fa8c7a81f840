#!/bin/sh
# A program with onward.h loses no step to a bug, an outage or a preemption. NaN ends its requeues, and a lack of memory is named.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/slurm/troubles.sh
. "$srcdir/tests/slurm/troubles.sh"
outlives_troubles run troubled

begin nan hold 30 exec onward run --requeue --task nan troubled
cue nan 35
reach_step 40
at_login scancel --signal=TERM --full "$job"
job_ends 300 "$job" FAILED 75:0
said 'holds NaN since step .*, so the job is not requeued'

memory=400
begin memory memory 40 onward run --task memory --max-restarts 1 troubled
await 300 is_over "$job"
said 'task memory failed .*for lack of memory; the limit there is 400 MiB'
said 'Slurm ends the job as OUT_OF_MEMORY even if the task completes'
said 'step 40 is saved'
! grep -q 'had [0-9]* failure\|quarantined' "$work/memory.log" || fail "a host is blamed for a lack of memory"
[ "$(record "$job" Restarts)" = 0 ] || fail "a lack of memory has requeued the job"
nothing_runs
