#!/bin/sh
# A stand-in with the manual's recipe gets Slurm's warning, is preempted, loses a rank, loses a node without a spare, and loses the job script's node.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
relax=$(cd "$srcdir/tests/mpi/recipe" && pwd)/relax.py
export SLURM_GRACE_S=600
start_slurm 3
mkdir "$work/plain" "$work/files"
# shellcheck disable=SC2016
sed -n '/^```yaml/,/^```$/p' "$srcdir/doc/users/reference/recipes.md" | grep -v '^```' >"$work/relax.yaml"
printf '%s\n' 'STEPS = 30' 'PAUSE = 0.1' 'SLOW_STOP = 2' | tee "$work/plain/in" >"$work/files/in"
(cd "$work/plain" && "$relax" in >out)
cd "$work/files" || exit 1
reached() { grep -qs "^step $1\$" TRAJ; }
said() { [ "$(grep -c "$1" "$work/$job_name.log")" -ge "$2" ]; } # TEXT COUNT
find_rank() { rank_pid=$(on n1 "pgrep -n -f '^[^ ]*python.*relax.py '"); }
goes_on() { await 200 said 'goes on from\|has left no whole restart' "$1"; }
submit_code() { # NAME NODES
    rm -f TRAJ STATE OUTCAR counted
    submit "$1" -N "$2" --ntasks-per-node=1 --no-kill --open-mode=append <<END
cd '$work/files'
onward srun --task $1 --recipe '$work/relax.yaml' -N 2 -n 2 '$relax' in >out
echo ended >>counted
END
}
ends_whole() {
    job_ends 200 "$job" COMPLETED 0:0
    for file in TRAJ STATE "$@"; do cmp "$file" "$work/plain/$file" || fail "$job_name: $file differs"; done
    [ "$(cat counted)" = ended ] || fail "$job_name: the script's next line has not run once"
    grep '^onward' "$work/$job_name.log"
}
revive() {
    at_login scontrol update "NodeName=$1" State=DOWN Reason=lost || true
    "$slurm" boot "$1"
    at_login scontrol update "NodeName=$1" State=RESUME || true
}

touch hold.5 hold.8 hold.10 hold.15
submit_code few 2
await 100 reached 5
at_login scancel --full --signal=TERM "$job"
await 100 said 'has stopped within' 1
at_once "$job"
await 100 reached 8
at_login sbatch -Q -p urgent -N 3 -c 2 -o /dev/null --wrap true
await 100 said 'has stopped within' 2
at_once "$job"
await 100 reached 10
await 100 find_rank
on n1 "kill -KILL $rank_pid"
goes_on 3
rm hold.10
await 100 reached 15
"$lab" crash n1
await 200 said 'goes back into the queue' 3
rm hold.15
revive n1
at_once "$job"
ends_whole out

submit_code own 3
await 100 reached 5
"$lab" crash n0
goes_on 1
rm hold.5 hold.8
await 100 reached 30
revive n0
at_once "$job"
ends_whole
[ "$(tail -n 1 out)" = 'step 30' ] || fail "the requeue has emptied the output of a complete line"
nothing_runs
