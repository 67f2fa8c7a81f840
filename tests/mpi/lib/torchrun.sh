# shellcheck shell=sh disable=SC2154
# torchrun.sh - what the scenarios of `onward torchrun' share, after lib.sh of tests/mpi or tests/slurm.
# ONWARD_TEST_STACK names a row of tests/python/stacks.txt. Without it the scenario runs on Python 3.12.
stack=pypi${ONWARD_TEST_STACK:+/$ONWARD_TEST_STACK}
[ -e "$builddir/$stack/installed" ] || { echo "skipped: scripts/setup-pypi has not installed a PyTorch from 2.1 on in $stack"; exit 77; }
python=$(cd "$builddir" && pwd)/$stack/bin/python
script=$(cd "$srcdir/tests/mpi/torchrun" && pwd)/train.py
PYTHON_EXEC=$python PYTHONPATH=$(cd "$srcdir/python" && pwd) PYTHONDONTWRITEBYTECODE=1 CUES=$work/onward-runs/cues
export PYTHON_EXEC PYTHONPATH PYTHONDONTWRITEBYTECODE CUES
outputs=$work/outputs # onward follows these files, and none in a folder called onward-runs.
make_folders() { mkdir -p "$CUES" "$outputs/plain"; }
make_folders

# The oracle. A lab begins by emptying $work, so this comes after its start.
# It costs three imports of PyTorch, so the build keeps its files for each script, length, PyTorch and processor.
under_torchrun() {
    make_folders
    oracle=${python%/"$stack"/bin/python}/tests/mpi/torchrun/oracle.$({
        cat "$script"; echo "${STEPS:-}"; stat -c '%n %Y' "${python%/bin/python}/installed"; grep -m 2 '^model name\|^flags' /proc/cpuinfo
    } | cksum | cut -d ' ' -f 1)
    if [ -d "$oracle" ]; then
        cp "$oracle"/* "$outputs/plain"
        return
    fi
    (cd "$outputs/plain" && CUES=/nonexistent OMP_NUM_THREADS=1 timeout 600 "$python" -m torch.distributed.run --standalone \
        --nproc-per-node 2 "$script" >out 2>"$work/plain.log" </dev/null) || fail "the script fails under torchrun"
    { cp -r "$outputs/plain" "$oracle.$$" && mv -T "$oracle.$$" "$oracle"; } 2>/dev/null || rm -rf "$oracle.$$"
}
is_as_under_torchrun() { # TASK OUTPUT: each line of the files and of the output is there once
    for file in log.0 log.1; do cmp "$outputs/plain/$file" "$outputs/$1/$file" || fail "$1: $file differs"; done
    grep '^step [0-9]* [0-9a-f]*$' "$2" | diff "$outputs/plain/out" - || fail "$1: the output differs"
}
run_script_tests() { # SECONDS ARGUMENT...: pytest, for tests/script
    seconds=$1
    shift
    PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 OMP_NUM_THREADS=1 timeout -k 10 "$seconds" env LD_PRELOAD="$(cd "$builddir" && pwd)/.libs/libonward-files.so.0" \
        "$python" -m pytest -q -p no:cacheprovider --basetemp "$outputs/pytest" "$@" >"$work/pytest.log" 2>&1 </dev/null || fail pytest
    rm -rf "$outputs/pytest" # The tests of the guard leave tracebacks on purpose, and conftest.py has judged all others.
}
