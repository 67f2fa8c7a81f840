# shellcheck shell=sh disable=SC2154,SC2034
# bare.sh - mpirun without onward on the lab's hosts, which is the floor of a start. On top of tests/lab/lib.sh.

# bare HOSTS PROGRAM ARGUMENT...: mpirun as src/launch/hosts/command.c starts it. With $bare_agent it outlives its hosts.
bare() {
    count=$1
    shift
    rm -rf "$work/task"
    # shellcheck disable=SC2086
    timeout -s KILL 300 env ${bare_agent:+"LD_PRELOAD=$builddir/.libs/libonward-guard.so.0" LOST_DAEMONS_OF_ONWARD=nobody ONWARD_START=1} \
        mpirun --allow-run-as-root --with-ft ulfm -n $((count + 1)) \
        --host "$({ echo n0:2; seq -f n%.0f:1 $((count - 1)); } | paste -sd,)" --map-by slot:OVERSUBSCRIBE --bind-to none \
        --prtemca plm ssh --prtemca plm_ssh_agent "${bare_agent:-$lab agent}" --prtemca plm_ssh_no_tree_spawn 1 --prtemca plm_ssh_num_concurrent 1000 \
        --prtemca rml_base_radix 1000 --prtemca state_base_recoverable 1 --mca btl_tcp_if_include "$LAB_SUBNET.0/24" --mca pml ob1 --mca coll ^han \
        --mca async_mpi_finalize 1 --mca mpi_yield_when_idle 1 --mca mpi_add_procs_cutoff 1000000 \
        -x ONWARD_DIR "$@" </dev/null 2>>"$work/bare.log" || true
}
# time_bare HOSTS: sets start_ms, until all ranks have met, and end_ms, from then until mpirun is gone
time_bare() {
    begin=$(now_ms)
    met=$(bare "$1" "$builddir/bench-empty" meet)
    [ -n "$met" ] || fail "a bare mpirun does not start on $1 hosts"
    start_ms=$((met - begin)) end_ms=$(($(now_ms) - met))
}
