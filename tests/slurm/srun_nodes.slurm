#!/bin/sh
# Trainings under onward srun lose the job script's own node, and a node without a spare. One has torchrun behind a shell and gets
# its address from a variable. In the other the nodes' ranks are not in Slurm's order. Both end as under torchrun. ROUNDS repeats them.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/mpi/lib/torchrun.sh
. "$srcdir/tests/mpi/lib/torchrun.sh"
# shellcheck source=tests/slurm/srun.sh
. "$srcdir/tests/slurm/srun.sh"
export STEPS=30
start_slurm 3
under_torchrun

# ends_whole TASK: a job that has lost its script's node, or too many nodes, starts once more
ends_whole() {
    hurry
    at_once "$job"
    job_ends 300 "$job" COMPLETED 0:0
    is_as_under_torchrun "$1" "$work/$1.log"
    [ "$(cat "$outputs/$1/counted")" = $STEPS ] || fail "$1: the script's next command saw $(cat "$outputs/$1/counted") steps"
}

for round in $(seq "${ROUNDS:-1}"); do
    hold_training
    submit_training "own$round" -N 3 --ntasks-per-node=1 -c 2 --no-kill <<END
export ADDRESS=\$(hostname -I | cut -d' ' -f1)
onward srun --task own$round -N 2 -n 2 sh -c 'PYTHONPATH=/nonexistent exec "\$0" -m torch.distributed.run --nnodes 2 --node-rank \$SLURM_PROCID --master-addr \$ADDRESS "\$1"' '$python' '$script'
wc -l <log.0 >>counted
END
    await 600 computed "own$round" 8
    lose "own$round" n0
    trains_on "own$round"
    revive n0
    ends_whole "own$round"

    hold_training
    submit_training "few$round" -N 2 --ntasks-per-node=1 -c 2 --no-kill <<END
export MASTER_ADDR=\$(scontrol show hostnames | tail -n 1) MASTER_PORT=29500 WORLD_SIZE=2
onward srun --task few$round sh -c 'RANK=\$((1 - SLURM_PROCID)) "\$0" "\$1"' '$python' '$script'
wc -l <log.0 >>counted
END
    await 600 computed "few$round" 8
    lost_node=$(at_login scontrol show hostnames "$(record "$job" NodeList)" | tail -n 1)
    lose "few$round" "$lost_node"
    stopped_well "few$round"
    [ "$stopped_at" -gt 0 ] || fail "no step was saved from the copies"
    revive "$lost_node"
    ends_whole "few$round"
done
nothing_runs
