#!/bin/sh
# A program with the block loses no step to a bug, an outage or a preemption.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/slurm/troubles.sh
. "$srcdir/tests/slurm/troubles.sh"
outlives_troubles mpirun troubled_block
nothing_runs
