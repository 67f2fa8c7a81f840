# shellcheck shell=sh disable=SC2154
# takeover.sh - what the scenarios of a lost launcher share, on top of lib.sh.
# shellcheck source=tests/lab/resident.sh
. "$srcdir/tests/lab/resident.sh"
# shellcheck source=tests/mpi/lib/steady.sh
. "$srcdir/tests/mpi/lib/steady.sh"
$python -c 'import numpy' 2>/dev/null || { echo "skipped: $python has no numpy"; exit 77; }

# start_steady TASK [OPTION...]: one worker on each host, with the launcher on n0
# shellcheck disable=SC2034
start_steady() {
    task=$1
    shift
    in_background "$task" "$lab" sh n0 env "ONWARD_DIR=${runs:-$work}" "PYTHONPATH=$PYTHONPATH" PYTHONDONTWRITEBYTECODE=1 \
        "$onward" run --task "$task" --hosts "$(echo "$hosts" | sed 's/$/:1/' | paste -sd,)" --agent "$work/agent" \
        --detect "${DETECT:-$silent_s}" --checkpoint 100000 "$@" -- $python "$steady" "$work/$task"
    launcher=$!
    trains_on "$task"
}
leader_of() { field host <"$work/$1/incarnation.json"; }
trains_with() { # TASK WORKERS
    await "${3:-120}" status_is "$1" ".state == \"running\" and .workers == $2"
    trains_on "$1"
}
started_once() { # TASK HOST...
    task=$1
    shift
    for host in "$@"; do
        [ "$(starts_on "$task" "$host")" = 1 ] || fail "$task: $(starts_on "$task" "$host") programs started on $host"
    done
}
has_no_task() { ! on "$1" "pgrep -a 'onward|prte|mpirun|python|trial'" >"$work/still-$1.log"; }
no_task_on() { for host in "$@"; do await 60 has_no_task "$host"; done; }
attach() { # TASK STATUS
    status=0
    timeout 120 "$onward" attach "$1" >"$work/attach.log" 2>&1 || status=$?
    [ $status = "$2" ] || fail "attach $1 ended with $status, expected $2"
}
tell_pauses() { awk '$1 == "step" { if (last && $5 - last > 1) printf "a pause of %.1f s\n", $5 - last; last = $5 }' "$work/$1.notes"; }
