# shellcheck shell=sh
# printed.sh - for scenarios that judge tasks by what they print. It follows lib.sh, and moves to $work.
builddir=$(cd "$builddir" && pwd)
onward=$builddir/onward
cd "$work" || exit 1

# call NAME STATUS ARGUMENT...: onward, which has to end with that status
call() {
    task=$1 expected=$2 status=0
    shift 2
    timeout -k 10 "$limit_s" "$onward" "$@" >"$work/$task.out" 2>"$work/$task.log" </dev/null || status=$?
    [ "$status" = "$expected" ] || fail "$task ended with $status, expected $expected: $(cat "$work/$task.out")"
}
run() { # TASK STATUS ARGUMENT...
    task=$1 expected=$2
    shift 2
    call "$task" "$expected" run --task "$task" --local-dir "$ONWARD_LOCAL_DIR" "$@"
}
under_mpirun() { # Two mpiruns that begin together may fail at their common folder in /tmp.
    PRTE_MCA_prte_local_tmpdir_base=$work timeout -k 10 "$limit_s" mpirun --allow-run-as-root --bind-to none --mca btl self,vader --mca mpi_yield_when_idle 1 "$@" </dev/null
}

# These judge the last call. Final work may be done twice.
prints() { [ -n "$1" ] && [ "$(uniq "$work/$task.out")" = "$1" ] || fail "$task printed $(cat "$work/$task.out"), expected $1"; }
says() { grep -q -- "$1" "$work/$task.log" "$work/$task.out" || fail "$task: expected to hear: $1; $(cat "$work/$task.out")"; }
relaunched() { [ "$(events "$task" relaunch)" = "$1" ] || fail "$task: $(events "$task" relaunch) relaunches, expected $1"; }
went_on() { lineup_is "$task" ".source == \"$1\" and .resume_step == $2" || fail "$task: expected step $2 from $1: $(newest_lineup "$task")"; }
