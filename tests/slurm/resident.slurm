#!/bin/sh
# A node loses power under a PyTorch training, and later another job lends a node. The programs on the other nodes
# keep their process IDs, no restart of mpirun makes a job step on them, and the model has the bits of an undisturbed
# run.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/lab/resident.sh
. "$srcdir/tests/lab/resident.sh"
$python -c 'import torch' 2>/dev/null || { echo "skipped: $python has no torch"; exit 77; }
start_slurm 4
program=$srcdir/tests/mpi/python/python_train.py
"$onward" run -q -n 1 --task reference -- $python "$program" >"$work/reference.log" 2>&1 || fail "the reference"

# The steps are slow until the lent node has joined, however long a loaded machine takes for that.
touch "$work/slow"
submit power -N 3 --ntasks-per-node=1 --no-kill <<END
export PYTHONPATH='$PYTHONPATH' PYTHONDONTWRITEBYTECODE=1 ONWARD_TEST_PAUSE_S=2 ONWARD_TEST_PAUSE_WHILE='$work/slow'
exec onward run --task power --detect $silent_s -- $python '$program'
END
await 150 has_lineup power 3 1
survivors() { echo "$(program_on power n0) $(program_on power n1), keeper $(on n1 pgrep -x onward-keeper)"; }
first=$(survivors)
before_loss power
"$lab" kill n2
survives power 2 memory n2
await 60 has_lineup power 2 1
[ "$(survivors)" = "$first" ] || fail "after the loss: $(survivors), expected $first"

at_login onward submit --join power -N 1 -w n3 --ntasks-per-node=1 -o "$work/lent.log" >"$work/submit.log"
await 150 has_lineup power 3 2
[ "$(survivors)" = "$first" ] || fail "after the join: $(survivors), expected $first"
rm "$work/slow"

job_ends 200 "$job" COMPLETED 0:0
no_steps_lost power
equal_bits reference power
nothing_runs n0 n1 n3
clean_nodes n0 n1 n3
