#!/bin/sh
# the shortest story of a job that tells most: Slurm sends it SIGTERM, and it goes back into the queue
# with a checkpoint of its last step and goes on from there; then a node loses power, and it goes on at
# once on the others; it ends COMPLETED with the bits of a run without either
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
export SLURM_SILENT_S=3000
start_slurm 3
reference

hold_end
submit quick -N 3 --ntasks-per-node=1 --requeue --no-kill --open-mode=append <<END
exec onward run --task quick --requeue --detect $silent_s -- '$trial' --alloc --steps $steps
END
await_step 60 quick 50
at_login scancel --signal=TERM "$job"
stopped_well quick
at_once "$job"
await 60 goes_on_from quick "$stopped_at"

lineup_steps quick
before_loss quick
"$lab" kill n2
survives quick 2 memory n2

mark_down n2
release_end
job_ends 90 "$job" COMPLETED 0:0
[ "$(record "$job" Restarts)" = 1 ] || fail "$(record "$job" Restarts) restarts, expected 1"
completed quick
no_steps_lost quick
equal reference quick
nothing_runs n0 n1
