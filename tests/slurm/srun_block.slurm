#!/bin/sh
# A program with the block, built with MPICH, runs under onward srun. It loses a node, and is then preempted at random moments without
# losing a step. Its own handlers would end it early. It prints what it does under MPICH's mpiexec. ROUNDS repeats the preemption.
# The job does not append to its log, so onward keeps the earlier lines.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
: "${MPICH:=$builddir/mpich/bin}"
[ -x "$MPICH/mpicc" ] || { echo "no MPICH here: scripts/setup --mpich"; exit 77; }
export SLURM_MORE=KillWait=600 SLURM_GRACE_S=600
start_slurm 3
MPICH_CC=gcc "$MPICH/mpicc" -O1 -I"$srcdir/include" "$srcdir/tests/mpi/programs/worldly.c" -o "$work/worldly" -L"$builddir/.libs" \
    -Wl,-rpath,"$builddir/.libs:$MPICH/../lib" -lonward-block || fail "the program cannot be built"
right=$(UCX_TLS=self,sm "$MPICH/mpiexec.hydra" -n 2 "$work/worldly" gentle "$work" </dev/null)

is_saved_and_on() { status_is block '.state == "running" and .step > .checkpoint_step + 3 and .step > '"$1"; }
submit block -N 3 --ntasks-per-node=1 -c 2 --no-kill <<END
export MPIR_CVAR_CH4_NETMOD=ofi FI_PROVIDER=tcp # tally.sh tells why
onward srun --task block -N 2 -n 2 --mpi=pmi2 ./worldly gentle '$work/hurry'
END
await 300 is_saved_and_on 60
await_partners_after block 0
for node in n1 n2; do
    if on $node 'pgrep -x worldly' >/dev/null; then break; fi
done
"$lab" crash "$node"
await 120 is_saved_and_on $(($(status_of block step) + 30))
[ "$(last_opening block | field resume_step)" -gt 0 ] || fail "the task began anew: $(last_opening block)"
at_login scontrol update "NodeName=$node" State=DOWN Reason=lost || true
"$slurm" boot "$node"
at_login scontrol update "NodeName=$node" State=RESUME || true

for round in $(seq "${ROUNDS:-1}"); do
    await 300 is_saved_and_on 0
    sleep "0.$(shuf -i 100-999 -n 1)"
    known=$(status_of block step) restarts=$(events block relaunch)
    at_login sbatch -Q -p urgent -N 3 -c 2 -o /dev/null --wrap true
    stopped_well block "$round"
    [ "$stopped_at" -ge "$known" ] && [ "$(events block relaunch)" = "$restarts" ] || fail "step $stopped_at is saved, expected $known or later"
    [ "$round" != "${ROUNDS:-1}" ] || : >"$work/hurry"
    at_once "$job"
    await 300 goes_on_from block "$stopped_at"
done
job_ends 300 "$job" COMPLETED 0:0
[ "$(grep '^2 ranks, ' "$work/block.log")" = "$right" ] || fail "the program has not printed $right"
[ "$(grep -c 'was lost with rank' "$work/block.log")" = 1 ] || fail "the log of the first allocation is gone"
nothing_runs
