# shellcheck shell=sh disable=SC2154,SC2034
# lib.sh - what the scenarios on the GPUs of one host share.
limit_s=300
# shellcheck source=tests/mpi/lib/lib.sh
. "${srcdir:-.}/tests/mpi/lib/lib.sh"
# shellcheck source=tests/mpi/lib/python.sh
. "$srcdir/tests/mpi/lib/python.sh"
# shellcheck source=tests/gpu/gpus.sh
. "$srcdir/tests/gpu/gpus.sh"
programs=$gpu_programs
export GLOO_SOCKET_IFNAME=lo

# trains TASK WORKERS FAULTS PROGRAM WORD...: to the end, without a lost step
trains() {
    task=$1 workers=$2 faults=$3 program=$4
    shift 4
    finish "$task" "$workers" "$faults" "$program" "$work/$task.notes" "$@"
    no_steps_lost "$task"
    double_is_silent
}
# as_alone TASK PROGRAM WORD...: one process without onward's launcher ends with the same bits
as_alone() {
    task=$1 program=$2
    shift 2
    "$python" "$programs/$program" "$work/$task-alone.notes" "$@" >"$work/alone.log" 2>&1 </dev/null || fail "$task alone"
    same_bits "$task" "$task-alone"
}
started() { [ "$(grep -c . "$work/$1.notes/starts")" = "$2" ] || fail "$1: $(grep -c . "$work/$1.notes/starts") starts, expected $2"; }

# suffers TASK WORD FAULT...: each fault costs one process, and no survivor a step or a thread; see losses.py
suffers() {
    victim=$1 word=$2
    shift 2
    replace=spawn options="--detect 10 --max-restarts 30 --checkpoint 7 ${more:-}" trains "$victim" 3 '' losses.py "$word" "$@"
    started "$victim" $((3 + $# + ${failed_starts:-0}))
    [ -z "$(sort "$work/$victim.notes/steps" | uniq -d)" ] || fail "$victim: a process began a step twice"
    at_most "$victim" groups 1
}
survives() { # TASK WORD FAULT...: and the bits stay
    suffers "$@"
    as_alone "$1" losses.py "${2#stuck}" "$(reported "$1" steps)"
}
