#!/bin/sh
# A Python loop and a program with shards lose no step when Slurm preempts, signals, requeues or cancels their job.
# WAYS lists the ways to try; each strikes at a random moment.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/lab/resident.sh
. "$srcdir/tests/lab/resident.sh"
# shellcheck source=tests/mpi/lib/steady.sh
. "$srcdir/tests/mpi/lib/steady.sh"
LAB_LIFE_S=3000
export SLURM_MORE=KillWait=30
start_slurm 3

begin() { # TASK PROGRAM
    submit "$1" -N 3 --ntasks-per-node=1 -c 2 --no-kill --requeue --open-mode=append <<END
export PYTHONPATH='$PYTHONPATH' PYTHONDONTWRITEBYTECODE=1
exec onward run --task $1 --requeue --checkpoint 100000 -- $python '$2' '$work/$1'
END
}
strike() { # TASK WAY
    await 90 status_is "$1" '.state == "running" and .workers == 3 and .step > .checkpoint_step + 3'
    sleep "0.$(shuf -i 100-999 -n 1)"
    before_loss "$1"
    case $2 in
    preempt) at_login sbatch -Q -p urgent -N 3 -c 2 -o /dev/null --wrap true ;;
    warn) at_login scancel --batch --signal=USR1 "$job" ;;
    all) at_login scancel --full --signal=TERM "$job" ;;
    requeue) at_login scontrol requeue "$job" ;;
    cancel) at_login scancel "$job" ;;
    esac
    await 60 status_is "$1" ".state == \"stopped\" and .checkpoint_step >= $known"
    since "$1, $2: step $(status_of "$1" checkpoint_step) is saved"
    [ "$2" = cancel ] || { await 100 is_pending "$job" && at_login scancel "$job"; }
    nothing_runs
}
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
