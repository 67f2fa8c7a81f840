#!/bin/sh
# scripts/check --all --resume runs what an interruption left, forgets no failure, and refuses other sources.
# The script runs in a repository of its own, in which make and the other tools are doubles.
set -eu
command -v git >/dev/null || { echo "git is not installed"; exit 77; }
unset GIT_DIR GIT_WORK_TREE GIT_INDEX_FILE # A hook of git sets these to the real repository.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/scripts" "$work/bin" "$work/build"
cp "${srcdir:-.}/scripts/check" "$work/scripts"
cd "$work"
for tool in scripts/setup scripts/build scripts/check-format scripts/site bin/python3 bin/shellcheck bin/cppcheck; do
    echo '#!/bin/sh' >$tool
done
cat >bin/make <<'END'
#!/bin/sh
[ "${4:-}" = -k ] || exit 0
target=$6 result=PASS
[ "$target" != "${INTERRUPTED:-}" ] || kill -KILL 0
[ "$target" != "${FAILING:-}" ] || result=FAIL
echo "$target" >>build/targets
directory=build/tests/${target#check-}
mkdir -p "$directory"
echo "the log of $target" >"$directory/test.log"
echo ":global-test-result: $result" >"$directory/test.trs"
END
chmod +x scripts/* bin/*
echo /build >.gitignore
commit() { git -c user.name=test -c user.email=test@example.invalid -c commit.gpgsign=false commit -q --allow-empty -m test; }
git init -q . && git add . && commit

fail() { echo "FAIL: $*"; cat build/output; exit 1; }
# expect STATUS TARGETS COMMAND...: it ends with that status, and has run those targets
expect() {
    expected="$1: $2" status=0
    shift 2
    : >build/targets
    PATH=$work/bin:$PATH setsid -w env "$@" >build/output 2>&1 || status=$?
    seen="$status: $(xargs <build/targets)"
    [ "$seen" = "$expected" ] || fail "$*: saw '$seen', expected '$expected'"
}
first='check check-slurm check-lab' rest='check-gpu check-gpu'

expect 2 '' scripts/check --all --resume
expect 0 "$first $rest" scripts/check --all
totals=$(tail -n 1 build/output)
expect 137 "$first" INTERRUPTED=check-gpu scripts/check --all
expect 0 "$rest" scripts/check --all --resume
[ "$(tail -n 1 build/output)" = "$totals" ] || fail "expected the totals of a whole run, $totals"

expect 137 "$first" FAILING=check-lab INTERRUPTED=check-gpu scripts/check --all
expect 1 "$rest" scripts/check --all --resume
grep -q 'the log of check-lab' build/output || fail "the earlier failure is not shown"

touch new.c
expect 2 '' scripts/check --all --resume
rm new.c
echo >>scripts/build
expect 2 '' scripts/check --all --resume
git checkout -q .
expect 1 '' scripts/check --all --resume
commit
expect 2 '' scripts/check --all --resume
