#!/bin/sh
# A job loses nodes by crashes and power cuts, and the workers of each are spawned on a spare node, in the same mpirun.
# Nobody tells Slurm. The job ends COMPLETED, with the bits of an undisturbed run. LOSSES=20 tries a longer series.
# shellcheck source=tests/slurm/lib.sh
. "$(dirname "$0")/lib.sh"
export SLURM_SILENT_S=3000
losses=${LOSSES:-2}
start_slurm $((losses + 2))
steps=$((600 + 200 * losses))
reference

hold_end
submit spare -N $((losses + 2)) --ntasks-per-node=2 --no-kill <<END
exec onward run --task spare -n 4 --detect $silent_s -- '$trial' --alloc --steps $steps --pause 30000
END
await_step 200 spare 20
survivors=$(pids_of spare '.host == "n0"')
for loss in $(seq "$losses"); do
    how=crash
    [ $((loss % 2)) = 0 ] || how='kill'
    before_loss spare
    "$lab" $how "n$loss"
    survives spare 2 memory "n$loss"
    await 120 lineup_is spare ".hosts == {n0: 2, n$((loss + 1)): 2}"
    lineup_steps spare
done
[ "$(pids_of spare '.host == "n0"')" = "$survivors" ] || fail "the survivors were started again"
for loss in $(seq "$losses"); do mark_down "n$loss"; done
release_end
job_ends 600 "$job" COMPLETED 0:0
completed spare
[ "$(events spare relaunch)" = 0 ] || fail "mpirun was started again"
no_steps_lost spare
equal reference spare
nothing_runs n0 n$((losses + 1))
