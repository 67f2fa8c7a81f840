#!/bin/sh
# import.sh - what onward import says off a terminal: a line every few seconds, here of one that is
# held up meanwhile; what of a file that ends too early; and what it makes of its options.
set -u
onward=$(cd "${builddir:-.}" && pwd)/onward
work=$(mktemp -d "${TMPDIR:-/tmp}/onward-import.XXXXXX")
importer='' failures=0
trap '[ -z "$importer" ] || kill -KILL "$importer" 2>/dev/null; rm -rf "$work"' EXIT

fail() { failures=$((failures + 1)); echo "FAIL: $*"; sed 's/^/    /' "$work/out" "$work/err"; }
is_begun() { set -- "$work"/out.h5.tmp-*; [ -e "$1" ]; }
# import SECONDS OPTION...: stopped for so long once it writes
import() {
    pause_s=$1; shift
    rm -f "$work/out.h5"
    "$onward" import idx --train "$work/images" "$work/labels" "$@" "$work/out.h5" >"$work/out" 2>"$work/err" &
    importer=$!
    # The import runs only in short turns, so it cannot end while this script waits for a core.
    while kill -STOP $importer && ! is_begun && [ ! -e "$work/out.h5" ] && [ ! -s "$work/err" ]; do kill -CONT $importer; sleep 0.002; done
    sleep "$pause_s"; kill -CONT $importer
    wait $importer || fail "exit status $?"
    importer=''
}
# 262144 samples of 28 x 28 zeros
printf '\0\0\10\3\0\4\0\0\0\0\0\34\0\0\0\34' >"$work/images"
truncate -s $((16 + 262144 * 784)) "$work/images"
printf '\0\0\10\1\0\4\0\0\1' >"$work/labels"
truncate -s $((8 + 262144)) "$work/labels"

import 4
[ "$(grep -c '^train: [0-9]* of 262144 samples$' "$work/err")" -ge 1 ] || fail "slow: expected progress"
[ "$(wc -l <"$work/err")" -le 3 ] || fail "slow: expected a line every few seconds"
import 4 --quiet
[ ! -s "$work/err" ] || fail "quiet: expected no progress"

truncate -s 1000 "$work/images"
timeout 60 "$onward" import idx --train "$work/images" "$work/labels" "$work/out.h5" >"$work/out" 2>"$work/err"
[ $? = 2 ] || fail "cut: expected exit status 2"
grep -q 'images: is truncated: it ends within its samples, after 1000 bytes, expected 205520912$' "$work/err" ||
    fail "cut: no sizes"

# tables: tries STATUS OPTION...
tries() {
    expected=$1 status=0; shift
    timeout 60 "$onward" import "$@" >"$work/out" 2>"$work/err" || status=$?
    [ $status = "$expected" ] || fail "$*: exit status $status, expected $expected"
}
says() { cat "$work/out" "$work/err" | grep -q -- "$1" || fail "not said: $1"; }
printf 'kind,size,id\nlow,4.7,1\nhigh,6.1,2\nlow,5.2,3\n' >"$work/a.csv"
cp "$work/a.csv" "$work/b.csv"
tries 2 csv --train "$work/a.csv" "$work/b.csv" # the output is forgotten
says 'b.csv: exists and is not a data file'
tries 2 csv --train "$work/a.csv" "$work/a.csv"
says 'a.csv: is an input of this import'
cmp -s "$work/a.csv" "$work/b.csv" || fail "an input was changed"
tries 0 csv --train "$work/a.csv" --test "$work/b.csv" --label-column kind --leave-out id "$work/t.h5"
says 'a.csv: 3 samples of 1 feature, class in column 1 (kind); header on line 1'
says '^2 classes: 0 high, 1 low$'
says 't.h5 written$'
tries 0 csv --train "$work/a.csv" "$work/b.csv" --label-column kind "$work/t.h5" --test "$work/b.csv"
says 'b.csv: 3 samples of 2 features'
tries 2 csv --train "$work/a.csv" --test "$work/b.csv"
says 'expected the file to write'
tries 2 csv "$work/a.csv" "$work/b.csv" --train "$work/a.csv" "$work/t.h5"
says 'a.csv: expected --train or --test before it'
tries 0 -q csv --train "$work/a.csv" --label-column 0 --test-fraction 0.4 "$work/t.h5"
[ -z "$(cat "$work/out" "$work/err")" ] || fail "quiet: expected nothing"
tries 0 csv --json --train "$work/a.csv" --label-column kind "$work/t.h5"
says '"read": \['
for option in '--header maybe' '--missing some' '--test-fraction 2' '--label-column size2' '--leave-out kind'; do
    # shellcheck disable=SC2086
    tries 2 csv --train "$work/a.csv" --label-column kind $option "$work/t.h5"
done
tries 2 csv --train "$work/a.csv" --label-column 3 "$work/t.h5"
says 'options count columns from 0'
seq 30 | awk 'BEGIN { print "Id,size,class" } { print $1 "," $1 * 7 % 31 "," ($1 > 15) }' >"$work/sorted.csv"
tries 0 csv --train "$work/sorted.csv" "$work/t.h5"
says 'warning: .*column 1 (Id) counts the rows'
! grep -q '(size) counts' "$work/err" || fail "size is no row number"
tries 2 idx --train "$work/images" "$work/labels" --header yes "$work/t.h5"
says 'are for csv'

echo "$failures failures"
[ $failures = 0 ]
