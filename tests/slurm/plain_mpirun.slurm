#!/bin/sh
# A plain mpirun on two nodes saves its step at a preemption and at scancel. Its ranks have a quarter of a second for that, so this runs alone.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/slurm/troubles.sh
. "$srcdir/tests/slurm/troubles.sh"
repeated_steps=3 # They fit between the SIGTERM and the kill.
command='exec mpirun --with-ft ulfm -n 3 --map-by node:OVERSUBSCRIBE --mca mpi_yield_when_idle 1 troubled'

begin preempted hold 30 "$command"
preempt

begin cancelled hold 30 "$command"
reach_step 40
at_login scancel "$job"
await 100 is_over "$job"
rm "$cues/hold"
again "$command"
ends_right
nothing_runs
