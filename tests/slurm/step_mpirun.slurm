#!/bin/sh
# An unchanged script under onward mpirun is preempted, loses a node, takes the spare, and ends as under torchrun.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/mpi/lib/torchrun.sh
. "$srcdir/tests/mpi/lib/torchrun.sh"
export SLURM_MORE=KillWait=30 STEPS=60
start_slurm 3
under_torchrun
mkdir "$outputs/job"
echo 1 >"$CUES/slow"
submit job -N 3 --ntasks-per-node=1 -c 2 --no-kill --requeue --open-mode=append <<END
cd '$outputs/job'
export PYTHONPATH='$PYTHONPATH' PYTHONDONTWRITEBYTECODE=1 CUES='$CUES' STEPS=$STEPS GLOO_SOCKET_IFNAME=eth0 FIRST_HOST=n0 MASTER_PORT=29500
onward mpirun --task job -n 2 '$(dirname "$script")/../job_step/as_rank' '$python' '$script'
END
trains() { await 120 status_is job ".state == \"running\" and .step > $1 + 3"; }

trains 0
at_login sbatch -Q -p urgent -N 3 -c 2 -o /dev/null --wrap true
await 60 status_is job '.state == "stopped" and .checkpoint_step > 0'
saved=$(status_of job checkpoint_step)
[ "$saved" = "$(wc -l <"$outputs/job/log.0")" ] || fail "step $saved is saved, and $(wc -l <"$outputs/job/log.0") were computed"
at_once "$job"

trains "$saved"
"$lab" crash n1
await 120 lineup_is job '.hosts | has("n2") and has("n0")'
rm "$CUES/slow"
await 120 status_is job '.state == "complete" and (.owned | not)'
tr -d '\0' <"$work/job.log" >"$work/job.out" # mpirun ends its reports with a zero byte.
is_as_under_torchrun job "$work/job.out"
nothing_runs n0 n2
