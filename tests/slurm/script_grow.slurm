#!/bin/sh
# `onward submit --grow' starts an unchanged script on two nodes. The node of the job script loses power: the other one takes
# over, and gets a new node. Then a time limit passes. The script ends as under torchrun.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/mpi/lib/torchrun.sh
. "$srcdir/tests/mpi/lib/torchrun.sh"
export STEPS=600
start_slurm 4
under_torchrun
mkdir "$outputs/job"
echo 1 >"$CUES/slow"
at_login "env -C '$outputs/job' PYTHON_EXEC='$python' PYTHONPATH='$PYTHONPATH' PYTHONDONTWRITEBYTECODE=1 CUES='$CUES' STEPS=$STEPS \
    GLOO_SOCKET_IFNAME=eth0 onward submit --grow -N 2-3 -t 3 --ntasks-per-node=1 -c 2 -o '$work/job-%j.log' \
    -- torchrun --task job --checkpoint 100000 --nnodes 2 --nproc-per-node 1 '$script'" >"$work/submit.log" 2>&1 || fail "submit"
trains_on() { await 600 status_is job ".state == \"running\" and .step > $(step_of job | grep . || echo 0) + 8"; }
trains_on

"$lab" kill n0
await 300 lineup_is job '.hosts | length == 2 and (has("n0") | not)'
lineup_is job '.resume_step > 0' || fail "the task began anew"
trains_on

limit=$(at_login SLURM_TIME_FORMAT=%s squeue -h -t R -o %e | sort -n | head -n 1)
has_passed() { [ "$(date +%s)" -gt "$limit" ]; }
before=$(newest_lineup job .incarnation)
await 300 has_passed
trains_on
! is_logged job epoch ".incarnation > $before and .steps_lost > 0" || fail "the time limit has cost steps: $(logged job epoch)"
rm "$CUES/slow"
await 600 test -e "$work/job/complete.json"
has_no_jobs() { [ -z "$(at_login squeue -h -t PD,R)" ]; }
await 120 has_no_jobs
for file in log.0 log.1; do cmp "$outputs/plain/$file" "$outputs/job/$file" || fail "$file differs"; done
