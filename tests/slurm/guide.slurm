#!/bin/sh
# The job of the guide for PyTorch, which is also the README's, is submitted as the page says. It loses a node and meets its time limit.
# Its log has the lines that both pages show, numbers aside, and the weights of a plain torchrun.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/mpi/lib/torchrun.sh
. "$srcdir/tests/mpi/lib/torchrun.sh"
# shellcheck source=tests/slurm/srun.sh
. "$srcdir/tests/slurm/srun.sh"
export SLURM_MORE=OverTimeLimit=30 # Only onward ends the allocation.
start_slurm 3
# shellcheck source=tests/mpi/lib/pages.sh
. "$srcdir/tests/mpi/lib/pages.sh"
page=doc/users/guides/pytorch-on-slurm.md
block $page 'import hashlib' >train.py
block $page '#SBATCH' >job.sh.shown
block README.md '#SBATCH' | diff job.sh.shown - || fail "the README has another job than the guide"
sed '/./,$!d' job.sh.shown >job.sh
OMP_NUM_THREADS=1 timeout 600 "$python" -m torch.distributed.run --standalone --nproc-per-node 2 train.py >"$work/plain.log" 2>&1 </dev/null ||
    fail "the script fails under torchrun"

# The reader has onward and torchrun in the PATH, and no variable of onward.
as_a_reader() { on "$login" "cd '$PWD' && PATH='$bin:${python%/*}:/usr/bin:/bin' OMP_NUM_THREADS=1 PYTHONDONTWRITEBYTECODE=1 $1"; }
is_as_shown() { # SHOWN PRINTED
    "$python" "$srcdir/tests/mpi/library/same_form.py" "$1" "$2" || fail "$2 lacks a line of the page"
}
type_typed() { # FILE of list_commands
    command=$(cat "$1")
    as_a_reader "$command" >"${1%.*}.printed" 2>&1 || fail "$page: exit status $? of: $command"
    echo "\$ $command" | cat - "${1%.*}.printed"
    is_as_shown "${1%.*}.shown" "${1%.*}.printed"
}
lose_a_node_and_wait() {
    find_rank
    "$lab" crash "$rank_node"
    await 300 grep -q 'was lost with rank' slurm-1.out
    ends_in 15 1
    await 300 grep -q 'goes back into the queue' slurm-1.out
    revive "$rank_node"
    await 300 is_pending 1
    at_login scontrol update JobId=1 TimeLimit=30
    at_once 1
    job_ends 400 1 COMPLETED 0:0
}

sed -n '/^## Submit the job/,$p' "$pages/$page" | list_commands "$work/typed"
ln -s "$PWD/slurm-1.out" "$work/job.log"
for each in "$work/typed/"*.command; do
    case $(cat "$each") in
    'onward status 1')
        at_login scontrol update JobId=1 TimeLimit=30 # The limit comes after the loss, however slow the machine is.
        await 300 grep -qs '^epoch 0' slurm-1.out
        ;;
    'cat slurm-1.out') lose_a_node_and_wait ;;
    esac
    type_typed "$each"
done
block README.md 'epoch 0: loss' | grep . >"$work/readme.shown"
is_as_shown "$work/readme.shown" slurm-1.out
grep -E '^(epoch|weights) ' "$work/plain.log" >"$work/expected"
grep -E '^(epoch|weights) ' slurm-1.out | diff "$work/expected" - || fail "the job's lines differ from those of a plain torchrun"
[ ! -e onward-runs/train-1 ] || fail "the task is not removed"
nothing_runs
