#!/bin/sh
# FSDP2, Lightning and the Trainer of transformers lose no step when Slurm preempts their job, and end with the same bits.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/lab/fsdp.sh
. "$srcdir/tests/lab/fsdp.sh"
# shellcheck source=tests/slurm/preempted.sh
. "$srcdir/tests/slurm/preempted.sh"

touch "$work/fsdp.files.hold"
for way in ${WAYS:-preempt all}; do
    begin fsdp "$program" 'plain 4'
    strike fsdp "$way"
done
rm "$work/fsdp.files.hold"
begin fsdp "$program" 'plain 4'
job_ends 300 "$job" COMPLETED 0:0
"$onward" run -q -n 1 --task whole -- "$python" "$program" "$work/whole.files" plain "$(result_of fsdp | cut -d ' ' -f 1)" >"$work/whole.log" 2>&1
[ "$(result_of fsdp)" = "$(result_of whole)" ] || fail "fsdp: $(result_of fsdp), expected $(result_of whole)"

for trainer in lightning transformers; do
    program=$srcdir/tests/mpi/python/python_$trainer.py
    pause_s=1.5
    begin $trainer "$program" ''
    strike $trainer preempt
    pause_s=0
    begin $trainer "$program" ''
    job_ends 400 "$job" COMPLETED 0:0
    "$python" "$program" "$work/$trainer.alone" >"$work/alone.log" 2>&1 || fail "$trainer alone"
    cmp "$work/$trainer.alone/result.txt" "$work/$trainer.files/result.txt" || fail "$trainer: another result"
done
