#!/bin/sh
# recipes.sh - every recipe names each library that configure cannot do without, and the Python module's source
# archive has its metadata and gives the wheel that the tree gives.
set -eu
source=$(cd "${srcdir:-.}" && pwd)
fail() { echo "FAIL: $*"; exit 1; }

libraries=$(sed -n 's/^ *ONWARD_PKG_NEEDED(\[\([A-Z0-9]*\)\].*/\1/p' "$source"/m4/onward_*.m4)
[ "$(echo "$libraries" | wc -l)" -ge 6 ] || fail "configure needs only: $libraries"
for library in $libraries libyaml; do # Debian's libcyaml-dev does not bring libyaml-dev.
    for recipe in packaging/debian/control.in packaging/onward.spec.in packaging/spack/package.py.in \
        packaging/easybuild/onward.eb.in scripts/setup; do
        grep -v '^ *#' "$source/$recipe" | grep -qi "$library" || fail "$recipe lacks $library"
    done
done

command -v python3 >/dev/null || exit 0
work=$(mktemp -d "${TMPDIR:-/tmp}/onward-recipes.XXXXXX")
trap 'rm -rf "$work"' EXIT
build() { (cd "$1" && python3 -B -c "import build_module; build_module.build_$2('$3')"); }
mkdir "$work/tree" "$work/archive"
build "$source/python" sdist "$work"
tar -x -f "$work"/onward-*.tar.gz -C "$work"
grep -qx 'Name: onward' "$work"/onward-*/PKG-INFO || fail "the source archive has no PKG-INFO"
build "$source/python" wheel "$work/tree"
build "$work"/onward-*/ wheel "$work/archive"
for from in tree archive; do python3 -m zipfile -e "$work/$from"/*.whl "$work/$from/files"; done
diff -r "$work/tree/files" "$work/archive/files" || fail "the source archive gives another wheel"
