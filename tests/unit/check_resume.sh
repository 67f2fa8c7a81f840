#!/bin/sh
# scripts/check --all --resume runs what an interruption left, forgets no failure, and refuses other sources.
# It runs single parts, and fails on a skip that is not listed.
# The script runs in a repository of its own, in which make and the other tools are doubles.
set -eu
command -v git >/dev/null || { echo "git is not installed"; exit 77; }
unset GIT_DIR GIT_WORK_TREE GIT_INDEX_FILE # A hook of git sets these to the real repository.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/scripts" "$work/bin" "$work/build/pypi/bin" "$work/tests" "$work/python"
cp "${srcdir:-.}/scripts/check" "$work/scripts"
cd "$work"
for tool in scripts/setup scripts/build scripts/check-format scripts/site bin/python3 bin/shellcheck bin/cppcheck build/pypi/bin/lint-imports; do
    echo '#!/bin/sh' >$tool
done
cat >bin/make <<'END'
#!/bin/sh
[ "${4:-}" = -k ] || exit 0
target=$6 result=PASS
directory=build/tests/${target#check-}
mkdir -p "$directory"
if [ "$target" = check-gpu ] && [ ! -e "$directory/early.log" ]; then
    echo early | tee -a build/targets >"$directory/early.log"
    echo ":global-test-result: PASS" >"$directory/early.trs"
fi
[ ! -e "$directory/test.log" ] || exit 0
echo "the log of $target" >"$directory/test.log"
[ "$target" != "${INTERRUPTED:-}" ] || kill -KILL 0
[ "$target" != "${FAILING:-}" ] || result=FAIL
[ "$target" != "${SKIPPING:-}" ] || result=SKIP
echo "$target" >>build/targets
echo ":global-test-result: $result" >"$directory/test.trs"
END
chmod +x scripts/* bin/* build/pypi/bin/*
printf '# a reason\n\n^all test: the log of check-slurm\n' >tests/allowed-skips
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
first='check check-generated check-slurm check-lab early' rest='check-gpu early check-gpu check-wheel'

expect 2 '' scripts/check --all --resume
expect 0 "$first $rest" scripts/check --all
totals=$(tail -n 1 build/output)
expect 137 "$first" INTERRUPTED=check-gpu scripts/check --all
expect 0 "$rest" scripts/check --all --resume
[ "$(tail -n 1 build/output)" = "$totals" ] || fail "expected the totals of a whole run, $totals"

expect 2 '' scripts/check --all --part none
expect 1 check-lab SKIPPING=check-lab scripts/check --all --part lab
expect 0 check-slurm SKIPPING=check-slurm scripts/check --all --part slurm
expect 0 check-lab scripts/check --all --resume --part lab
expect 0 "check check-generated early $rest" scripts/check --all --resume
tail -n 1 build/output | grep -q ' 0 failed, 1 skipped' || fail "expected the skip of the first part"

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
