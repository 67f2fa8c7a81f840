#!/bin/sh
# A requeued job excludes the node that has failed --health-check, beside those that the user has excluded.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/lab/takeover.sh
. "$srcdir/tests/lab/takeover.sh"
export SLURM_MORE=KillWait=600
start_slurm 4
submit sick -N 2 --ntasks-per-node=1 --exclude=n2 --requeue --open-mode=append <<END
export PYTHONPATH='$PYTHONPATH' PYTHONDONTWRITEBYTECODE=1
exec onward run --task sick --requeue --detect $patient_s --health-check false -- $python '$steady' '$work/sick'
END
trains_with sick 2
on n1 kill -KILL "$(program_on sick n1)"
await 60 told sick 'host n1 has failed its health check'
at_login scancel --batch --signal=USR1 "$job"
await 60 grep -q 'excludes n1' "$work/sick.log"
touch "$work/sick.end"
at_once "$job"
job_ends 90 "$job" COMPLETED 0:0
[ "$(record "$job" NodeList)" = 'n[0,3]' ] || fail "the job went on with $(record "$job" NodeList)"
