#!/bin/sh
# recipes.sh - every recipe names each library that configure cannot do without. `make check-install' and
# `make check-packages' build and install the packages.
set -eu
source=$(cd "${srcdir:-.}" && pwd)
fail() { echo "FAIL: $*"; exit 1; }

libraries=$(sed -n 's/^ *ONWARD_PKG_NEEDED(\[\([A-Z0-9]*\)\].*/\1/p' "$source"/m4/onward_*.m4)
[ "$(echo "$libraries" | wc -l)" -ge 6 ] || fail "configure needs only: $libraries"
for library in $libraries; do
    for recipe in packaging/debian/control.in packaging/onward.spec.in packaging/spack/package.py.in \
        packaging/easybuild/onward.eb.in packaging/conda/recipe.yaml.in scripts/setup; do
        grep -v '^ *#' "$source/$recipe" | grep -qi "$library" || fail "$recipe lacks $library"
    done
done

# pip shows this line of configure's, which has to name the packages.
work=$(mktemp -d "${TMPDIR:-/tmp}/onward-recipes.XXXXXX")
trap 'rm -rf "$work"' EXIT
[ ! -e "$source/config.status" ] || exit 0 # configure refuses a second build beside one in the source tree
! (cd "$work" && "$source/configure" -q MPI_LIBS=-lmpi ZLIB_LIBS=-labsent YAML_LIBS=-labsent) >"$work/log" 2>&1 || fail "configure went on"
grep -q 'error: .*libyaml-dev zlib1g-dev (Debian.*libyaml-devel zlib-devel (Fedora.*yaml zlib (conda' "$work/log" || fail "$(cat "$work/log")"
