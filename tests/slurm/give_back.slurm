#!/bin/sh
# a node that is drained is given back: the lineup leaves it, mpirun starts again without it, the job
# shrinks, and the node drains empty while the task goes on; no step is lost, and the bits are equal
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
start_slurm 3
steps=3000
reference

hold_end
submit give -N 3 --ntasks-per-node=1 --no-kill <<END
exec onward run --task give --give-back -- '$trial' --alloc --steps $steps --pause 30000
END
await_step 60 give 50
before_loss give
at_login scontrol update NodeName=n2 State=DRAIN Reason=test
await 90 works_with give 2 # Slurm is asked once a minute
since "the lineup has left n2: $(newest_lineup give)"
# sinfo may take the node for one that still has work until something else changes
is_empty_of_jobs() { at_login scontrol -o show node "$1" | grep -q 'State=IDLE+DRAIN '; }
await 60 is_empty_of_jobs n2
since "n2 is drained, job $job has $(record "$job" NumNodes) nodes: $(record "$job" NodeList)"
[ "$(record "$job" NodeList)" = 'n[0-1]' ] || fail "the job has $(record "$job" NodeList)"
[ "$(events give relaunch)" = 1 ] || fail "$(events give relaunch) starts, expected 1"
await 10 told give 'host n2 was given back to Slurm'
nothing_runs n2
clean_nodes n2
[ -z "$(ls "$work"/slurm_job_* 2>/dev/null)" ] || fail "scontrol's scripts are left"
release_end
job_ends 150 "$job" COMPLETED 0:0
no_steps_lost give
equal reference give
nothing_runs
