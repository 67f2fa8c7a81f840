#!/bin/sh
# Lightning and the Trainer of transformers reach the time limit of a job in mid-epoch, and go on in the next
# allocation. Each is also scaled down. The weights, logs and files are those of the program alone.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/lab/resident.sh
. "$srcdir/tests/lab/resident.sh"
python=$builddir/pypi/bin/python
[ -x "$python" ] || { echo "skipped: scripts/setup-pypi has not run"; exit 77; }
export SLURM_MORE=OverTimeLimit=30 # Only onward ends an allocation.
start_slurm 2
for trainer in lightning transformers; do
    program=$srcdir/tests/mpi/python/python_$trainer.py
    "$python" "$program" "$work/$trainer.alone" >"$work/alone.log" 2>&1 </dev/null || fail "$trainer alone"
    # The steps are slow in the first allocation alone.
    submit $trainer -N 2 --ntasks-per-node=1 --time=60 --requeue --no-kill --open-mode=append <<END
export PYTHONPATH='$PYTHONPATH' PYTHONDONTWRITEBYTECODE=1 PAUSE_S=\$([ -n "\${SLURM_RESTART_COUNT:-}" ] && echo 0.5 || echo 4)
exec onward run --task $trainer --requeue -- '$python' '$program' '$work/$trainer.shared'
END
    await_step 120 $trainer 2
    ends_in 40 "$job"
    await 120 told "$trainer" 's are left of the time limit'
    stopped_well $trainer
    await 60 is_pending "$job"
    at_login scontrol update "JobId=$job" TimeLimit=10
    at_once "$job"
    await 180 goes_on_from $trainer "$stopped_at"
    await_step 120 $trainer $((stopped_at + 2))
    at_login onward scale $trainer 1 >"$work/scale.log" 2>&1 || fail "$trainer: scale"
    job_ends 300 "$job" COMPLETED 0:0
    [ "$(newest_lineup $trainer | field workers)" = 1 ] || fail "$trainer: it was not scaled"
    cmp "$work/$trainer.alone/result.txt" "$work/$trainer.shared/result.txt" || fail "$trainer: another result"
done
