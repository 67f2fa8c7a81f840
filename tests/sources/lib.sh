# shellcheck shell=sh
# lib.sh - what the checks of the sources share. They run in the top folder, and skip if their tool is missing.
set -eu
builddir=$(cd "${builddir:-.}" && pwd)
cd "$(dirname "$0")/../.."
unset MAKEFLAGS MAKELEVEL # A make in a test must not take on the TESTS of the make that runs it.
needs() { command -v "$1" >/dev/null || { echo "$1 is not installed"; exit 77; }; }
sample() { # STRIDE: passes on each such line of its input, or all lines under --all
    if [ -n "${ONWARD_TEST_SAMPLE:-}" ]; then awk "(NR + $ONWARD_TEST_SAMPLE) % $1 == 0"; else cat; fi
}
run_pinned() { # LINTER ARGUMENT...
    [ -e build/linters/installed ] || { echo "scripts/setup-linters has not installed $1"; exit 77; }
    linter=$1
    shift
    exec "build/linters/bin/$linter" "$@"
}
