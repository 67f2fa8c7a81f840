# shellcheck shell=sh disable=SC2034 # the scenarios use what this file sets
# vacancy.sh - what the scenarios around the relay stand_in share.
# shellcheck source=tests/mpi/lib/lib.sh
. "$(dirname "$0")/../lib/lib.sh"
unset ONWARD_TASK ONWARD_INJECT
stand_in=$builddir/stand_in

# begin TASK OPTION... -- PROGRAM...: a task under the launcher, in the background
begin() {
    task=$1; shift
    timeout -s KILL "$limit_s" "$onward" run --task "$task" --local-dir "$ONWARD_LOCAL_DIR" "$@" \
        </dev/null >"$work/$task.log" 2>&1 &
    launcher=$!
}
ends_with() { # STATUS
    status=0
    wait $launcher || status=$?
    [ $status = "$1" ] || fail "$task ended with $status, expected $1"
}
run() { begin "$@"; ends_with 0; }
said() { grep -q -- "$1" "$work/$task.log" || fail "$task did not say: $1"; }
counted() { [ "$(events "$task" "$1")" = "$2" ] || fail "$task has $(events "$task" "$1") events $1, expected $2"; }
shows() { status_is "$task" ".$1 == $2"; }
# The task has the bits of the reference, and took one start of mpirun for them.
is_whole() { completed "$task"; no_steps_lost "$task"; counted relaunch 0; equal reference "$task"; }
# pid_of RANK: the process ID that users see for that worker
pid_of() { pids_of "$task" ".rank == $1"; }
