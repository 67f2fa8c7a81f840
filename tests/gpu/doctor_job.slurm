#!/bin/sh
# `onward doctor --gpus' tries the GPUs of all nodes of its job
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/gpu/gpus.sh
. "$srcdir/tests/gpu/gpus.sh"
export SLURM_GPUS=2
start_slurm 2
use_double 2
submit doctor -N 2 --ntasks-per-node=2 --gpus-per-node=2 --no-kill <<END
export PATH='$(dirname "$python")':\$PATH PYTHONPATH='$srcdir/python' GPU_DOUBLE_DEVICES=2 GPU_DOUBLE_SOCKETS='$GPU_DOUBLE_SOCKETS'
exec '$srcdir/tests/gpu/with-double' python3 onward doctor --gpus --report
END
job_ends 500 "$job" COMPLETED 0:0
cat "$work/doctor.log"
grep -q '^ok  *workers  *4 on 2 hosts' "$work/doctor.log" || fail "expected the workers of the whole job"
grep -q '^ok  *torchrun  *one of 4 ranks' "$work/doctor.log" || fail "expected a script on the whole job"
grep -q '^ok  files .* on 2 hosts' "$work/doctor.log" || fail "expected the files of the job's hosts"
