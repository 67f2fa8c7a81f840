#!/bin/sh
# job scripts that were written for torchrun: a copy on each node by srun, one line for all nodes, and several lines
# with one script
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
start_slurm 2
printf '#!/bin/sh\necho "$1 $RANK/$WORLD_SIZE $(hostname)"\n' >"$work/rank.sh"
printf '#!/bin/sh\necho "slurm $RANK: $SLURM_PROCID/$SLURM_NTASKS"\n' >"$work/slurm.sh"
submit lines -N 2 --ntasks-per-node=1 <<END
set -e
srun onward gang --nnodes 2 --nproc_per_node 2 --rdzv_id \$\$ --rdzv_backend c10d --rdzv_endpoint n0:29500 --no-python sh $work/rank.sh srun
onward gang --nnodes 2 --no-python sh $work/rank.sh once
onward gang --nnodes 2 --nproc-per-node 2 --no-python sh $work/slurm.sh
onward gang --standalone --no-python sh $work/rank.sh alone
srun onward gang --standalone --no-python sh $work/rank.sh each
END
job_ends 180 "$job" COMPLETED 0:0
ranks() { sed -n "s/^$1 //p" "$work/lines.log" | sort | paste -sd,; }
[ "$(ranks srun)" = '0/4 n0,1/4 n0,2/4 n1,3/4 n1' ] || fail "under srun: $(ranks srun)"
[ "$(ranks once)" = '0/2 n0,1/2 n1' ] || fail "once for all nodes: $(ranks once)"
[ "$(ranks alone)" = '0/1 n0' ] || fail "alone: $(ranks alone)"
[ "$(ranks each)" = '0/1 n0,0/1 n1' ] || fail "alone on each node: $(ranks each)"
[ "$(ranks slurm)" = '0: 0/2,1: 0/2,2: 1/2,3: 1/2' ] || fail "Slurm's numbers: $(ranks slurm)"
nothing_runs
