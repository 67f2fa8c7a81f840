# slow.sh - what the scenarios of slow workers share, after lib.sh. Nothing here depends on how fast the machine is:
# a task runs until the awaited event has come.
# begin TASK OPTIONS... -- PROGRAM...
begin() {
    task=$1; shift
    timeout -k 10 $((2 * limit_s)) "$onward" run --task "$task" "$@" >"$work/$task.out" 2>"$work/$task.log" </dev/null &
    running=$!
    await 60 is_logged "$task" epoch
}
end() {
    : >"$work/$task/enough"
    wait "$running" || fail "$task ended with $?"
    completed "$task"
}
# has_share RANK PATTERN: in the newest deal outside of a swap, the rank has such a number of subtasks
has_share() {
    log_holds "$task" "[$(selected shares '.swap == false')] | last.ranges[$1][1] | tostring | test(\"^($2)\$\")"
}
is_beyond() { status_is "$task" ".step >= $1"; }
await_steps() { await 60 is_beyond $(($(steps_of "$task") + $1)); }
