# shellcheck shell=sh disable=SC2154,SC2034
# links.sh - what the scenarios with bad links share, on top of lib.sh.
# shellcheck source=tests/lab/resident.sh
. "$srcdir/tests/lab/resident.sh"
command -v nft >/dev/null || { echo "skipped: no nft here (nftables)"; exit 77; }
link=$srcdir/tests/lab/link limit_s=900
export ONWARD_SLOW=share

works_on() { # TASK HOSTS: the newest lineup has made a step, and its hosts match that pattern
    lineup_is "$1" ".hosts | keys | join(\" \") | test(\"^$2\$\")" && has_step "$1" $(($(newest_lineup "$1" | field resume_step) + 2))
}
# leaves_out TASK HOSTS TEXT: after a strike the task goes on with those hosts, and tells why
leaves_out() {
    lost_at=$(now_ms)
    await 240 works_on "$1" "$2"
    since "$(grep -m 1 -E "$3" "$work/$1.log")"
    grep -q -E "$3" "$work/$1.log" || fail "$1: expected '$3'"
}
# ends_as_alone TASK STARTS COMMAND...: with the bits that the command prints for the same number of steps
ends_as_alone() {
    task=$1 starts=$2
    shift 2
    await_end 300 "$launcher"
    [ "$status" = 0 ] || fail "$task ended with $status"
    no_steps_lost "$task"
    [ "$(grep -c '^start' "$work/$task.notes")" = "$starts" ] || fail "$task: a program was started again"
    result=$(grep -E '^[0-9]+ [0-9a-f]{16}$' "$work/$task.log" | head -n 1)
    [ "$result" = "$(OMP_NUM_THREADS=1 "$@" "${result% *}")" ] || fail "$task: other bits than alone"
}
