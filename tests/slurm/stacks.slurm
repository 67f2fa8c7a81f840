#!/bin/sh
# On each promised Python, a script with Hydra, Lightning and Hugging Face's Trainer outlives kills under onward srun and
# under --ranks, and ends with the weights of its plain job. STACKS chooses rows of tests/python/stacks.txt, and `main' is Python 3.12.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
stacks=${STACKS:-main $(sed -n 's/^\(python[^ ]*\) .*/\1/p' "$srcdir/tests/python/stacks.txt")}
program=$(cd "$srcdir/tests/slurm" && pwd)/stack.py
folder_of() { if [ "$1" = main ]; then echo "$builddir/pypi"; else echo "$builddir/pypi/$1"; fi; }
for stack in $stacks; do
    [ -e "$(folder_of "$stack")/installed" ] || { echo "skipped: scripts/setup-pypi --all has not installed $stack"; exit 77; }
done
start_slurm 1

for stack in $stacks; do
    python=$(folder_of "$stack")/bin/python outputs=$work/outputs/$stack marks=$work/onward-runs/$stack
    mkdir -p "$outputs" "$marks" # onward follows no file in a folder called onward-runs.
    ranks="'$python' -m torch.distributed.run --master-addr 127.0.0.1 --nproc-per-node 2 '$program'"
    submit "$stack" -N 1 -c 2 <<END
export PYTHONPATH='$(cd "$srcdir/python" && pwd)' PYTHONDONTWRITEBYTECODE=1 OMP_NUM_THREADS=1 GLOO_SOCKET_IFNAME=lo HF_HUB_OFFLINE=1
cd '$outputs' && srun $ranks +result=plain.json &&
    ONWARD_LOCAL_STEPS=4 onward srun --task $stack $ranks +result=srun.json "+marks='$marks'"
END
    job_ends 1500 "$job" COMPLETED 0:0
    cmp "$outputs/plain.json" "$outputs/srun.json" || fail "$stack: other weights under onward srun"
    [ "$(grep -cE 'going on from step (1[0-9]|3[4-9]|4[0-3])\b' "$work/$stack.log")" = 2 ] || fail "$stack: not two restores from near the kills"
    ! grep '^\(onward: \)\?warning' "$work/$stack.log" || fail "$stack: a warning"

    # The trainers need a newer PyTorch under --ranks.
    [ "$stack" != python3.9-oldest ] || continue
    submit "$stack-ranks" -N 1 --ntasks-per-node=2 <<END
export PYTHONPATH='$(cd "$srcdir/python" && pwd)' PYTHONDONTWRITEBYTECODE=1 OMP_NUM_THREADS=1 HF_HUB_OFFLINE=1 ONWARD_LIBRARY='$builddir/.libs/libonward.so.0'
cd '$outputs' && onward run --task $stack-ranks -n 2 --ranks 2 --replace none --inject kill:worker=1@step=18 '$python' '$program' +result=ranks.json
END
    job_ends 1500 "$job" COMPLETED 0:0
    grep -q '0 steps lost' "$work/$stack-ranks.log" || fail "$stack: no loss under --ranks"
    "$python" "$program" compare "$outputs/plain.json" "$outputs/ranks.json" 1e-5 || fail "$stack: other weights under --ranks"
done
