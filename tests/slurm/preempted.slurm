#!/bin/sh
# A Python loop and a program with shards lose no step when Slurm preempts, signals, requeues or cancels their job.
# WAYS lists the ways to try; each strikes at a random moment.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/lab/resident.sh
. "$srcdir/tests/lab/resident.sh"
# shellcheck source=tests/mpi/lib/steady.sh
. "$srcdir/tests/mpi/lib/steady.sh"
# shellcheck source=tests/slurm/preempted.sh
. "$srcdir/tests/slurm/preempted.sh"
for way in ${WAYS:-preempt warn all requeue cancel}; do
    begin loop "$steady"
    strike loop "$way"
    saved_all loop
    begin shards "$srcdir/tests/mpi/sharded/kept_shards.py"
    strike shards "$way"
done
touch "$work/loop.end"
begin loop "$steady"
job_ends 90 "$job" COMPLETED 0:0
is_undisturbed loop
