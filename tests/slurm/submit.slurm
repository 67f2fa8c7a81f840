#!/bin/sh
# onward submit and the templates, as a user has them: a job that is submitted loses a node and
# completes; --print shows the script that would have been submitted; status and stop by the job's ID;
# bad input is refused and nothing is submitted
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
export SLURM_SILENT_S=3000
start_slurm 3
reference

onward_at_login() { at_login onward "$@"; }
refused() { # WHY ARGUMENT...
    why=$1 code=0
    shift
    onward_at_login submit "$@" >"$work/refused.log" 2>&1 || code=$?
    [ $code = 2 ] || fail "submit $*: $code, expected 2"
    grep -q "$why" "$work/refused.log" || fail "submit $*: $(cat "$work/refused.log")"
}
refused 'expected -- and what to run' -N 2
refused 'expected torchrun, mpirun, train, run, farm, gang or resume behind --' -N 2 -- fly
refused 'sbatch: ' -p nowhere -- run true
[ -z "$(at_login squeue -h)" ] || fail "something was submitted"

onward_at_login submit --print -N 3 --comment "'two words'" -- run --task printed "'a b'" >"$work/printed"
for line in '#SBATCH --no-kill' '#SBATCH --requeue' '#SBATCH --open-mode=append' '#SBATCH --signal=B:TERM@' \
    '#SBATCH -N 3' "#SBATCH --comment 'two words'" "exec onward run --task printed 'a b'"; do
    grep -qF -e "$line" "$work/printed" || fail "no '$line' in: $(cat "$work/printed")"
done

hold_end
answer=$(onward_at_login submit -N 3 --ntasks-per-node=1 -o "$work/submitted.log" -- \
    run --task submitted --detect $silent_s "'$trial'" --alloc --steps $steps)
job=$(echo "$answer" | sed -n 's/^job \([0-9]*\) is submitted.*/\1/p')
[ -n "$job" ] || fail "submit said: $answer"
await_step 60 submitted 50
onward_at_login status "$job" | grep -q submitted || fail "no status by the job's ID"
before_loss submitted
"$lab" kill n2
survives submitted 2 memory n2
mark_down n2
release_end
job_ends 150 "$job" COMPLETED 0:0
equal reference submitted

# the templates, as they are, on the nodes left
submit_template() { # TEMPLATE ARGUMENT...: $job
    job=$(at_login sbatch --parsable -N 2 --ntasks-per-node=1 -o "$work/template.log" "$srcdir/slurm/$*") || fail "sbatch $*"
}
submit_template run.sbatch "'$trial'" --alloc --steps 100000 --pause 20000
await_step 60 "trial-$job" 30
onward_at_login stop "$job" >"$work/stop.log" 2>&1 || fail "stop $job: $(cat "$work/stop.log")"
job_ends 60 "$job" FAILED 75:0
[ "$(record "$job" Restarts)" = 0 ] || fail "it went back into the queue, though it was stopped by hand"

if [ -x "$builddir/onward-train" ]; then
    cat >"$work/tiny.yaml" <<END
trainer: mlp
data: {file: tiny.h5, train: train, test: test}
model: {hidden: [8], seed: 1}
train: {batch: 32, steps: 100, subtasks: 4, optimizer: {name: sgd, learning_rate: 0.1}}
END
    awk 'BEGIN { for (i = 0; i < 256; i++) print i % 7 / 7 "," i % 5 / 5 "," i % 3 }' >"$work/tiny.csv"
    "$onward" import csv --train "$work/tiny.csv" --test "$work/tiny.csv" "$work/tiny.h5" >"$work/import.log" 2>&1 || fail "import: $(cat "$work/import.log")"
    for template in train spares; do
        submit_template $template.sbatch tiny.yaml --task "$template"
        job_ends 90 "$job" COMPLETED 0:0
        completed "$template"
    done
    equal train spares
fi
nothing_runs
