#!/bin/sh
# An unchanged script under onward torchrun loses a node and takes the spare, is preempted PREEMPTIONS times at random moments,
# loses another node and waits for it, and ends as under torchrun.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/mpi/lib/torchrun.sh
. "$srcdir/tests/mpi/lib/torchrun.sh"
preemptions=${PREEMPTIONS:-1}
export SLURM_MORE=KillWait=30 STEPS=$((preemptions * 10 + 60))
start_slurm 3
under_torchrun
mkdir "$outputs/job"
echo 1 >"$CUES/slow"
submit job -N 3 --ntasks-per-node=1 -c 2 --no-kill --requeue --open-mode=append <<END
cd '$outputs/job'
export PYTHON_EXEC='$python' PYTHONPATH='$PYTHONPATH' PYTHONDONTWRITEBYTECODE=1 CUES='$CUES' STEPS=$STEPS GLOO_SOCKET_IFNAME=eth0
exec onward torchrun --task job --requeue --wait 300 --nnodes 2 --nproc-per-node 1 '$script'
END
trains() { await 600 status_is job ".state == \"running\" and .step > $1 + 3"; }

saved=0
for _ in $(seq "$preemptions"); do
    trains "$saved"
    sleep "0.$(shuf -i 100-999 -n 1)"
    at_login sbatch -Q -p urgent -N 3 -c 2 -o /dev/null --wrap true
    await 120 status_is job ".state == \"stopped\" and .checkpoint_step > $saved"
    saved=$(status_of job checkpoint_step)
    [ "$saved" = "$(wc -l <"$outputs/job/log.0")" ] || fail "step $saved is saved, and $(wc -l <"$outputs/job/log.0") were computed"
    at_once "$job"
done

trains "$saved"
"$lab" crash n1
await 300 lineup_is job '.hosts | has("n2") and has("n0")'
trains "$(step_of job)"

# Both ranks fit on no host but by sharing its GPU.
"$lab" crash n2
await 300 told job 'too few hosts are left'
waiting_at=$(newest_lineup job .resume_step)
await 120 status_is job ".checkpoint_step == $waiting_at"
! on n0 'pgrep -f "onward-rank/.*train.py"' || fail "a script runs on the crowded host"
rm "$CUES/slow"
"$slurm" boot n2
await 900 status_is job '.state == "complete" and (.owned | not)'
is_as_under_torchrun job "$work/job.log"
nothing_runs n0 n2
