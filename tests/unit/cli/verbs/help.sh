#!/bin/sh
# help.sh - onward help: the first part of each verb's help fits a screen, a mistyped name is answered with
# the nearest one, and `onward help VERB' opens the man page, or says that there is no man
set -u
onward=$(cd "${builddir:-.}" && pwd)/onward
work=$(mktemp -d "${TMPDIR:-/tmp}/onward-help.XXXXXX")
trap 'rm -rf "$work"' EXIT
failures=0
fail() { failures=$((failures + 1)); echo "FAIL: $*"; sed 's/^/    /' "$work/out"; }
# answers STATUS TEXT ARGUMENT...: in one line, which has TEXT
answers() {
    expected=$1 text=$2; shift 2
    "$onward" "$@" >"$work/out" 2>&1
    status=$?
    [ $status = "$expected" ] || fail "$*: exit status $status, expected $expected"
    [ "$(wc -l <"$work/out")" = 1 ] || fail "$*: expected one line"
    grep -qF -- "$text" "$work/out" || fail "$*: expected: $text"
}

verbs=$("$onward" --help | sed -n 's/^  \([a-z][a-z]*\) .*/\1/p')
[ "$(echo "$verbs" | wc -l)" -gt 15 ] || fail "onward --help lists too few verbs"
"$onward" --help | grep -A 1 -x 'Everyday commands:' | grep -q '^  status ' || fail "onward --help does not group its verbs"
for verb in $verbs; do # usage, and the first list of options, which an empty line ends
    "$onward" "$verb" --help >"$work/out" || fail "$verb --help: exit status $?"
    awk '/^$/ && ++empty == 2 { end = NR } END { exit !(end && end <= 24) }' "$work/out" ||
        fail "$verb --help: its first part does not fit 24 lines"
    [ "$("$onward" "$verb" -h)" = "$(cat "$work/out")" ] || fail "$verb -h: expected what --help shows"
done
answers 2 'the nearest is `onward status'"'" statsu t
answers 2 'onward --help' helicopter
answers 2 'run: --chekpoint: no such option; the nearest is --checkpoint' run --chekpoint 5 true
answers 2 'mpiexec: --timeout: ' mpiexec --timeout 5 true
answers 2 'run: --hos: expected one of --hosts --host --hostfile' run --hos n1 true
answers 2 'run: --task: expected ID behind it' run --task
answers 2 'run: -n: expected N behind it' run -qn
answers 2 'status: -x: no such option' status -jx t
answers 2 'status: --json: expected no value' status --json=yes
for verb in python exec; do # They take the letters that their help shows. Those of srun are its own.
    answers 2 "$verb: expected " "$verb" -q -d "$work"
done
for verb in srun ibrun mpiexec.hydra; do
    "$onward" $verb --help >"$work/out"
    ! grep -qE '^  -[dq], ' "$work/out" || fail "$verb --help shows a letter that the launcher gets"
done
answers 2 'checkpoint: u: expected' checkpoint t u
answers 2 'the nearest is `onward farm'"'" help fram
"$onward" submit --print -N 2 -- mpirun -np 4 ./heat 100 >"$work/out" 2>&1
grep -q '^exec .*onward mpirun .*-np 4 ./heat 100$' "$work/out" || fail "submit: expected the line of mpirun"

mkdir "$work/bin"
PATH=$work/bin "$onward" help drain >"$work/out" 2>&1 || fail "help without man: exit status $?"
grep -q 'man is not installed' "$work/out" || fail "help without man: expected a line that says so"
grep -q '^Usage: onward drain' "$work/out" || fail "help without man: expected the usage"
if command -v man >/dev/null; then
    "$onward" help drain >"$work/out" 2>&1 || fail "help drain: exit status $?"
    grep -q '^ *onward drain .*HOST' "$work/out" || fail "help drain: expected its man page"
    ! grep -q "$(printf '[\033\010]')" "$work/out" || fail "help drain: expected plain text where there is no terminal"
fi
[ $failures = 0 ]
