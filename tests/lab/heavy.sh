# shellcheck shell=sh disable=SC2154
# heavy.sh - what the scenarios and benchmarks with tests/mpi/programs/heavy.c share. The task is called heavy.

# launch_heavy RANKS BYTES OPTION...: with one slot on each of $hosts; its PID is in $launcher
launch_heavy() {
    ranks=$1 state_bytes=$2
    shift 2
    # shellcheck disable=SC2086
    in_background heavy "$onward" run --task heavy -n "$ranks" --hosts "$(printf '%s:1\n' $hosts | paste -sd,)" \
        --agent "$lab agent" --checkpoint 1000000 "$@" "$builddir/heavy" "$state_bytes" "$work/end"
    launcher=$!
}
end_heavy() {
    : >"$work/end"
    await_end 120 "$launcher"
    [ "$status" = 0 ] || fail "heavy ended with $status"
    rm "$work/end"
}
received_bytes() { on "$1" cat /proc/net/dev | awk '$1 == "eth0:" { print $2 }'; } # HOST
