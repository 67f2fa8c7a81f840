#!/bin/sh
# On as many nodes as this Slurm can have, a program with the block starts under onward srun, loses a node, stops and resumes.
# Each rank checks its state after every start. MANY_NODES says how many nodes there are.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
: "${MPICH:=$builddir/mpich/bin}"
[ -x "$MPICH/mpicc" ] || { echo "no MPICH here: scripts/setup --mpich"; exit 77; }
size=${MANY_NODES:-100}
export SLURM_SILENT_S=3000 SLURM_MORE=MessageTimeout=100
start_slurm "$size"
MPICH_CC=gcc "$MPICH/mpicc" -O1 -I"$srcdir/include" "$srcdir/tests/mpi/programs/heavy.c" -o "$work/heavy" -L"$builddir/.libs" \
    -Wl,-rpath,"$builddir/.libs:$MPICH/../lib" -lonward-block || fail "the program cannot be built"

submit many -N "$size" --ntasks-per-node=1 --no-kill <<END
export MPIR_CVAR_CH4_NETMOD=ofi FI_PROVIDER=tcp ONWARD_LOCAL_STEPS=1
onward srun --task many --detect 60 -N $((size - 1)) -n $((size - 1)) --mpi=pmi2 ./heavy 8 '$work/end'
END
await_step 400 many 3
before_loss many
"$lab" crash n1
at_login scontrol update NodeName=n1 State=DOWN Reason=lost
await 400 is_logged many epoch ".resume_step > 0"
await_step 400 many $(($(step_of many) + 3))
since "all ranks go on from step $(last_opening many | field resume_step)"
at_login onward stop --wait 400 many >"$work/stop.log" 2>&1 || fail "the task does not stop"
await 400 is_over "$job"
stopped_at=$(status_of many checkpoint_step)

: >"$work/end"
submit many -N $((size - 1)) --ntasks-per-node=1 --open-mode=append <<END
MPIR_CVAR_CH4_NETMOD=ofi FI_PROVIDER=tcp onward resume many
END
job_ends 400 "$job" COMPLETED 0:0
completed many
goes_on_from many "$stopped_at" || fail "expected all ranks to go on from step $stopped_at"
