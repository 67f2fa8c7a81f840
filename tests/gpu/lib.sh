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

bounded() { timeout -k 10 "$limit_s" "$@" >>"$work/$task.log" 2>&1 </dev/null; }
is_back() { past "$1" 26 || ! kill -0 "$launcher"; } # TASK
# comes_back PROGRAM HABIT: an unchanged script has the bits of plain Python after a kill and after a stop
comes_back() {
    program=$programs/$1 task=$2
    shift
    export PYTHON_EXEC="$python"
    bounded "$python" "$program" "$work/$1-plain.notes" "$1" || fail "$1 without onward"
    hold_end
    PAUSE_S=0.2 bounded "$onward" torchrun --task "$1" "$program" "$work/$1.notes" "$1" dies &
    launcher=$!
    await 200 is_back "$1"
    "$onward" stop "$1" >>"$work/$1.log" 2>&1 || fail "$1 does not stop"
    ! wait $launcher || fail "$1 has ended before its stop"
    release_end
    [ "$(logged "$1" epoch '.resume_step >= 8' | wc -l)" = 1 ] || fail "$1: no late copy was restored"
    bounded "$onward" resume "$1" || fail "$1: the resume ended with $?"
    same_bits "$1-plain" "$1"
    for key in total contexts; do
        [ "$(reported "$1" $key)" = "$(reported "$1-plain" $key)" ] || fail "$1: $key is $(reported "$1" $key)"
    done
    ! grep warning "$work/$1.log" | grep -v -e 'done again' -e "${named:-done again}" || fail "$1: a warning"
    double_is_silent
}
