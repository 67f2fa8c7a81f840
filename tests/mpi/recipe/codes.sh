# codes.sh - what the scenarios with real codes share. CODES_DIR names the folder that scripts/setup --codes makes.
# A scenario sets $code to the name of the code's processes. RANKS and ROUNDS choose its runs.
# shellcheck shell=sh
# shellcheck disable=SC2154
: "${CODES_DIR:=$(cd "$builddir" && pwd)/codes}"
[ -e "$CODES_DIR/installed" ] || { echo "no codes here: scripts/setup --codes"; exit 77; }
export OMP_NUM_THREADS=1 OMPI_MCA_mpi_yield_when_idle=1 OMPI_MCA_pml=ob1 OMPI_ALLOW_RUN_AS_ROOT=1 OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1
mkdir "$work/cases"

in_background() { # ARGUMENT...
    "$onward" "$@" >>"$work/$task.log" 2>&1 &
    launcher=$!
}
ends_with() { # STATUS
    wait "$launcher" && status=0 || status=$?
    [ "$status" = "$1" ] || fail "$task: exit status $status, expected $1"
}
said() { [ "$(grep -c -e "$1" "$work/$task.log")" -ge "${2:-1}" ]; } # TEXT [COUNT]
list_ranks() { for pid in $(tree_of "$launcher"); do if grep -qsx "$code" "/proc/$pid/comm"; then echo "$pid"; fi; done; }
has_ranks() { rank_pids=$(list_ranks) && [ "$(echo "$rank_pids" | wc -w)" = "$ranks" ]; }
# shellcheck disable=SC2086
signal_ranks() { kill "-$1" $rank_pids 2>/dev/null || true; }
# hold_at COMMAND...: lets the code run in short turns until the command succeeds, and leaves it held.
hold_at() {
    await 60 has_ranks
    turns=0
    until signal_ranks STOP && "$@"; do
        [ $((turns += 1)) -lt 10000 ] && kill -0 "$launcher" || fail "$task: the code has not come to: $*"
        signal_ranks CONT
        sleep 0.03
    done
}
kill_at() { # COMMAND...
    hold_at "$@"
    starts=$(grep -c 'goes on from\|no whole restart' "$work/$task.log" || true)
    signal_ranks KILL
    await 60 said 'goes on from\|no whole restart' $((starts + 1))
}
stop_at() { # COMMAND...
    hold_at "$@"
    kill -TERM "$launcher"
    sleep "$slower"
    signal_ranks CONT
    ends_with 75
    said 'has stopped within' || fail "$task: the stop was not orderly"
    in_background resume "$task"
}
