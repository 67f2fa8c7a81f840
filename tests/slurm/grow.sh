# shellcheck shell=sh disable=SC2154
# grow.sh - what the scenarios of `onward submit --grow' share, on top of takeover.sh.

# submit_growing MIN MAX MINUTES: the task `grown'. The nodes that it holds are counted until ends_grown.
submit_growing() {
    most=$2
    at_login "PYTHONPATH='$PYTHONPATH' PYTHONDONTWRITEBYTECODE=1 onward submit --grow -N $1-$2 -t $3 --ntasks-per-node=1 -c 2 \
        -o '$work/job-%j.log' -- run --task grown --checkpoint 100000 $python '$steady' '$work/grown'" >"$work/submit.log" 2>&1 || fail "submit"
    while sleep 2; do
        at_login squeue -h -p main -t R -o %D | awk '{ sum += $1 } END { print sum + 0 }'
    done >"$work/held" 2>/dev/null &
    backgrounds="$backgrounds $!"
}
works_without() { lineup_is grown ".workers == $1 and (.hosts | has(\"$2\") | not)"; } # WORKERS NODE
has_no_jobs() { [ -z "$(at_login squeue -h -t PD,R)" ]; }
ends_grown() {
    touch "$work/grown.end"
    await 120 test -e "$work/grown/complete.json"
    await 60 has_no_jobs
    [ "$(sort -n "$work/held" | tail -n 1)" = "$most" ] || fail "it held up to $(sort -n "$work/held" | tail -n 1) nodes, expected $most"
    is_undisturbed grown
    tell_pauses grown
}
