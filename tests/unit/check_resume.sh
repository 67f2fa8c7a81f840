#!/bin/sh
# tests/suites.py runs what its table says: by scope, part and company. CI takes the tests of the changed folders, within
# its budget. --resume runs what an interruption has left, forgets no failure, and refuses other sources.
# A skip that is not listed fails. The script runs in a repository of its own, in which make is a double.
set -eu
command -v git >/dev/null || { echo "git is not installed"; exit 77; }
unset GIT_DIR GIT_WORK_TREE GIT_INDEX_FILE ONWARD_TEST_SAMPLE TESTS_AT_ONCE # A hook of git sets these to the real repository.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/bin" "$work/build/tests" "$work/tests"
cp "${srcdir:-.}/tests/suites.py" "${srcdir:-.}/tests/choice.py" "$work/tests"
cd "$work"
cat >bin/make <<'END'
#!/bin/sh
[ "$1" = -k ] || exec echo tests/unit
for last; do :; done
for test in ${last#TESTS=}; do
    name=$(basename "${test%.*}") result=PASS
    [ "$name" != "${INTERRUPTED:-}" ] || kill -KILL 0
    [ "$name" != "${FAILING:-}" ] || result=FAIL
    [ "$name" != "${SKIPPING:-}" ] || result=SKIP
    printf 'the log of %s\n%s\n' "$name" $result >"tests/$name.log"
    [ "$2" != -j1 ] || name=$name-alone
    [ ! -e "$test" ] || name=$name=$(sh "$test")
    echo "$name" >>ran
    echo ":global-test-result: $result" >"${test%.*}.trs"
done
END
chmod +x bin/make
cat >tests/suites.txt <<'END'
unit        fast   units  any
timed.mpi   short  one    alone
cases.mpi:a ci     one    any      'WORDS=two words'
host?.lab   ci     lab    cluster
*.mpi       all    one    any
END
touch tests/timed.mpi tests/long.mpi tests/host1.lab tests/host2.lab
echo 'echo "$WORDS,${ONWARD_TEST_SAMPLE:-all}"' >tests/cases.mpi
printf '# a reason\n\n^all host1: the log of host1\n' >tests/allowed-skips
cat >tests/ci.txt <<'END'
budget 100
always: cases-a
install browser 5: timed
one/: timed
two/: host*
END
printf '%s\n' 'cases-a 50' 'host1 40' 'host2 30' 'long 9' 'timed 30' 'unit 60' >tests/times.txt
mkdir one two
echo /build >.gitignore
commit() { # [DAY]
    git add . && GIT_COMMITTER_DATE="@$((${1:-20009} * 86400 + 43200)) +0000" \
        git -c user.name=test -c user.email=test@example.invalid -c commit.gpgsign=false commit -q --allow-empty -m test
}
git init -q . && commit 20000

fail() { echo "FAIL: $*"; cat build/output; exit 1; }
# expect STATUS TESTS ARGUMENTS [VARIABLE...]: it ends with that status, and has run those tests
expect() {
    expected="$1: $2" arguments=$3 status=0
    shift 3
    : >build/ran
    # shellcheck disable=SC2086
    PATH=$work/bin:$PATH setsid -w env "$@" python3 -B tests/suites.py $arguments >build/output 2>&1 || status=$?
    seen="$status: $(xargs <build/ran)"
    [ "$seen" = "$expected" ] || fail "$arguments $*: saw '$seen', expected '$expected'"
}
expect 0 unit fast
expect 0 'unit timed-alone' short SKIPPING=timed
# Without an earlier day in the history, all counts as changed. The first row chooses first, and leaves no room.
expect 0 'unit cases-a=two words,20000 timed-alone' ci
grep -q ONWARD_TEST_SAMPLE=20000 build/output || fail "the log does not tell how to repeat the choice"
expect 0 '' 'ci --installs'
[ "$(cat build/output)" = browser ] || fail "expected the install of the chosen test"
commit 20001
expect 0 'unit cases-a=two words,20001' ci
expect 0 '' 'ci --installs'
[ -z "$(cat build/output)" ] || fail "expected no install"
touch two/file
expect 0 'unit cases-a=two words,20001 host1 host2' ci
commit 20001 && commit 20001
expect 0 'unit cases-a=two words,20001 host1 host2' ci
commit 20002
expect 0 'unit cases-a=two words,20002' ci
expect 0 'unit cases-a=two words,20001 host1 host2' ci ONWARD_TEST_SAMPLE=20001
expect 2 '' ci ONWARD_TEST_SAMPLE=x
# A changed test runs, if it fits into a third of the free time.
sed -i 's/budget 100/budget 160/' tests/ci.txt
echo | tee tests/host1.lab >tests/host2.lab
expect 0 'unit cases-a=two words,20002 host2' ci
if [ "$(stat -c %W tests/ci.txt)" != 0 ]; then
    expect 0 '' 'ci --record'
    grep -qx 'host1 40' tests/times.txt && ! grep -qx 'host2 30' tests/times.txt || fail "expected a new time only for what has run"
fi
git checkout -q .

first='unit cases-a=two words,all long host1' rest='host2 timed-alone'
expect 2 '' 'all --resume'
expect 0 "$first $rest" all ONWARD_TEST_SAMPLE=7
totals=$(tail -n 1 build/output)
expect 137 "$first" all INTERRUPTED=host2
expect 0 "$rest" 'all --resume'
[ "$(tail -n 1 build/output)" = "$totals" ] || fail "expected the totals of a whole run, $totals"

expect 2 '' 'all --part none'
expect 1 'host1 host2' 'all --part lab' SKIPPING=host2
expect 0 'host1 host2' 'all --part lab' SKIPPING=host1
expect 0 unit 'all --resume --part units'
expect 0 'cases-a=two words,all long timed-alone' 'all --resume'
tail -n 1 build/output | grep -q ' 0 failed, 1 skipped' || fail "expected the skip of the first part"

expect 137 "$first" all FAILING=long INTERRUPTED=host2
expect 1 "$rest" 'all --resume'
grep -q 'the log of long' build/output || fail "the earlier failure is not shown"

touch new.c
expect 2 '' 'all --resume'
rm new.c
echo >>tests/long.mpi
expect 2 '' 'all --resume'
git checkout -q .
expect 1 '' 'all --resume'
commit
expect 2 '' 'all --resume'

touch tests/new.slurm
expect 1 '' fast
grep -q 'no row for tests/new.slurm' build/output || fail "a test without a row is not named"
rm tests/new.slurm tests/timed.mpi
expect 1 '' fast
grep -q 'suites.txt:2: expected a test that exists' build/output || fail "a row without its test is not named"
