#!/bin/sh
# tidy.sh - onward gc removes what no task needs, and nothing before somebody said so; onward rm asks all hosts of
# the task; onward status shows what tasks take
# shellcheck source=tests/unit/launch/supervise/supervise_lib.sh
. "${srcdir:-.}/tests/unit/launch/supervise/supervise_lib.sh"
write() { "${builddir:-.}/tests/unit/store/checkpoint/write_checkpoint" "$work" "$@" || fail "write_checkpoint $*"; }
steps() { (cd "$work/$1/ckpt" && echo step-*.h5); }
# verb STATUS ARGUMENT...
verb() {
    expected=$1 status=0; shift; story=$*
    tests=$((tests + 1))
    timeout -k 1 40 "$onward" "$@" >"$work/out" 2>"$work/err" </dev/null || status=$?
    [ $status = "$expected" ] || fail "$*: exit status $status, expected $expected"
}

write over 2 10 20 30
write goes-on 2 10 20
echo '{"task":"over","incarnation":1,"epoch":1,"step":30,"seconds":1}' >"$work/over/complete.json"
# Copies of a task whose run directory was removed, in the node-local directory of another one
run complete:done 0 --local-dir "$work/memory"
copies=$work/memory/onward-$(id -u)/gone.0000000000000001
mkdir -p "$copies" && chmod 700 "$work/memory/onward-$(id -u)" "$copies"
head -c 3000000 /dev/zero >"$copies/i1.XYZ.state"
ln -s "$(stat -c %D "$work"):$work/gone" "$copies.home"

# The default place is the test's own, since /dev/shm holds the copies of other tests.
export ONWARD_LOCAL_DIR="$work/default"
verb 0 gc --dry-run; says 'task over, which is complete: 2 old checkpoints'
says "3.0 MB  $work/memory on this host: copies of 1 task, complete or removed"; silent_about goes-on
verb 2 gc; says 'nothing was removed; --yes'
[ "$(steps over)" = 'step-00000010.h5 step-00000020.h5 step-00000030.h5' ] && [ -e "$copies" ] || fail "removed without a yes"
verb 0 gc --yes; says '^removed 3.0 MB'
[ "$(steps over)" = step-00000030.h5 ] || fail "left: $(steps over)"
[ "$(steps goes-on)" = 'step-00000010.h5 step-00000020.h5' ] || fail "a task that can go on lost a checkpoint"
[ ! -e "$copies" ] || fail "the copies are there still"
verb 0 gc --yes; says 'nothing to remove'
# No task names the default place.
copies=$ONWARD_LOCAL_DIR/onward-$(id -u)/gone.0000000000000002
mkdir -p "$copies" && chmod 700 "$ONWARD_LOCAL_DIR/onward-$(id -u)" "$copies"
head -c 2000000 /dev/zero >"$copies/i1.XYZ.state"
ln -s "$(stat -c %D "$work"):$work/gone" "$copies.home"
verb 0 gc --yes; says '^removed 2.0 MB'
unset ONWARD_LOCAL_DIR

head -c 5000000 /dev/zero >"$work/goes-on/large"
verb 0 status; says 'TASK .* DISK  MEMORY$'; says '^goes-on .* 5\.[0-9] MB  *0 B$'
verb 0 status goes-on; says '^takes  *5\.[0-9] MB'

# The hosts of a task are asked, and one that does not answer keeps nobody from removing it.
printf '#!/bin/sh\necho "$2: $3" >>"%s/calls"\nexec "%s" "$@"\n' "$work" "$agent" >"$work/agent" && chmod +x "$work/agent"
agent=$work/agent; over hosts:wide 0; rm "$work/calls"
verb 0 rm wide; called '^n0: .*=wide.*onward-keeper'; called '^n1: .*=wide.*onward-keeper'; silent_about answer; [ ! -e "$work/wide" ] || fail "wide is there still"
over hosts:wide 0; host n1 dead
verb 0 rm wide; says 'rm wide: no answer from n1'; [ ! -e "$work/wide" ] || fail "wide is there still"
healthy

# A task needs no whole name if only one fits.
export ONWARD_DIR="$work/short"
work=$ONWARD_DIR && mkdir "$work"
verb 2 resume; says 'found no resumable task'
run complete:tune-done 0; run time-over:tune-10 75; run time-over:other 75
verb 2 resume; says '2 resumable tasks fit: other, tune-10$'
verb 2 status tune; says '2 tasks fit: tune-10, tune-done$'
verb 0 status tune-d; says '^task  *tune-done$'
verb 0 top ot; says 'task other'
verb 2 status tune-1; verb 2 status --json tune-d; verb 2 status ''; verb 2 rm ot
verb 2 stop; says 'found no running task'
export STORY=complete
verb 0 resume tune; says 'resume tune-10$'
verb 2 rm --complete other
verb 0 rm --complete; says 'removed tune-10'; says 'removed tune-done'
[ -e "$work/other" ] && [ ! -e "$work/tune-done" ] || fail "rm --complete has left $(ls "$work")"
verb 0 resume; says 'resume other$'

# The same command names its stopped task, and a person may decline the new start.
STORY=time-over; verb 75 run -n 2 --elastic -- true a
stopped=$(cd "$work" && echo true-*)
sed -i 's/"checkpoint_step": *-1/"checkpoint_step":6/' "$work/$stopped/status.json"
STORY=complete; sleep 1 # The names of later tasks sort behind it.
verb 0 run -n 2 --elastic -- true b; silent_about 'was stopped'
status=0; echo n | script -qec "'$onward' run -n 2 --elastic -- true a" /dev/null >"$work/out" || status=$?
[ $status = 2 ] && [ "$(find "$work"/true-* -prune | wc -l)" = 2 ] || fail "the declined start has ended with $status"
verb 0 run -n 2 --elastic -- true a; says "was stopped, and has saved step 6: .onward resume $stopped'"
verb 0 run -n 2 --elastic -- true a; silent_about 'was stopped'
work=${work%/short}
echo "$tests tests, $failures failed"
[ $failures = 0 ]
