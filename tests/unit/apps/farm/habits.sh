#!/bin/sh
# habits.sh - onward farm makes the commands that users of GNU parallel and xargs expect, or names the way on.
# shellcheck disable=SC2016
set -u
onward=$(cd "${builddir:-.}" && pwd)/onward
work=$(mktemp -d "${TMPDIR:-/tmp}/onward-habits.XXXXXX") || exit 1
trap 'rm -rf "$work"' EXIT
cd "$work" || exit 1
failures=0

fail() { failures=$((failures + 1)); echo "FAIL: $*"; sed 's/^/    /' out err; }
farm() { seq 2 | "$onward" farm --dry-run "$@" >out 2>err; }
makes() { # makes 'COMMAND|COMMAND' ARGUMENT...
    expected=$1; shift
    { farm "$@" && [ "$(paste -s -d '|' out)" = "$expected" ]; } || fail "$*: expected $expected"
}
refuses() { # refuses TEXT ARGUMENT...
    expected=$1; shift
    farm "$@"
    { [ $? = 2 ] && grep -qF -- "$expected" err; } || fail "$*: expected a refusal with: $expected"
}

# A script that takes arguments gets the values; a list of commands stays a list.
printf '#!/bin/sh\n# it'\''s a script\nrm -r "old/$1"\n' >script
printf '#!/usr/bin/env python3\nimport sys\n' >python
printf 'awk '\''{print $1}'\'' a\ntrue\n' >list
chmod +x script python list
makes './script 1|./script 2' ./script
makes './python 1|./python 2' ./python
makes "awk '{print \$1}' a|true" ./list
grep -qF './list {}' err || fail "expected a word about the unused values"

# Several rows for one command
makes 'cp in/a.x in/b.x out;ls|cp in/c.x out;ls' -N 2 'cp in/{}.x out;ls' ::: a b c
makes 'f -i1 -i2>log' -X 'f -i{}>log'
makes 'f -i1 2' -m 'f -i{}'
makes 'f "x 1 2 y"' -N 2 'f "x {} y"'
makes 'f a c a d|f b c b d' -N 2 f ::: a b ::: c d
makes 'f b a' -N 1 --colsep , 'f {2} {1}' ::: a,b

# An empty line does not shift the pairs.
printf 'a\n\nc\n\n' >gap
makes "f a 1|f '' 2|f c 3" f :::: gap :::+ 1 2 3
makes "f a 1|f '' 2|f c 3" --link f :::: gap ::: 1 2 3
makes 'f a 1|f c 1' f :::: gap ::: 1

for table in 'n,v\ra,1\rb,2\r' 'sep=;\r\nn;v\r\na;1\r\nb;2\r\n' 'n,v\na,1\n  \nb,2\n' 'n;v\r"a";1\rb;"2"\r'; do
    printf %b "$table" >table
    makes 'f 1 a|f 2 b' --csv --header 'f {v} {n}' :::: table
done

printf 'lr, name\n0.1, one \n0.2 , " two, 2" \r\n' >table
makes "f 0.1 one|f 0.2 ' two, 2'" --csv --header 'f {lr} {name}' :::: table

makes 'f b' --will-cite --bar -r --dryrun --xapply -C , --halt-on-error now,fail=1 --timeout 1.5h 'f {2}' ::: a,b
makes 'make -j 4 -r 1|make -j 4 -r 2' -j -d . make -j 4 -r
refuses '-n 4' --retries 1 -j 4 f
refuses '-n 4' --header : -kj4 f
refuses '-n 4' -P 4 f
refuses 'each core' -j+0 f
refuses '--null' -d '\n' f
refuses '--null' -d, f
refuses 'onward resume' --joblog log --resume f
refuses '--hosts' --sshlogin=a,b f
refuses 'seconds' --timeout 1x f

echo "$failures failures"
[ $failures = 0 ]
