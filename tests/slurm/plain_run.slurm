#!/bin/sh
# At a site where onward's own processes do not start, each line of onward srun runs once, as under srun alone.
# Nothing holds the job script's signals back then.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
start_slurm 2
cd "$work" || exit 1
printf '#!/bin/sh\n[ "$1" != --version ] || exec mpirun --version\necho "no network here" >&2\nexit 1\n' >refuses
cat >shows <<'END'
#!/bin/sh
env | grep -vE '^(_|SHLVL|SLURM_(STEP_?ID|TASK_PID|.*PORT))=' | sort >>"$1.$SLURM_PROCID"
[ "$SLURM_PROCID" != 0 ] || grep TracerPid "/proc/$(cat script)/status" >>"$1.0"
exit 7
END
chmod +x refuses shows

submit plain -N 2 --ntasks-per-node=1 <<END
echo \$\$ >script
try() (
    export "\$2"
    srun --quiet ./shows \$1.expected 2>/dev/null
    onward srun --task \$1 --quiet ./shows \$1.got 2>\$1.log
    echo \$? >\$1.status
)
try off ONWARD_OFF=1
try mpirun ONWARD_MPIRUN=$work/refuses
try keepers ONWARD_SRUN_OPTIONS=--no-such-option
cp '$builddir/onward-keeper' /tmp/keeper
try installed ONWARD_KEEPER=/tmp/keeper
try directory ONWARD_DIR=/proc/runs
try local ONWARD_DIR=/tmp/runs
END
job_ends 300 "$job" COMPLETED 0:0
sed -i '/a later start of the job may not find/d' directory.log # The job's book lies in that directory too.
for case in off mpirun keepers installed directory local; do
    [ "$(cat $case.status)" = 7 ] || fail "$case: status $(cat $case.status), expected srun's"
    for rank in 0 1; do diff $case.expected.$rank $case.got.$rank || fail "$case: rank $rank ran differently"; done
    [ $case = off ] || [ "$(grep -c 'warning: srun runs without onward' $case.log)" = 1 ] || fail "$case: no warning"
    ! grep -v '^srun: error\|runs without onward' $case.log || fail "$case: more than one warning"
done
grep -q 'no network here' mpirun.log || fail "the warning lacks mpirun's words"
nothing_runs
