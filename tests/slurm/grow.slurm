#!/bin/sh
# One `onward submit --grow' starts a PyTorch training on three of six nodes. All three lose power, the script's node
# first. Then a time limit passes. Nobody types anything, no step is done twice, and the bits are those of the program alone.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/lab/takeover.sh
. "$srcdir/tests/lab/takeover.sh"
# shellcheck source=tests/slurm/grow.sh
. "$srcdir/tests/slurm/grow.sh"
$python -c 'import torch' 2>/dev/null || { echo "skipped: $python has no torch"; exit 77; }
steady=$srcdir/tests/slurm/grow.py
start_slurm 6
submit_growing 2 3 4
# On busy cores, the task would otherwise exchange its first nodes before they lose power.
await_state 60 1 RUNNING
at_login scontrol update JobId=1 TimeLimit=60
trains_with grown 3
for node in n0 n1 n2; do
    lineup_is grown ".hosts | has(\"$node\")" || fail "$node does not work"
    before_loss grown
    "$lab" kill $node
    await 240 works_without 3 $node
    trains_on grown
    since "$node is replaced"
done
limit=$(at_login SLURM_TIME_FORMAT=%s squeue -h -t R -o %e | sort -n | head -n 1)
has_passed() { [ "$(date +%s)" -gt "$limit" ]; }
await 300 has_passed
trains_with grown 3 240
ends_grown
nothing_runs n3 n4 n5
