#!/bin/sh
# the templates for farms, gangs and programs without libonward, as they are: a farm, in one job and in
# an array of jobs, runs every command once; a gang runs its command on every rank; a plain program
# loses a node and comes to the same result; status by the ID of an element of the array
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
start_slurm 3

submit_template() { # ARGUMENT...: $job
    job=$(at_login sbatch --parsable -o "$work/%x-%j.log" "$@") || fail "sbatch $*"
}
lines() { sort "$work/$1" 2>/dev/null | uniq -c | awk '$1 == 1' | wc -l; } # that are there once

seq -f "echo %g >>$work/farm.out" 12 >"$work/farm.txt"
submit_template -N 2 "$srcdir/slurm/farm.sbatch" farm.txt --task farm
job_ends 120 "$job" COMPLETED 0:0
[ "$(lines farm.out)" = 12 ] || fail "$(lines farm.out) of 12 commands ran once"
completed farm

# two at a time: Slurm knows the last one, which has the ID of the array, beside others that have ended.
# There is no line for it: it ends well all the same
seq -f "echo %g >>$work/array.out" 9 >"$work/array.txt"
submit_template --array=0-18:2%2 "$srcdir/slurm/farm-array.sbatch" array.txt
for element in 0 2 4 6 8 10 12 14 16; do
    job_ends 240 "${job}_$element" COMPLETED 0:0
    completed "farm-$job.$element"
done
job_ends 60 "${job}_18" COMPLETED 0:0
[ "$(lines array.out)" = 9 ] || fail "$(lines array.out) of 9 commands ran once"
seq -f "echo %g >>$work/last.out" 3 >"$work/last.txt"
submit_template --array=0-2%1 "$srcdir/slurm/farm-array.sbatch" last.txt
for element in 0 1 2; do
    job_ends 120 "${job}_$element" COMPLETED 0:0
done
[ "$(lines last.out)" = 3 ] || fail "$(lines last.out) of 3 commands ran once, one element after the other"
at_login onward status "${job}_1" | grep -q "farm-$job.1" || fail "no status by the element's ID"

printf '#!/bin/sh\necho "$RANK of $WORLD_SIZE" >>%s/gang.out\n' "$work" >"$work/rank.sh"
submit_template -N 3 "$srcdir/slurm/gang.sbatch" sh "$work/rank.sh"
job_ends 120 "$job" COMPLETED 0:0
[ "$(sort "$work/gang.out" | paste -sd,)" = '0 of 3,1 of 3,2 of 3' ] || fail "the ranks were $(cat "$work/gang.out")"
nothing_runs

heat=$builddir/heat
mkdir "$work/reference.here"
(cd "$work/reference.here" && "$onward" run -q -n 2 --task reference -- "$heat" 600 0) >"$work/reference.log" 2>&1 || fail "the reference"
touch "$work/heat.crawl"
submit_template -N 3 --ntasks-per-node=1 "'--export=ALL,ONWARD_OPTIONS=--min 2 --restart-file heat.restar[t]'" \
    "$srcdir/slurm/plain.sbatch" "'$heat'" 600 0
has_come_to() { [ "$(od -An -t d8 -N 8 "$work/heat.restart" | tr -d ' ')" -ge "$1" ]; }
await 60 has_come_to 1
"$lab" kill n2
await_event 60 "heat-$job" relaunch
rm "$work/heat.crawl"
job_ends 120 "$job" COMPLETED 0:0
completed "heat-$job"
grep -q '^2 ranks from step [1-9]' "$work/plain-$job.log" || fail "not gone on from the restart file"
cmp "$work/heat.result" "$work/reference.here/heat.result" || fail "another result"
nothing_runs n0 n1
