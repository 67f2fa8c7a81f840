#!/bin/sh
# A node loses power, and nobody tells Slurm. The job does not wait until Slurm has noticed: as many workers as before go on
# at once, with the spares. It ends COMPLETED with the bits of a run without the loss.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
export SLURM_SILENT_S=90
start_slurm 3
reference

hold_end
submit spare -N 3 --ntasks-per-node=2 --no-kill <<END
exec onward run --task spare --spares 2 --detect $silent_s -- '$trial' --alloc --steps $steps
END
await_step 90 spare 100
before_loss spare
"$lab" kill n1
survives spare 4 memory n1
lineup_steps spare
since "Slurm says n1 is $(at_login sinfo -h -n n1 -o %T | head -n 1), job $job is $(record "$job" JobState)"
release_end
job_ends 300 "$job" COMPLETED 0:0
completed spare
equal reference spare
nothing_runs n0 n2

"$slurm" boot n1
await 60 node_is n1 idle
