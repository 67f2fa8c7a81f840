#!/bin/sh
# Generated job scripts meet time limits, preemptions and lost nodes in a site's Slurm. Each must end with the state and the
# files that it has undisturbed and without onward. SEEDS chooses the jobs, as in '7 20-29', and JOBS_AT_ONCE how many run together.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
: "${MPICH:=$builddir/mpich/bin}" "${SEEDS:=1-100 179 266 278}" "${JOBS_AT_ONCE:=8}"
[ -x "$MPICH/mpicc" ] || { echo "no MPICH here: scripts/setup --mpich"; exit 77; }
[ -e "$builddir/pypi/installed" ] || { echo "no PyTorch here: scripts/setup-pypi"; exit 77; }
generator=$srcdir/tests/slurm/generated
# shellcheck disable=SC2046
set -- $(for range in $SEEDS; do seq "${range%-*}" "${range#*-}"; done)
[ $# != 0 ] || fail "SEEDS is '$SEEDS': expected numbers and ranges, as in '7 20-29'"
partitions=$(($# < JOBS_AT_ONCE ? $# : JOBS_AT_ONCE))
SLURM_MORE=$(
    printf '%s\n' KillWait=30 MpiDefault=pmi2 SchedulerParameters=bf_interval=3,sched_interval=1,batch_sched_delay=0
    for number in $(seq 0 $((partitions - 1))); do echo "PartitionName=p$number Nodes=n[$((3 * number))-$((3 * number + 2))]"; done
)
export SLURM_MORE SLURM_SITE=1 SLURM_GPUS=2 SLURM_SILENT_S=30000 LAB_LIFE_S=$((3000 + 60 * $#))
start_slurm $((3 * partitions))
as_user "'$builddir/pypi/bin/python' -c ''" || { echo "cannot run here: only root can run $builddir/pypi/bin/python"; exit 77; }
mkdir "$work/programs"
cp "$generator/work.py" "$work/programs"
for build in work=0 next=1; do
    MPICH_CC=gcc "$MPICH/mpicc" -O1 -I"$srcdir/include" "$generator/work.c" -DBUILD="${build#*=}" -o "$work/programs/${build%=*}" -L"$builddir/.libs" \
        -Wl,-rpath,"$builddir/.libs:$MPICH/../lib" -lonward-block || fail "the program cannot be built"
done

note_more() { :; } # The logs of so many nodes would bury the verdicts.
JOB_PATH=$builddir/pypi/bin:$job_path PYTHONPATH=$srcdir/python python3 -B "$generator/run.py" "$work" $partitions "$@" ||
    fail "the files of the wrong jobs are in $work"
