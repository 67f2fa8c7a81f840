#!/bin/sh
# A node fails while all nodes of a growing task leave for their time limit. The other nodes still save their step, and the
# next job is submitted. First the launcher's node fails under a C program, so that the launcher that takes over sees no
# step. Then resident programs wait for a failed node until the limit.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/lab/takeover.sh
. "$srcdir/tests/lab/takeover.sh"
start_slurm 3
next_job_of() { # JOB SECONDS
    await "$2" grep -q 'will go on with the task' "$work/job-$1.log"
    next=$(sed -n 's/.*job \([0-9]*\) will go on with the task/\1/p' "$work/job-$1.log")
    await_state 60 "$next" PENDING
}

# No node is free for an exchange. Steps of 5 s make the stop long enough to strike in it.
at_login "onward submit --grow -N 3-3 -t 2 --ntasks-per-node=1 -c 2 -o '$work/job-%j.log' \
    -- run --task job --checkpoint 100000 '$builddir/trial' --alloc --pause 5000000" >"$work/submit.log" 2>&1 || fail "submit"
await 200 is_logged job request '.by | test("n0.* leave")'
"$lab" kill n0
reached=$(status_of job step)
next_job_of 1 60
status_is job ".checkpoint_step >= $reached and $reached > 0" || fail "job reached step $reached: $(cat "$work/job/status.json")"

at_login scancel "$next" 1
at_login "PYTHONPATH='$PYTHONPATH' PYTHONDONTWRITEBYTECODE=1 onward submit --grow -N 2-2 -t 2 --ntasks-per-node=1 -c 2 \
    -o '$work/job-%j.log' -- run --task grown --min 2 --wait 600 --checkpoint 100000 $python '$steady' '$work/grown'" \
    >"$work/submit.log" 2>&1 || fail "submit"
second=$((next + 1))
trains_with grown 2
"$lab" kill n2
await 60 grep -q 'waiting 600 s' "$work/job-$second.log"
next_job_of $second 120
saved_all grown
