#!/bin/sh
# scripts/build runs configure again if that was interrupted, and not if it had ended. configure and make are doubles.
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/scripts" "$work/bin"
cp "${srcdir:-.}/scripts/build" "$work/scripts"
cd "$work"
cat >configure <<'END'
#!/bin/sh
echo started >>../configure_runs
touch Makefile
[ -z "${INTERRUPTED:-}" ] || exit 130
touch libtool && chmod +x libtool
END
printf '#!/bin/sh\ntest -x libtool\n' >bin/make
chmod +x configure bin/make
PATH=$work/bin:$PATH
fail() { echo "FAIL: $*"; exit 1; }

! INTERRUPTED=1 scripts/build || fail "the build went on after an interrupted configure"
scripts/build || fail "the build does not recover from an interrupted configure"
scripts/build || fail "a configured tree does not build"
[ "$(wc -l <configure_runs)" -eq 2 ] || fail "configure ran $(wc -l <configure_runs) times, expected 2"
