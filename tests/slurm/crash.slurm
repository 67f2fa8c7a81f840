#!/bin/sh
# srun hides that a node has crashed, but the survivors do not wait for --detect, which is longer than this test.
# Then every process of the job gets SIGTERM, and a C program with onward_keep still saves its newest step.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
export SLURM_SILENT_S=600 SLURM_MORE=KillWait=600
start_slurm 3
submit kept -N 3 --ntasks-per-node=1 --no-kill <<END
exec onward run --task kept --detect 600 --checkpoint 100000 -- kept keep 2000000
END
await_step 90 kept 1
before_loss kept
"$lab" crash n2
await 60 is_logged kept epoch '.incarnation == 1 and .workers == 2'
since "the task goes on"

lineup_steps kept
before_loss kept
at_login scancel "$job"
await 60 status_is kept ".state == \"stopped\" and .checkpoint_step >= $known and .incarnation == 1"
nothing_runs n0 n1
