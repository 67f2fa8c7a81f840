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
with_module() { # MODULE ARGUMENT...: the first python3 that has the module runs it
    for python in python3 /usr/bin/python3; do
        if "$python" -c "import $1" 2>/dev/null; then exec "$python" -m "$@"; fi
    done
    echo "no Python here has $1"
    exit 77
}
