# shellcheck shell=sh disable=SC2154
# fsdp.sh - what the scenarios of a sharded model share, on top of lib.sh.
# shellcheck source=tests/lab/resident.sh
. "$srcdir/tests/lab/resident.sh"
python=$builddir/pypi/bin/python program=$srcdir/tests/mpi/sharded/python_fsdp.py limit_s=1500
[ -x "$python" ] || { echo "skipped: scripts/setup-pypi has not run"; exit 77; }
export LAB_LIFE_S=3600

# start_fsdp TASK 'OPTIONS' FEATURES [FAULT...]: it runs until ends_as_on
start_fsdp() {
    name_of_task=$1 more=$2 features=$3
    shift 3
    touch "$work/$name_of_task.notes.hold"
    # shellcheck disable=SC2086
    start_onward "$name_of_task" run --detect $silent_s --max-restarts 40 $more -- "$python" "$program" "$work/$name_of_task.notes" "$features" 4 "$@"
    launcher=$!
}
is_stepping() { has_lineup "$1" "$2" "$(newest_lineup "$1" | field incarnation)"; } # TASK WORKERS
result_of() { grep -E '^[0-9]+ [0-9a-f]{16}$' "$work/$1.log" | sort -u; }
# ends_as_on TASK WORKERS FEATURES: its result is that of an undisturbed run on so many workers
ends_as_on() {
    rm "$work/$1.notes.hold"
    await_end "$limit_s" "$launcher"
    [ "$status" = 0 ] || fail "$1 ended with $status"
    "$onward" run -q -n "$2" --task "$1-reference" -- "$python" "$program" "$work/$1-reference.notes" "$3" \
        "$(result_of "$1" | cut -d ' ' -f 1)" >"$work/$1-reference.log" 2>&1 </dev/null || fail "$1: the reference"
    [ "$(result_of "$1")" = "$(result_of "$1-reference")" ] || fail "$1: $(result_of "$1"), expected $(result_of "$1-reference")"
}
repeated_no_step() {
    no_steps_lost "$1"
    [ -z "$(grep '^step' "$work/$1.notes" | sort | uniq -d)" ] || fail "$1: a process began a step twice"
}
