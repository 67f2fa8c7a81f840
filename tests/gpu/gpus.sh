# shellcheck shell=sh disable=SC2154
# gpus.sh - what the scenarios on GPUs share, on top of the lib.sh of their kind (README.md).
gpu_programs=$(cd "$srcdir/tests/gpu/programs" && pwd)
python=$(cd "$builddir" && pwd)/pypi${ONWARD_TEST_STACK:+/$ONWARD_TEST_STACK}/bin/python
[ -x "$python" ] || { echo "skipped: scripts/setup-pypi has not run"; exit 77; }
PYTHONPATH=$(cd "$srcdir/python" && pwd) PATH=$(dirname "$python"):$PATH
export PYTHONPATH PYTHONDONTWRITEBYTECODE=1 CUBLAS_WORKSPACE_CONFIG=:4096:8

# use_double COUNT: each host has so many GPUs of the double
use_double() {
    command -v g++ >/dev/null || { echo "skipped: the double of CUDA needs g++"; exit 77; }
    variables=$("$srcdir/tests/gpu/with-double" "$python" sh -c 'export -p') || fail "the double cannot be built"
    eval "$(echo "$variables" | grep -E '^export (GPU_DOUBLE_|TORCH_DISABLE_|USE_HUB_|PYTHONPATH=|LD_LIBRARY_PATH=|OMP_NUM)')"
    mkdir -p "$work/sockets"
    export GPU_DOUBLE_DEVICES="$1" GPU_DOUBLE_SOCKETS="$work/sockets"
}
has_gpus() { [ "$(nvidia-smi -L 2>/dev/null | grep -c '^GPU')" -ge "$1" ]; } # COUNT
# use_gpus COUNT: real ones if this machine has so many, or else the double's; but see nccl.mpi
use_gpus() { [ -n "${ONE_GPU_AS_MANY:-}" ] || has_gpus "$1" || use_double "$1"; }
# has_sharding: onward refuses FSDP2 and ZeRO-1 under PyTorch 2.11
has_sharding() { "$python" -c 'import importlib.metadata as m; exit(m.version("torch").startswith("2.11."))'; }
has_double() { [ -n "${GPU_DOUBLE_BUILD:-}" ]; }

# double_is_silent: it has found no race, no freed communicator and no call that it lacks
double_is_silent() {
    ! grep -h 'gpu double \[' "$work"/*.log | grep -v 'waits where a GPU would not' || fail "the double has a finding"
}
# reported TASK KEY: that value of each process, sorted, without repeats; see programs/common.py
reported() { jq -r ".$2" "$work/$1.notes/results" | sort -nu; }
same_bits() { # TASK TASK
    [ "$(jq -r .bits "$work/$1.notes/results" "$work/$2.notes/results" | sort -u | grep -c .)" = 1 ] || fail "$1 and $2 differ"
}
# at_most TASK KEY LIMIT: LIMIT may be an expression of jq
at_most() {
    [ "$(jq -s "length > 0 and all(.$2 | type == \"number\" and . <= $3)" "$work/$1.notes/results")" = true ] ||
        fail "$1: $2 is $(reported "$1" "$2" | tail -n 1), expected at most $3"
}
