# shellcheck shell=sh disable=SC2154
# crowd.sh - what the scenario and the benchmark with crowd.c share. MPICH's mpiexec starts the job step of the task crowd.
: "${MPICH:=$builddir/mpich/bin}"
[ -x "$MPICH/mpiexec.hydra" ] || { echo "$name: cannot run here: scripts/setup --mpich"; exit 77; }

# Both launchers reach the hosts by ssh, which is the lab's agent here.
prepare_crowd() {
    mkdir "$work/bin"
    printf '#!/bin/sh\nexec "%s" agent "$@"\n' "$lab" >"$work/bin/ssh"
    chmod +x "$work/bin/ssh"
    PATH=$work/bin:$PATH
    cc -shared -fPIC -o "$work/libsleeping.so" "$srcdir/tests/lab/sleeping_mpi.c"
    cc -O1 -I"$srcdir/include" -o "$work/bin/crowd" "$srcdir/tests/lab/crowd.c" -L"$builddir/.libs" -Wl,-rpath,"$builddir/.libs" \
        -lonward-block "$work/libsleeping.so"
}

# launch_crowd RANKS IN_A_ROW BYTES STEP_MS OPTION...: the hosts take so many ranks in turn; its PID is in $launcher
launch_crowd() {
    ranks=$1 in_a_row=$2 state_bytes=$3 step_ms=$4
    shift 4
    # shellcheck disable=SC2086
    in_background crowd "$onward" "$MPICH/mpiexec.hydra" --task crowd --if-changed go-on "$@" -n "$ranks" -ppn "$in_a_row" -hosts "$(echo $hosts | tr ' ' ,)" \
        -launcher ssh -launcher-exec "$work/bin/ssh" -localhost "$LAB_SUBNET.254" "$work/bin/crowd" "$state_bytes" "$step_ms" "$work/end"
    launcher=$!
}

await_partners() { await_partners_after crowd "${resumed:-0}" "$1"; } # SECONDS

# crowd_goes_on SECONDS SOURCE: from a later step than the last time. All ranks have then checked their states.
crowd_goes_on() {
    is_restored=".resume_step > ${resumed:-0} and .source == \"$2\" and .workers == $ranks"
    await "$1" is_logged crowd epoch "$is_restored"
    opened=$(logged crowd epoch "$is_restored" | tail -n 1)
    resumed=$(echo "$opened" | field resume_step)
    await "$1" status_is crowd ".incarnation >= $(echo "$opened" | field incarnation) and .step > $resumed + 1"
}

# The resume has only the checkpoint.
stop_crowd() {
    "$onward" stop crowd >"$work/stop.log" 2>&1 || fail "the stop"
    await_end 120 "$launcher"
    [ "$status" = 75 ] || fail "after a stop: status $status"
    for host in $hosts; do on "$host" 'rm -rf /dev/shm/onward-*'; done
}

end_crowd() {
    : >"$work/end"
    await_end 120 "$launcher"
    [ "$status" = 0 ] || fail "crowd ended with $status"
    rm "$work/end"
}
