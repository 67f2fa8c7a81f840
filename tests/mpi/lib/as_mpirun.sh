# as_mpirun.sh - what the scenarios share that put onward in the place of mpirun, after lib.sh.
onward=$(cd "$builddir" && pwd)/onward programs=$(cd "$builddir" && pwd)
ONWARD_MPIRUN=$(command -v mpirun)
# These machines may have no interface but the loopback.
export ONWARD_MPIRUN OMPI_ALLOW_RUN_AS_ROOT=1 OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1 OMPI_MCA_btl_tcp_if_include=lo
unset OMPI_MCA_rmaps_base_oversubscribe PRTE_MCA_rmaps_default_mapping_policy A B
unset OMP_NUM_THREADS OMP_PROC_BIND OMP_PLACES KMP_AFFINITY
mkdir "$work/here" "$work/here/sub"
cd "$work/here"
cp "$programs/placed" a.out
cp "$programs/placed" sub/b.out

# run TASK STATUS ARGUMENT...: by $verb, with the caller's standard input; the output is in $work/TASK.out
run() {
    task=$1 expected=$2; shift 2
    status=0
    timeout -s KILL "$limit_s" "$onward" "${verb:-run}" --task "$task" "$@" >"$work/$task.out" 2>"$work/$task.log" || status=$?
    [ "$status" != "$expected" ] || return 0
    # A hang leaves nothing in the log. These files show whether the program or onward's own processes had begun.
    tail -n 5 "$work/$task.out" "$work/$task/events.jsonl" "$work/$task"/logs/* "$work/$task"/job_step/*/ranks/* >"$work/$task.files.log" 2>&1 || true
    fail "$task ended with $status, expected $expected"
}
says() { grep -q -- "$2" "$work/$1.log" "$work/$1.out" || fail "$1: expected to hear: $2; $(cat "$work/$1.out")"; }
prints() { [ "$(sort "$work/$1.out")" = "$2" ] || fail "$1 printed: $(cat "$work/$1.out"); expected: $2"; }
relaunched() { [ "$(events "$1" relaunch)" = "$2" ] || fail "$1: $(events "$1" relaunch) relaunches, expected $2"; }

# The real mpirun fails at session files that a killed one has left in /tmp. That of Debian 13 also
# crashes at a second program, unless PMIx reads no parameter files.
# Open MPI 5.0.11 no longer takes two of the options with one dash.
real_mpirun() {
    for word; do
        case $word in -bind-to | -map-by) word=-$word ;; esac
        shift; set -- "$@" "$word"
    done
    PMIX_MCA_mca_base_param_files=none timeout -s KILL "$limit_s" mpirun --prtemca prte_local_tmpdir_base "$work" "$@"
}

# need_two_cores: sets $core0 and $core1 to the CPUs that mpirun gives to two ranks
need_two_cores() {
    real_mpirun -n 2 --bind-to core ./a.out </dev/null >"$work/two.out" 2>&1 || true
    core0=$(sed -n 's/^rank 0 of 2 cpus\([0-9,]*\) .*/\1/p' "$work/two.out")
    core1=$(sed -n 's/^rank 1 of 2 cpus\([0-9,]*\) .*/\1/p' "$work/two.out")
    [ -n "$core0" ] && [ "$core0" != "$core1" ] || { echo "skipped: mpirun cannot bind two ranks here"; exit 77; }
    # mpirun leaves the cores of taskset, and onward does not.
    [ "$(nproc)" = "$(taskset -c 0-1023 nproc)" ] || { echo "skipped: confined by taskset"; exit 77; }
}
