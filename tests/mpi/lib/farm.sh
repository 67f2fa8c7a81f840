# shellcheck shell=sh
# farm.sh - what the scenarios of `onward farm' and `onward gang' share, behind lib.sh.
ONWARD_MPIRUN=$(command -v mpirun)
export ONWARD_MPIRUN

# farm TASK STATUS ARGUMENTS: to its end, which has to be this exit status
farm() {
    task=$1 expected=$2; shift 2
    status=0
    timeout -s KILL "$limit_s" "$onward" farm --task "$task" "$@" \
        >"$work/$task.out" 2>"$work/$task.log" </dev/null || status=$?
    [ "$status" = "$expected" ] || fail "$task ended with $status, expected $expected"
}

# gate NAME: a command that waits until the scenario creates $work/NAME
gate() { echo "i=0; until [ -e $work/$1 ] || [ \$((i += 1)) -gt 1500 ]; do sleep 0.2; done"; }

# The final records of the journal, each subtask once, and none else.
settled_once() { # TASK SUBTASKS
    "$builddir/journal" "$work/$1/journal" "$2" 2>/dev/null |
        awk '$2 != "tried" && $2 != "lost" { print $1 }' | sort -n >"$work/$1.settled"
    seq "$2" | cmp -s - "$work/$1.settled" || fail "$1: the journal does not have each subtask once"
}
kinds() { # TASK SUBTASKS KIND: how many records of it
    "$builddir/journal" "$work/$1/journal" "$2" 2>/dev/null | awk -v k="$3" '$2 == k' | wc -l
}
nothing_left() { # PATTERN: no process with it in its command line
    comes_true 20 none_runs "$1" || fail "processes are left: $(pgrep -af "$1")"
}
none_runs() { ! pgrep -f "$1" >/dev/null; }
