#!/bin/sh
# a node loses power in the middle of a job: the job goes on at once on the nodes left, without waiting
# until Slurm has noticed, and ends COMPLETED with the bits of a run without the loss; with a spare
# node as many workers as before go on
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
export SLURM_SILENT_S=90
start_slurm 4
steps=600
reference

lose() { # TASK NODE INCARNATION WORKERS
    await_step 90 "$1" 100
    before_loss "$1"
    "$lab" kill "$2"
    relaunched "$1" "$3" "$4"
    [ "$(hosts_lost "$1" "$3")" = "$2" ] || fail "hosts lost: $(hosts_lost "$1" "$3")"
    await_step 60 "$1" $((resumed + 20))
    since "Slurm says $2 is $(at_login sinfo -h -n "$2" -o %T | head -n 1), job $job is $(record "$job" JobState)"
}

hold_end
submit loss -N 4 --ntasks-per-node=2 --no-kill <<END
exec onward run --task loss --detect 3 -- '$trial' --alloc --steps $steps --pause 10000
END
lose loss n2 2 6
release_end
job_ends 300 "$job" COMPLETED 0:0
completed loss
equal reference loss
nothing_runs n0 n1 n3

"$slurm" boot n2
await 60 node_is n2 idle
hold_end
submit spare -N 4 --ntasks-per-node=1 --no-kill <<END
exec onward run --task spare --spares 1 --detect 3 -- '$trial' --alloc --steps $steps --pause 10000
END
lose spare n1 2 3
release_end
job_ends 300 "$job" COMPLETED 0:0
equal reference spare
nothing_runs n0 n2 n3
