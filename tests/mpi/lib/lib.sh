# lib.sh - what the scenarios of tests/mpi share. Each scenario is a shell script NAME.mpi that
# sources this file; the build gives $builddir and $srcdir. Verdicts come from the run directory
# (the survivors' record), never from mpirun's exit status.
set -eu
srcdir=${srcdir:-.}
builddir=${builddir:-.}
name=$(basename "$0" .mpi)
folder=$(cd "$(dirname "$0")" && pwd)
command -v mpirun >/dev/null || { echo "no mpirun here"; exit 77; }
grep -q '^# any Open MPI:' "$0" || mpirun --version | grep -q 'Open MPI) [5-9]' || { echo "Open MPI 5 or later is needed"; exit 77; }
# shellcheck source=tests/mpi/lib/await.sh
. "$srcdir/tests/mpi/lib/await.sh"
# shellcheck source=tests/mpi/lib/json.sh
. "$srcdir/tests/mpi/lib/json.sh"
# shellcheck source=tests/mpi/lib/rank_words.sh
. "$srcdir/tests/mpi/lib/rank_words.sh"
work=$(mktemp -d "${TMPDIR:-/tmp}/onward-$name.XXXXXX")
ONWARD_LOCAL_DIR=$(mktemp -d /dev/shm/onward-test.XXXXXX)
unmount() { :; } # a scenario that mounts something has one of its own
end_scenario() {
    status=$?
    [ $status = 0 ] || pkill -P $$ || true # A failed scenario has not ended its background tasks.
    pkill -KILL -f "$work" 2>/dev/null || true
    unmount
    rm -rf "$ONWARD_LOCAL_DIR"
    found_nothing && queries_were_valid && spoke_of_ranks && own_python_has_not_failed || status=1
    [ $status != 0 ] || rm -rf "$work"
    exit $status
}
trap end_scenario EXIT
export ONWARD_DIR=$work ONWARD_LOCAL_DIR TRIAL_END_HELD=$work/end-held
export ONWARD_SLOW=share # Scenarios count their workers, and another load on this machine can make one slow for minutes.
export OMPI_MCA_rmaps_base_oversubscribe=1 PRTE_MCA_rmaps_default_mapping_policy=:oversubscribe
onward=$builddir/onward
trial=$builddir/trial

# In a build with sanitizers a finding ends the process, which onward takes for the loss of a member,
# and goes on. So findings go to files, and one that is there fails the scenario.
reports=$work.reports
sanitized=1 # so many times as slow
if grep -q '^#define HAVE_SANITIZERS' "$builddir/config.h" 2>/dev/null; then
    sanitized=4
    mkdir "$reports"
    # A crash is reported before Open MPI hears of it. Leaks of others are told from ours by whole stacks.
    ASAN_OPTIONS=log_path=$reports/of:abort_on_error=1:handle_segv=2:handle_sigbus=2:handle_sigfpe=2:handle_sigill=2
    ASAN_OPTIONS=$ASAN_OPTIONS:detect_stack_use_after_return=1:fast_unwind_on_malloc=0:verify_asan_link_order=0
    UBSAN_OPTIONS=log_path=$reports/of:abort_on_error=1:print_stacktrace=1
    LSAN_OPTIONS=suppressions=$folder/../lib/leaks.supp:print_suppressions=0
    PMIX_MCA_gds='hash' # its shared memory may lie where the shadow is
    export ASAN_OPTIONS UBSAN_OPTIONS LSAN_OPTIONS PMIX_MCA_gds
fi
# Limits only end what hangs, so they grow with the machine's load for each core.
busy=$(awk -v cores="$(nproc)" '{ n = int(($1 > $4 + 0 ? $1 : $4 + 0) / cores); print (n < 1 ? 1 : n < 8 ? n : 8) }' /proc/loadavg) || busy=1
slower=$((sanitized * busy))
limit_s=$((${limit_s:-120} * slower))
export ONWARD_DETECT=20 # A starved process must not count as dead. A scenario about silence gives --detect.
# What the sanitizers found; not that the search for leaks crashed, which that of clang 14 does at times.
findings() {
    [ ! -d "$reports" ] || grep -rLE 'Tracer caught signal|LeakSanitizer has encountered' "$reports" || true
}
found_nothing() {
    [ -d "$reports" ] || return 0
    found=$(findings)
    # Some process may have had another environment.
    if [ -z "$found" ] && ! grep -rhsE 'Sanitizer: |: runtime error: ' "$work"/*.log "$work"/*/logs; then
        rm -r "$reports"
        return 0
    fi
    echo "FAIL: the sanitizers found something"
    cat $found
    return 1
}

fail() {
    echo "FAIL: $*"
    for f in "$work"/*.log; do echo "--- $f"; tail -n 40 "$f"; done
    grep -s '"event": *"warning"' "$work"/*/events.jsonl | tail -n 10 # Without a launcher they are in no log.
    exit 1
}

