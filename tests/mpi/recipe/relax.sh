# shellcheck shell=sh disable=SC2154
# relax.sh - what the scenarios of the stand-in relax.py share, after lib.sh. It also makes the undisturbed run.
srcdir=$(cd "$srcdir" && pwd)
relax=$srcdir/tests/mpi/recipe/relax.py
export ONWARD_RECIPE_PATH="$work/recipes" XDG_CONFIG_HOME="$work/config"
mkdir "$work/recipes" "$work/cases"
unwrap_python3 # A timed stop must not come before the first step of the code.
# shellcheck disable=SC2016
sed -n '/^```yaml/,/^```$/p' "$srcdir/doc/users/reference/recipes.md" | grep -v '^```' >"$work/recipes/relax.yaml"

new_case() { # NAME LINE...
    mkdir "$work/cases/$1" && cd "$work/cases/$1" || exit 1
    shift
    printf '%s\n' 'STEPS = 30' 'PAUSE = 0.01' 'EVERY = 4' 'START = 0 # anew' "$@" >in
    cp in in.first
}
in_background() { # ARGUMENT...
    "$onward" "$@" >out 2>>log &
    launcher=$!
}
ends_with() { # STATUS
    wait "$launcher" && status=0 || status=$?
    [ "$status" = "$1" ] || fail "$PWD: exit status $status, expected $1: $(cat log)"
}
says() { grep -q -e "$1" log || fail "$PWD: expected '$1' in: $(cat log)"; }
is_whole() {
    for file in TRAJ STATE OUTCAR "$@"; do cmp "$file" "../plain/$file" || fail "$PWD: $file differs"; done
    cmp in in.first || fail "$PWD: the input was edited"
    [ ! -e STOPCAR ] || fail "$PWD: the stop file is left"
}

new_case plain
"$relax" in >out
