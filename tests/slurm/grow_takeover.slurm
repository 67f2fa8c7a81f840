#!/bin/sh
# The launcher's node loses power while a growing task stops for its time limit. The launcher that takes over sees no step,
# and still submits the next job.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
start_slurm 3
# No node is free for an exchange. Steps of 5 s make the stop long enough to strike in it.
at_login "onward submit --grow -N 3-3 -t 2 --ntasks-per-node=1 -c 2 -o '$work/job-%j.log' \
    -- run --task job --checkpoint 100000 '$builddir/trial' --pause 5000000" >"$work/submit.log" 2>&1 || fail "submit"
await 200 is_logged job request '.by | test("n0.* leave")'
"$lab" kill n0
await 60 grep -q 'will go on with the task' "$work/job-1.log"
next=$(sed -n 's/.*job \([0-9]*\) will go on with the task/\1/p' "$work/job-1.log")
await_state 60 "$next" PENDING