# launch TASK WORKERS FAULTS [trial's arguments]: mpirun as the launcher starts it. A second start may have other
# arguments, such as no pauses, unless the scenario sets if_changed.
launch() {
    task=$1 workers=$2 faults=$3; shift 3
    root=; [ "$(id -u)" = 0 ] && root=--allow-run-as-root
    # shellcheck disable=SC2086
    HWLOC_PLUGINS_PATH=/nonexistent ONWARD_TASK=$task ONWARD_INJECT=$faults ONWARD_IF_CHANGED=${if_changed:-go-on} exec timeout -s KILL "$limit_s" \
        mpirun $root --prtemca prte_local_tmpdir_base "$work" --with-ft ulfm -n $((workers + 1)) --map-by :OVERSUBSCRIBE --bind-to none \
        --mca pml ob1 --mca coll ^han --mca btl_tcp_if_include lo --mca async_mpi_finalize 1 \
        --prtemca state_base_recoverable 1 --mca mpi_yield_when_idle 1 --mca shmem_mmap_relocate_backing_file -1 \
        "$trial" "$@" </dev/null >"$work/$task.log" 2>&1
}

# without_ranks PID: ends an mpirun that has had no rank for 10 s, or longer under load: once all of them ended with a failure
# it sometimes waits for ever. A launcher would end it; here nobody does.
without_ranks() {
    idle=0
    while [ $idle -lt 10 ]; do
        sleep $((2 * slower))
        if pgrep -P "$(pgrep -P "$1" || echo 0)" >/dev/null; then idle=0; else idle=$((idle + 2)); fi
    done
    : >"$work/hung"
    kill_all "$1"
}

# await_launch PID: until that mpirun has ended; its status, for what it is worth, in $status
await_launch() {
    status=0
    without_ranks "$1" &
    watcher=$!
    wait "$1" || status=$?
    kill $watcher 2>/dev/null || true
    wait $watcher 2>/dev/null || true
}

# start ...: runs to the end
start() {
    rm -f "$work/hung"
    launch "$@" &
    await_launch $!
    [ $status != 137 ] || [ -e "$work/hung" ] || [ -e "$ONWARD_DIR/$1/complete.json" ] || fail "$1 did not end in $limit_s s"
}
start_in_background() { launch "$@" & }
# linger STEP: faults by which any program crawls from that step on, and stands still 150 steps later, until the scenario kills it
linger() { echo "slow=500:worker=0@step=$1,stop:worker=0@step=$(($1 + 150))"; }

tree_of() { # PID: it and all below it, parents first
    ps -e -o pid= -o ppid= | awk -v top="$1" '
        { children[$2] = children[$2] " " $1 }
        END {
            for (tree = level = top; level != ""; tree = tree level) {
                count = split(level, parents)
                level = ""
                for (i = 1; i <= count; i++) level = level children[parents[i]]
            }
            print tree
        }'
}
# kill_all PID: SIGKILL to it and all below it, in one call, as the loss of a host does
kill_all() {
    # shellcheck disable=SC2046
    kill -KILL $(tree_of "$1") 2>/dev/null || true
}
request() { # TASK JSON: as an operator would, by atomic rename
    printf '%s\n' "$2" >"$work/$1/requests/.new"
    mv "$work/$1/requests/.new" "$work/$1/requests/1.json"
}

# unwrap_python3: a version manager's python3 is a script that costs ten times the start of Python. PATH then has the real one.
unwrap_python3() {
    [ "$(head -c 2 "$(command -v python3)" 2>/dev/null)" = '#!' ] || return 0
    mkdir "$work/.unwrapped"
    ln -s "$(python3 -c 'import sys; print(sys.executable)')" "$work/.unwrapped/python3"
    PATH=$work/.unwrapped:$PATH
}

flip() { # FILE: one bit in its middle
    middle=$(($(stat -c %s "$1") / 2))
    byte=$(od -An -tu1 -j "$middle" -N 1 "$1")
    printf '%b' "\\0$(printf '%03o' $((byte ^ 4)))" | dd of="$1" bs=1 seek="$middle" conv=notrunc 2>/dev/null
}

completed() { [ -e "$work/$1/complete.json" ] || fail "$1 has no completion record"; }
sum() { "$onward" ckpt sum --dir "$work" "$1" 2>"$work/sum.err" || fail "no sum of $1: $(cat "$work/sum.err")"; }
equal() { [ "$(sum "$1")" = "$(sum "$2")" ] || fail "$1 and $2 differ"; }
equal_bits() { cmp "$work/$1/bits" "$work/$2/bits" || fail "$1 and $2 differ"; } # as python_bits.py writes them
lost() { [ "$(events "$1" lost)" = "$2" ] || fail "$1 lost $(events "$1" lost) members, expected $2"; }
past() { status_is "$1" ".step >= $2"; } # TASK STEP
steps_of() { status_of "$1" step | grep . || echo 0; }
