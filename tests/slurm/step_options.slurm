#!/bin/sh
# ONWARD_SRUN_OPTIONS reaches the job step of every host's programs, also on the node of the script.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/lab/takeover.sh
. "$srcdir/tests/lab/takeover.sh"
# The site limits ports, and would end a step after one process without memory.
export SLURM_MORE='SrunPortRange=61000-61019'
start_slurm 2
submit stepped -N 2 --ntasks-per-node=1 <<END
export PYTHONPATH='$PYTHONPATH' PYTHONDONTWRITEBYTECODE=1 ONWARD_SRUN_OPTIONS="--export='ALL,GIVEN=two words' --network=single_node_vni,job_vni"
export SLURM_OOM_KILL_STEP=1
exec onward run --task stepped -- $python '$steady' '$work/stepped'
END
trains_with stepped 2
for node in $nodes; do
    on "$node" "grep -qzx 'GIVEN=two words' /proc/$(program_on stepped "$node")/environ" || fail "the options did not reach $node"
done
at_login scontrol -o show step >"$work/steps.log"
[ "$(grep -c 'Network=single_node_vni,job_vni' "$work/steps.log")" = 2 ] || fail "the steps lack their network"
# shellcheck disable=SC2016
on n0 'for pid in $(pgrep -f "^srun.*onward-keeper"); do grep -z ^SLURM_OOM_KILL_STEP /proc/$pid/environ; done' | tr '\0' '\n' >"$work/oom.log"
[ "$(sort -u "$work/oom.log")" = SLURM_OOM_KILL_STEP=0 ] || fail "a step would end with one worker"
touch "$work/stepped.end"
job_ends 90 "$job" COMPLETED 0:0
nothing_runs
