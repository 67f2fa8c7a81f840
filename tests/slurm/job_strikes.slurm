#!/bin/sh
# A script with `onward srun' and no directive meets STRIKES time limits, preemptions and warnings, and loses no step.
# It then loses a node, for which it has no spare, and later the node of the script. Its last command runs once.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/mpi/lib/torchrun.sh
. "$srcdir/tests/mpi/lib/torchrun.sh"
strikes=${STRIKES:-6}
export SLURM_GRACE_S=600 STEPS=$((strikes * 25 + 40)) SLURM_MORE='KillWait=30
OverTimeLimit=30'
start_slurm 3
under_torchrun
mkdir "$outputs/job"
echo 1 >"$CUES/slow"
submit job -N 2 --ntasks-per-node=1 -c 2 --time=30 --no-kill --open-mode=append <<END
cd '$outputs/job'
export PYTHONPATH='$PYTHONPATH' PYTHONDONTWRITEBYTECODE=1 CUES='$CUES' STEPS=$STEPS GLOO_SOCKET_IFNAME=eth0 OMP_NUM_THREADS=1
first=\$(scontrol show hostnames | head -n 1)
onward srun bash -c "'$python' -m torch.distributed.run --nnodes 2 --nproc-per-node 1 --rdzv_backend c10d --rdzv_id \$\$ \
    --rdzv_endpoint \$first:\$((20000 + \$\$ % 9000)) '$script'"
echo "last \$?" >>'$work/trace'
END
task=train-$job saved=0
trains() { await 600 status_is "$task" ".state == \"running\" and .step > $saved + 2"; }
is_saved() { # WHAT
    await 180 status_is "$task" ".state == \"stopped\" and .checkpoint_step >= $known"
    saved=$(status_of "$task" checkpoint_step)
    since "$1: step $saved is saved, and $(wc -l <"$outputs/job/log.0") were computed"
}
start_again() {
    await 180 is_pending "$job"
    at_login scontrol update "JobId=$job" TimeLimit=30
    at_once "$job"
}

for strike in $(seq "$strikes"); do
    trains
    sleep "0.$(shuf -i 100-999 -n 1)"
    before_loss "$task"
    case $((strike % 6)) in
    1) way='time limit'; ends_in 25 "$job" ;;
    2 | 5) way=preemption; at_login sbatch -Q -p urgent -N 3 -c 2 -o /dev/null --wrap true ;;
    3) way='warning to the steps'; at_login scancel --signal=USR1 "$job" ;;
    4) way='warning to the shell'; at_login scancel --batch --signal=TERM "$job" ;;
    0) way='no grace time'; at_login scontrol requeue "$job" ;;
    esac
    is_saved "$way"
    [ "$saved" = "$(wc -l <"$outputs/job/log.0")" ] || fail "$way: steps are lost"
    start_again
done

for place in 2 1; do
    trains
    node=$(at_login scontrol show hostnames "'$(record "$job" NodeList)'" | sed -n ${place}p)
    # The newest copy then has a checkpoint already, for which nobody must wait.
    [ $place = 2 ] || at_login onward checkpoint "$task" >"$work/checkpoint.log" 2>&1
    known=$saved lost_at=$(now_ms)
    "$lab" crash "$node"
    is_saved "node $place is lost"
    await 120 node_is "$node" down
    # Slurm repeats a failed kill of a step after a minute, and would hit the next allocation's step of that number.
    # Its own hold of a requeued job is longer, but start_again lifts it.
    until [ $(($(now_ms) - lost_at)) -gt 85000 ]; do sleep 1; done
    "$slurm" boot "$node"
    start_again
done

trains
rm "$CUES/slow"
has_ended() { ! is_pending "$job" || at_once "$job"; is_over "$job"; }
await 600 has_ended
job_ends 10 "$job" COMPLETED 0:0
[ "$(cat "$work/trace")" = 'last 0' ] || fail "the last command: $(cat "$work/trace")"
for file in log.0 log.1; do cmp "$outputs/plain/$file" "$outputs/job/$file" || fail "$file differs"; done
nothing_runs
