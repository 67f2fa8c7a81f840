#!/bin/sh
# An unchanged script under onward srun loses no step to a bug, an outage or a preemption.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/mpi/lib/torchrun.sh
. "$srcdir/tests/mpi/lib/torchrun.sh"
# shellcheck source=tests/slurm/troubles.sh
. "$srcdir/tests/slurm/troubles.sh"
script=$(cd "$srcdir/tests/slurm" && pwd)/troubled.py
right=$(CUES=$work "$python" -m torch.distributed.run --standalone --nproc-per-node 2 "$script" 2>"$work/plain.log" </dev/null) ||
    fail "the script fails under torchrun"
variables="PYTHONPATH='$PYTHONPATH' PYTHONDONTWRITEBYTECODE=1 GLOO_SOCKET_IFNAME=eth0 OMP_NUM_THREADS=1 WORLD_SIZE=2 MASTER_ADDR=n0 MASTER_PORT=29500"
repeated_steps=4 # The restore checks itself by them.
outlives_troubles srun "sh -c 'RANK=\$SLURM_PROCID exec $python $script'"
nothing_runs
