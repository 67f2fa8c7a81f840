#!/bin/sh
# ONWARD_SRUN_OPTIONS reaches the job step of every host's programs, also on the node of the script.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/lab/takeover.sh
. "$srcdir/tests/lab/takeover.sh"
start_slurm 2
submit stepped -N 2 --ntasks-per-node=1 <<END
export PYTHONPATH='$PYTHONPATH' PYTHONDONTWRITEBYTECODE=1 ONWARD_SRUN_OPTIONS="--export='ALL,GIVEN=two words'"
exec onward run --task stepped -- $python '$steady' '$work/stepped'
END
trains_with stepped 2
for node in $nodes; do
    on "$node" "grep -qzx 'GIVEN=two words' /proc/$(program_on stepped "$node")/environ" || fail "the options did not reach $node"
done
touch "$work/stepped.end"
job_ends 90 "$job" COMPLETED 0:0
nothing_runs
