#!/bin/sh
# Jobs with a spare node. The script's node is lost, and the script's last command still runs, once. A job without --no-kill
# is warned, since this site lets no job shrink. So is one with srun before onward, which goes back into the queue before Slurm kills its step.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/mpi/lib/torchrun.sh
. "$srcdir/tests/mpi/lib/torchrun.sh"
export STEPS=40 SLURM_MORE='KillWait=30
SchedulerParameters=bf_interval=3,sched_interval=1,batch_sched_delay=0,disable_job_shrink'
start_slurm 3
under_torchrun

lose() { # NAME NODE DIRECTIVE PREFIX
    mkdir "$outputs/$1"
    echo 1 >"$CUES/slow"
    touch "$CUES/wait.$STEPS"
    submit "$1" -N 3 --ntasks-per-node=1 -c 2 --open-mode=append <<END
$3
cd '$outputs/$1'
export PYTHON_EXEC='$python' PYTHONPATH='$PYTHONPATH' PYTHONDONTWRITEBYTECODE=1 CUES='$CUES' STEPS=$STEPS GLOO_SOCKET_IFNAME=eth0
$4 onward torchrun --requeue --nnodes 2 --nproc-per-node 1 '$script'
echo "last \$?" >>trace
END
    await_step 300 "train-$job" 5
    [ -z "$4" ] || touch "$work/patient" # A real Slurm leaves onward minutes for its save, and the lab only seconds.
    "$lab" crash "$2"
    [ -z "$4" ] || await 120 grep -q 'goes back into the queue' "$work/$1.log"
    rm -f "$work/patient"
    await 120 node_is "$2" down
    rm "$CUES/slow" "$CUES/wait.$STEPS"
    await 300 is_pending "$job"
    "$slurm" boot "$2"
    at_once "$job"
    job_ends 300 "$job" COMPLETED 0:0
    [ "$(cat "$outputs/$1/trace")" = 'last 0' ] || fail "$1: the last command: $(cat "$outputs/$1/trace")"
    for file in log.0 log.1; do cmp "$outputs/plain/$file" "$outputs/$1/$file" || fail "$1: $file differs"; done
}

lose script n0 '#SBATCH --no-kill' ''
grep -q 'it is skipped' "$work/script.log" || fail "the successor has not completed the line"
! grep 'warning.*no-kill' "$work/script.log" || fail "a needless warning"
lose killed n1 '' ''
grep -q "warning: the job script has no .#SBATCH --no-kill" "$work/killed.log" || fail "no warning"
lose behind n1 '#SBATCH --no-kill' srun
grep -q 'warning: Slurm kills this srun' "$work/behind.log" || fail "no warning of srun"
nothing_runs
