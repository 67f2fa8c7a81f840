#!/bin/sh
# Jobs of GROMACS and LAMMPS: a chain whose grompp draws new seeds, an input that no recipe continues, and a lost node without a spare.
# CASES chooses among them, and CODES_DIR names the folder that scripts/setup --codes makes.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
: "${CODES_DIR:=$builddir/codes}"
[ -e "$CODES_DIR/installed" ] || { echo "no codes here: scripts/setup --codes"; exit 77; }
inputs=$(cd "$srcdir/tests/slurm/recipe_inputs" && pwd)
start_slurm 2
mkdir "$work/cases"

submit_case() { # CODE <SCRIPT
    cp -r "$inputs/$1" "$work/cases/$case" && cd "$work/cases/$case" && chmod -R u+w . || exit 1
    submit "$case" -N 2 --ntasks-per-node=1 --no-kill --open-mode=append <<END
set -e
cd '$PWD'
export PATH=\$PATH:$CODES_DIR/$1/bin OMP_NUM_THREADS=1 OMPI_MCA_mpi_yield_when_idle=1 OMPI_MCA_pml=ob1 OMPI_MCA_btl=tcp,self SLURM_MPI_TYPE=pmix
[ $1 != gromacs ] || { export LD_LIBRARY_PATH=$CODES_DIR/gromacs/lib GMXLIB=$CODES_DIR/gromacs/usr/share/gromacs/top && awk -f start.awk >start.gro; }
$(cat)
END
}
said() { [ "$(grep -c -e "$1" "$work/$case.log")" -ge "${2:-1}" ]; } # TEXT [COUNT]
must_say() { said "$@" || fail "$case: expected to hear: $1"; }
count_warnings() { cat "$work/$case.log" "$work"/*/events.jsonl | grep -c 'asked the task to stop\|onward, after a signal' || true; }
is_warned() { [ "$(count_warnings)" -gt "$warnings" ]; }
# The code is held, so that it cannot finish before the warning has reached onward.
warn_job() { # PROGRAM
    pid=$(on n0 "pgrep -x $1")
    on n0 "kill -STOP $pid"
    warnings=$(count_warnings)
    at_login scancel --full --signal=TERM "$job"
    await 100 is_warned
    on n0 "kill -CONT $pid" || true
}
revive() {
    at_login scontrol update NodeName=n1 State=DOWN Reason=lost || true
    "$slurm" boot n1
    at_login scontrol update NodeName=n1 State=RESUME || true
}

chain() {
    submit_case gromacs <<'END'
grep -v seed md.mdp >second.mdp
sed 's/^nsteps.*/nsteps = 10/' second.mdp >first.mdp
from=start
for stage in first second; do
    gmx grompp -f $stage -c $from -p argon -o $stage
    onward srun -n 2 gmx_mpi mdrun -s $stage.tpr -deffnm $stage
    from=$stage
done
END
    await 200 test -s second.trr
    sums=$(cksum first.gro ./*.tpr)
    warn_job gmx_mpi
    at_once "$job"
    job_ends 400 "$job" COMPLETED 0:0
    must_say 'it is skipped' && must_say 'goes on from second.cpt'
    [ "$(cksum first.gro ./*.tpr)" = "$sums" ] || fail "the files are not those that the stages began with"
}

declined() {
    submit_case lammps <<'END'
sed -i 's/^run .*/run 1000000 every 100 NULL/' melt.in
onward srun -n 2 lmp -in melt.in
END
    await 200 test -s melt.dump
    await 100 said 'warning: melt.in:18: .run 1000000 every'
    warn_job lmp
    await 100 is_over "$job"
    [ "$(record "$job" Restarts)" = 0 ] && ! has_state "$job" COMPLETED || fail "expected a failed job without a requeue"
}

# The job script removes the outputs in each allocation, and an earlier line has the same log.
fewer_lammps() {
    submit_case lammps <<'END'
rm -f melt.dump log.lammps
sed '/^dump/d; s/^run .*/run 2/' melt.in >short.in
onward srun -n 2 lmp -in short.in
onward srun -n 2 lmp -in melt.in
END
    await 200 test -e melt.restart.260
    "$lab" crash n1
    await 200 said 'goes on with 1 of its 2 ranks'
    await 200 said ' 1 by 1 by 1 MPI'
    warn_job lmp
    await 200 said 'goes back into the queue'
    revive
    at_once "$job"
    job_ends 400 "$job" COMPLETED 0:0
    grep -q '^Loop time of .* on 2 procs' log.lammps || fail "the next allocation has not had both ranks"
    [ "$(sed -n '/TIMESTEP/{n;p}' melt.dump)" = "$(seq 0 20 1500)" ] || fail "the dump has other frames"
    [ "$(awk 'NF == 6 && /^ +[0-9]+ +[01]\./ { print $1 }' log.lammps)" = "$(seq 0 500 1500)" ] || fail "the log has other rows"
    ! said 'onward: warning' || fail "a false warning"
}

fewer_gromacs() {
    submit_case gromacs <<'END'
gmx grompp -f md -c start -p argon -o md
onward srun gmx_mpi mdrun -deffnm md -cpt 0.01
END
    await 200 test -e md.cpt
    "$lab" crash n1
    await 400 test -e md.gro
    await 100 said '^task .* complete'
    must_say 'goes on with 1 of its 2 ranks' && must_say 'goes on from md.cpt'
    revive
    job_ends 200 "$job" COMPLETED 0:0
    [ "$(record "$job" Restarts)" = 0 ] || fail "the job was requeued"
}

for case in ${CASES:-chain declined fewer_lammps fewer_gromacs}; do
    $case
    grep '^onward\|^warning' "$work/$case.log"
done
nothing_runs
