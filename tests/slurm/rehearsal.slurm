#!/bin/sh
# `scontrol requeue' rehearses a requeue, as the manual says. A sound job goes on with its first build. The log or
# `onward status' shows what is wrong with a job that is not safe to run twice. The doctor tries a job step.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
start_slurm 3
for factor in 1 2; do
    mpicc -DBLOCK -DFACTOR=$factor -I"$srcdir/include" "$srcdir/tests/mpi/troubles/edited.c" -o "$work/fit$factor" \
        -L"$builddir/.libs" -Wl,-rpath,"$builddir/.libs" -lonward-block || fail "edited.c does not compile"
done

# rehearse NAME <SCRIPT: the program of that job idles in step 5 until Slurm's signal has come
rehearse() {
    mkdir "$work/$1.files" && cd "$work/$1.files" && cp ../fit1 fit && echo 3 >config || exit 1
    echo 'mkdir "$CUE" 2>/dev/null || exit 0; until [ -d "$CUE/go" ]; do sleep 0.1; done' >meanwhile
    { echo "cd '$PWD'; export CUE='$work/onward-runs/$1'"; cat; } >../script
    cd - >/dev/null && submit "$1" -N 1 --open-mode=append <"$work/script"
    await 120 test -d "$work/onward-runs/$1"
    rm "$work/$1.files/fit"; cp "$work/fit2" "$work/$1.files/fit"; echo 4 >"$work/$1.files/config"
    at_login scontrol requeue "$job"
    mkdir "$work/onward-runs/$1/go"
    at_once "$job"
}
logs() { grep -q -- "$2" "$work/$1.log" || fail "$1: expected to hear: $2"; }
mkdir "$work/onward-runs"

rehearse sound <<'END'
onward exec ./fit
onward doctor >doctor.txt
END
job_ends 180 "$job" COMPLETED 0:0
logs sound 'going on from step'; logs sound '^total 600$'; logs sound 'the task keeps their first versions'
grep -q '^ok  onward srun' "$work/sound.files/doctor.txt" && grep -q '^ok  requeue' "$work/sound.files/doctor.txt" ||
    fail "doctor: $(cat "$work/sound.files/doctor.txt")"

rehearse skips <<'END'
[ -d out ] || { mkdir out; onward exec ./fit; }
END
job_ends 120 "$job" COMPLETED 0:0
at_login onward status "$job" | grep -q "^left behind  job $job has ended" || fail "the status does not mark the task"
[ "$(at_login onward status | grep -c 'left behind')" = 1 ] || fail "the list marks other tasks than that one"

rehearse seed <<'END'
onward exec ./fit --seed "s$SLURM_RESTART_COUNT"
END
job_ends 120 "$job" COMPLETED 0:0
logs seed 'begins at step 0: the unfinished task .* had s where this command has s1'
