# slow.sh - what the scenarios of slow workers share, after lib.sh. Nothing here depends on how fast the machine is:
# a task runs until the awaited event has come.
# begin TASK OPTIONS... -- PROGRAM...
begin() {
    task=$1; shift
    timeout -k 10 $((2 * limit_s)) "$onward" run --task "$task" "$@" >"$work/$task.out" 2>"$work/$task.log" </dev/null &
    running=$!
    await 60 grep -q '"event": *"epoch"' "$work/$task/events.jsonl"
}
end() {
    : >"$work/$task/enough"
    wait "$running" || fail "$task ended with $?"
    completed "$task"
}
logged() { tr -d ' ' <"$work/$task/events.jsonl" | grep -E -- "$1" | grep -qE -- "${2:-.}"; } # PATTERN [PATTERN]
# has_share RANK PATTERN: in the newest deal outside of a swap, the rank has such a number of subtasks
has_share() {
    tr -d ' ' <"$work/$task/events.jsonl" | grep '"event":"shares"' | grep '"swap":false' | tail -n 1 |
        grep -qE "\"ranges\":\[(\[[0-9]+,[0-9]+\],){$1}\[[0-9]+,($2)\]"
}
is_beyond() { [ "$(steps_of "$task")" -ge "$1" ]; }
await_steps() { await 60 is_beyond $(($(steps_of "$task") + $1)); }
