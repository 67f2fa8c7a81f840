#!/bin/sh
# Programs in the style of an MPI course, whose rank 0 reads and broadcasts the input, get spawned replacements through five
# lost nodes, and print what an undisturbed run prints. So does the guide's example. PROGRAMS and LOSSES choose less.
# shellcheck source=tests/slurm/lib.sh
. "$(dirname "$0")/lib.sh"
export SLURM_SILENT_S=3000
losses=${LOSSES:-5} source=$(realpath "$srcdir") libraries=$builddir/.libs
course=$source/tests/mpi/programs/course
link="-I$source/include -L$libraries -Wl,-rpath,$libraries -lonward"

# shellcheck disable=SC2086
prepare() { # PROGRAM: builds it, and writes its input
    case $1 in
    power)
        echo 1 >input
        sed 's/^        onward_sum_begin/usleep(access("slow", F_OK) == 0 ? 200000 : 0);\n&/' "$source/examples/power.c" >power.c
        mpicc -O2 -include unistd.h -I"$source/examples" power.c -o power $link -lm ;;
    regression)
        awk 'BEGIN { print 3000, 500; for (i = 0; i < 500; i++) print i / 250, 3 * i / 250 + 1 + sin(i) }' >input
        mpicc "$course/regression.c" -o regression $link ;;
    rod)
        awk 'BEGIN { print 3000, 200, 0.25; for (i = 0; i < 200; i++) print 50 + 50 * sin(i / 7) }' >input
        mpifort -fallow-argument-mismatch -w "$source/include/onward.f90" "$course/rod.f90" -o rod $link ;;
    solver)
        awk 'BEGIN { print 1500, 16; for (i = 0; i < 256; i++) print (i % 17 == 0) + sin(i * i) / 20000 }' >input
        # shellcheck disable=SC2046
        mpicc "$course/solver.c" -o solver -lonward-scalapack $link $(sed -n 's/^SCALAPACK_LIBS = //p' "$builddir/Makefile") ;;
    esac
}

start_slurm $((losses + 2))
for program in ${PROGRAMS:-power regression rod solver}; do
    mkdir "$work/$program.d"
    (cd "$work/$program.d" && prepare "$program") || fail "$program cannot be built"
    submit "$program-calm" -N 1 --ntasks-per-node=2 <<END
cd $program.d && exec mpirun --allow-run-as-root --with-ft ulfm --oversubscribe --mca mpi_yield_when_idle 1 -n 3 ./$program input
END
    job_ends 300 "$job" COMPLETED 0:0

    : >"$work/$program.d/slow"
    submit "$program" -N $((losses + 2)) --ntasks-per-node=2 --no-kill <<END
cd $program.d && exec onward run --task $program -n 4 --detect $silent_s ./$program input
END
    await_step 200 "$program" 3
    for loss in $(seq "$losses"); do
        "$lab" crash "n$loss"
        await 180 lineup_is "$program" ".hosts == {n0: 2, n$((loss + 1)): 2}"
        lineup_steps "$program"
    done
    for loss in $(seq "$losses"); do mark_down "n$loss"; done
    rm "$work/$program.d/slow"
    job_ends 600 "$job" COMPLETED 0:0
    cat "$work/$program.log"
    [ "$(events "$program" relaunch)" = 0 ] || fail "$program: mpirun was started again"
    [ "$(events "$program" spawned)" = $((2 * losses)) ] || fail "$program: expected two spawned workers for each lost node"
    expected=$(grep -E '^(result|largest) ' "$work/$program-calm.log")
    [ "$(grep -E '^(result|largest) ' "$work/$program.log")" = "$expected" ] || fail "$program: expected $expected"
    for loss in $(seq "$losses"); do
        "$slurm" boot "n$loss"
        at_login scontrol update "NodeName=n$loss" State=RESUME || true
    done
done
