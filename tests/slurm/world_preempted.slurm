#!/bin/sh
# A program with onward_world.h and its own handlers loses no step when Slurm preempts, signals or cancels its job.
# Its ranks on all nodes outlast the signal. WAYS lists the ways to try.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/slurm/preempted.sh
. "$srcdir/tests/slurm/preempted.sh"
for way in ${WAYS:-preempt all cancel}; do
    submit fixed -N 3 --ntasks-per-node=1 -c 2 --no-kill --requeue --open-mode=append <<END
export ONWARD_LOCAL_STEPS=100000
exec onward run --task fixed --requeue --detect $patient_s --checkpoint 100000 -- worldly gentle '$work/hurry'
END
    strike fixed "$way"
    [ "$(events fixed relaunch)" = 0 ] || fail "$way: the ranks have died"
done
