# python.sh - what the scenarios of the module onward share, after lib.sh. They are skipped where no
# Python has what they need.
# find_python MODULE...: sets $python to the first Python that has them all
find_python() {
    for python in python3 /usr/bin/python3; do
        # An import of PyTorch would take seconds.
        if "$python" -c 'import importlib.util as u, sys; sys.exit(not all(map(u.find_spec, sys.argv[1:])))' "$@" 2>/dev/null; then return; fi
    done
    echo "skipped: no Python here has $(echo "$*" | tr ' ' ,)"
    exit 77
}
# find_newest_python MODULE...: the same, but prefers the environment of `scripts/setup --python'
find_newest_python() {
    python=$(cd "$builddir" && pwd)/pypi/bin/python
    [ -e "$builddir/pypi/installed" ] || find_python "$@"
}
unwrap_python3
programs=$folder
ONWARD_MPIRUN=$(command -v mpirun)
ONWARD_LIBRARY=$(cd "$builddir" && pwd)/.libs/libonward.so.0
PYTHONPATH=$(cd "$srcdir/python" && pwd)
PYTHONDONTWRITEBYTECODE=1
export ONWARD_MPIRUN ONWARD_LIBRARY PYTHONPATH PYTHONDONTWRITEBYTECODE
unset OMP_NUM_THREADS

# run TASK WORKERS FAULTS PROGRAM [its arguments]: as a user does; its exit status in $status
run() {
    task=$1 workers=$2 faults=$3 program=$4; shift 4
    status=0
    # shellcheck disable=SC2086
    timeout -k 10 "$limit_s" "$onward" run -n "$workers" --task "$task" --replace "${replace:-none}" ${options:-} ${faults:+--inject "$faults"} \
        -- "$python" "$programs/$program" "$@" >"$work/$task.out" 2>"$work/$task.log" </dev/null || status=$?
}
# finish ...: a run that has to complete its task
finish() {
    run "$@"
    [ "$status" = 0 ] || fail "$1 ended with $status"
    completed "$1"
}
