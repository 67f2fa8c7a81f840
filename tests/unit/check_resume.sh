#!/bin/sh
# tests/suites.py runs what its table says: by scope, sample, part and company. --resume runs what an interruption has left,
# forgets no failure, and refuses other sources. A skip that is not listed fails.
# The script runs in a repository of its own, in which make is a double.
set -eu
command -v git >/dev/null || { echo "git is not installed"; exit 77; }
unset GIT_DIR GIT_WORK_TREE GIT_INDEX_FILE ONWARD_TEST_SAMPLE TESTS_AT_ONCE # A hook of git sets these to the real repository.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/bin" "$work/build/tests" "$work/tests"
cp "${srcdir:-.}/tests/suites.py" "$work/tests"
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
host?.lab   ci/2   lab    cluster
*.mpi       all    one    any
END
touch tests/timed.mpi tests/long.mpi tests/host1.lab tests/host2.lab
echo 'echo "$WORDS,${ONWARD_TEST_SAMPLE:-all}"' >tests/cases.mpi
printf '# a reason\n\n^all host1: the log of host1\n' >tests/allowed-skips
echo 5 >tests/sample
echo /build >.gitignore
commit() { git -c user.name=test -c user.email=test@example.invalid -c commit.gpgsign=false commit -q --allow-empty -m test; }
git init -q . && git add . && commit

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
expect 0 'unit cases-a=two words,7 host1 timed-alone' ci ONWARD_TEST_SAMPLE=7
grep -q ONWARD_TEST_SAMPLE=7 build/output || fail "the log does not tell how to repeat the sample"
expect 0 'unit cases-a=two words,8 host2 timed-alone' ci ONWARD_TEST_SAMPLE=8
expect 2 '' ci ONWARD_TEST_SAMPLE=x
expect 0 'unit cases-a=two words,5 host1 timed-alone' ci
commit
expect 0 'unit cases-a=two words,5 host1 timed-alone' ci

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
