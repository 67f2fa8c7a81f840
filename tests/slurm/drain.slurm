#!/bin/sh
# an administrator drains two of three nodes that a job works on, as before a maintenance: Slurm lets a
# running job end there, and so does the task, which keeps all its workers
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
start_slurm 3
steps=600
reference

hold_end
submit drain -N 3 --ntasks-per-node=1 --no-kill <<END
exec onward run --task drain -- '$trial' --alloc --steps $steps --pause 30000
END
await_step 60 drain 50
at_login scontrol update NodeName='n[1-2]' State=DRAIN Reason=test
await 20 node_is n2 draining
release_end
job_ends 150 "$job" COMPLETED 0:0
works_with drain 3 || fail "the task left a node: $(newest_lineup drain)"
[ "$(events drain epoch)" = 1 ] || fail "the lineup has changed: $(events drain epoch) epochs"
equal reference drain
nothing_runs
