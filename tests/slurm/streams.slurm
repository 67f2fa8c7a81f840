#!/bin/sh
# the agent of a job carries standard input as ssh does: line by line, in bulk, and to its end; a command
# that ignores the signals to the job's steps keeps its streams, and `onward-host hear' still reports them
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
start_slurm 2

cat >"$work/echo.sh" <<'END'
trap '' TERM INT USR1 USR2
while read -r line; do echo "$line $(hostname)"; done
echo end >&2
exit 3
END
mkfifo "$work/asked" "$work/answered"
submit streams -N 2 --no-kill <<END
seq 500000 | onward-host reach n1 cat | cksum >long
ONWARD_HELPER=1 onward-host reach n0 'echo ready; exec onward-host hear' </dev/null >heard &
onward-host reach n1 exec sh echo.sh <asked >answered 2>errors
echo \$? >status
wait
END
exec 4<>"$work/asked" 5<>"$work/answered"
ask() {
    echo "$1" >&4
    answer=$(timeout 60 head -n 1 <&5) || true
    [ "$answer" = "$1 n1" ] || fail "the answer to $1 is '$answer'"
}
ask first
[ "$(cat "$work/long")" = "$(seq 500000 | cksum)" ] || fail "a long input came back changed"
await 30 grep -q ready "$work/heard"
for signal in USR1 USR2 INT TERM; do
    at_login scancel --signal=$signal "$job"
    await 30 grep -qx 'signal 10' "$work/heard"
    ask "after-$signal"
done
sleep 2
ask last
exec 4>&-
job_ends 60 "$job" COMPLETED 0:0
[ "$(cat "$work/status")" = 3 ] || fail "exit status $(cat "$work/status"), expected 3"
grep -qx end "$work/errors" || fail "standard error: $(cat "$work/errors")"
nothing_runs
