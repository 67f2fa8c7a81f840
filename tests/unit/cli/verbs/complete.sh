#!/bin/bash
# complete.sh - the shells complete verbs, options, tasks and hosts of onward by what it says itself. Exercises
# bash, and zsh and fish where they are installed.
set -u
build=$(cd "${builddir:-.}" && pwd)
scripts=$(cd "${srcdir:-.}/completion" && pwd)
work=$(mktemp -d "${TMPDIR:-/tmp}/onward-complete.XXXXXX")
trap 'rm -rf "$work"' EXIT
export PATH=$build:$PATH ONWARD_DIR=$work/runs
failures=0
fail() { failures=$((failures + 1)); echo "FAIL: $*"; }

for task in first '$(touch bad)' second; do # a directory that is no task's, too
    mkdir -p "$ONWARD_DIR/$task"/{ckpt,logs,requests}
    cat >"$ONWARD_DIR/$task/task.yaml" <<END
{task: "$task", program: run, arguments: [], config: "", directory: /, workers: 2, min_workers: 1, max_workers: 0,
 spares: 0, subtask_count: 1, step_count: 1, checkpoint: auto, checkpoint_keep: 3, created: "", version: 0.1.0}
END
done
cat >"$ONWARD_DIR/first/members.json" <<'END'
{"task": "first", "time": "2026-12-23T03:59:24Z", "incarnation": 1, "epoch": 1, "members": [
 {"member": 1, "rank": -1, "role": "controller", "controller": true, "host": "n1", "pid": 1, "epoch": 1},
 {"member": 2, "rank": 0, "role": "worker", "controller": false, "host": "$(touch bad)", "pid": 2, "epoch": 1},
 {"member": 3, "rank": 1, "role": "worker", "controller": false, "host": "n2", "pid": 2, "epoch": 1}]}
END

by_bash() { # WORD...: as bash has them; it takes --name=value apart
    COMP_WORDS=(onward "$@") COMP_CWORD=$# COMPREPLY=()
    _onward
    echo "${COMPREPLY[*]}"
}
by_zsh() { # WORD...: what zsh would describe
    zsh -f -c '_describe() { print -l -- ${(P)2} }; _files() { print files }; script=$1; shift
        words=(onward "$@") CURRENT=$(($# + 1)); . "$script"' zsh "$scripts/_onward" "$@" | cut -d: -f1 | xargs
}
same() { [ "$2" = "$3" ] || fail "$1: expected '$2', got '$3'"; }

# shellcheck source=completion/onward.bash
. "$scripts/onward.bash"
same 'bash, a verb' status "$(by_bash stat)"
same 'bash, an option' --requeue "$(by_bash run --requ)"
same 'bash, an option of mpirun' --bind-to "$(by_bash mpiexec -np 2 --bin)"
same 'bash, no option of another verb' '' "$(by_bash farm --keep-b)"
same 'bash, a value' 'none' "$(by_bash run --replace = n)"
same 'bash, a task' 'first second' "$(by_bash stop '')"
same 'bash, a host' 'n1 n2' "$(by_bash drain first '')"
same 'bash, one more host' 'n1,n2' "$(by_bash scale --hosts n1,n2 | tr ' ' '\n' | grep -x n1,n2 | uniq)"
same 'bash, a file' '' "$(by_bash train '')"
same 'bash, the form of ckpt' 'first second' "$(by_bash ckpt show '')"
if command -v fish >/dev/null; then
    fish_says() { HOME=$work fish -N -c "source $scripts/onward.fish; complete -C '$1'" | cut -f1 | xargs; }
    same 'fish, a verb' status "$(fish_says 'onward stat')"
    same 'fish, an option' --checkpoint "$(fish_says 'onward run --chec')"
    same 'fish, a task' 'first second' "$(fish_says 'onward stop ')"
    same 'fish, a host' 'n1 n2' "$(fish_says 'onward drain first ')"
fi
if command -v zsh >/dev/null; then
    same 'zsh, a verb' status "$(by_zsh stat)"
    same 'zsh, an option' --checkpoint "$(by_zsh run --chec)"
    same 'zsh, a task' 'first second' "$(by_zsh stop '')"
    same 'zsh, a file' files "$(by_zsh train '')"
fi
[ $failures = 0 ]
