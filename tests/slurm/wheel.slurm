#!/bin/sh
# A user without rights installs the wheel of `make wheel', and gets `onward srun' through a time limit and a kill on two nodes.
# The job has the variables of a site's MPI module, with which the wheel's Open MPI would not start.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/mpi/lib/torchrun.sh
. "$srcdir/tests/mpi/lib/torchrun.sh"
as_user='setpriv --reuid=nobody --regid=nogroup --clear-groups'
ls "$builddir"/packages/wheel/onward-*.whl || { echo "skipped: make wheel has not run"; exit 77; }
$as_user "$python" -c 'import torch' || { echo "skipped: the user nobody cannot run $python"; exit 77; }
export STEPS=150
start_slurm 2
under_torchrun

top="$work/venv"
mkdir "$outputs/limit"
chown -R nobody "$work/onward-runs" "$outputs"
chown nobody "$work"
frameworks=$("$python" -c 'import sysconfig; print(sysconfig.get_path("purelib"))')
cat >"$work/install.sh" <<END
'$python' -m venv '$top' && '$top/bin/python' -m pip install --no-index --no-cache-dir '$builddir'/packages/wheel/onward-*.whl &&
    cd '$top'/lib/python3*/site-packages && echo '$frameworks' >frameworks.pth
END
$as_user env -u PYTHONPATH HOME="$work" sh "$work/install.sh" >"$work/install.log" 2>&1 || fail "the wheel cannot be installed"

job_path=$top/bin:/usr/bin:/bin
cat >"$work/limit.sh" <<END
#!/bin/sh
#SBATCH -N 2 --ntasks-per-node=1 -t 60 --open-mode=append -o limit.log
unset PYTHONPATH PYTHON_EXEC
export HOME='$work' PYTHONDONTWRITEBYTECODE=1 CUES='$CUES' STEPS=$STEPS GLOO_SOCKET_IFNAME=eth0 OMP_NUM_THREADS=1
export OPAL_PREFIX=/site OMPI_MCA_pml=ucx PMIX_MCA_ptl=absent PRTE_MCA_ess=absent PRTE_PREFIX=/site LD_LIBRARY_PATH=/site/lib
if [ -z "\${SLURM_RESTART_COUNT:-}" ]; then
    onward doctor >doctor.log || exit
    seq 8 | onward farm -q --task farm -- 'echo \$(hostname) \$OPAL_PREFIX \$OMPI_MCA_pml \$LD_LIBRARY_PATH; sleep 1 #' >farm.log || exit
fi
cd '$outputs/limit'
onward srun --task limit python '$srcdir/tests/mpi/job_step/starts.py' slurm "\$(scontrol show hostnames | head -n 1)"
END
echo 4 >"$CUES/slow"
: >"$CUES/wait.8"
job=$(at_login "$as_user sbatch --parsable limit.sh")
has_reached() { [ -e "$CUES/reached.wait.8" ] || { ! is_over "$job" || fail "the job has ended early"; false; }; }
await 600 has_reached
grep -q '^ok  start .* 2 hosts' "$work/doctor.log" || fail "the doctor has not tried both nodes"
[ "$(sort -u "$work/farm.log" | paste -s -d ' ')" = 'n0 /site ucx /site/lib n1 /site ucx /site/lib' ] ||
    fail "the farm's commands lack the site's variables on some node"
# shellcheck disable=SC2016
for node in $nodes; do
    on "$node" 'grep -q /lib/onward/libprrte-onward /proc/$(pgrep -n -x "prted|prterun")/maps' || fail "$node runs another Open MPI"
    on "$node" 'grep -c -e /lib/onward/ -e libmpi /proc/$(pgrep -n -f "[o]nward_script.py --job-step")/maps' | grep -qx 0 ||
        fail "the rank on $node has loaded an MPI"
done

# The job gets a limit that ends within two minutes, and the steps are slow enough to meet it.
minutes=$(record "$job" RunTime | awk -F: '{ print $2 + 1 + ($3 > 20) }')
at_login scontrol update "JobId=$job" "TimeLimit=$minutes"
rm "$CUES/wait.8"
await_event 200 limit stopped
stopped_at=$(logged limit stopped true .step | tail -n 1)
: >"$CUES/kill.$((STEPS - 5))"
rm "$CUES/slow"
await 100 is_pending "$job"
at_login scontrol update "JobId=$job" TimeLimit=20
at_once "$job"
job_ends 600 "$job" COMPLETED 0:0
[ "$(record "$job" Restarts)" = 1 ] || fail "the job was not requeued once"
logged limit epoch '.cause == "start"' .resume_step | grep -qx "$stopped_at" || fail "it has not gone on from step $stopped_at"
[ ! -e "$CUES/kill.$((STEPS - 5))" ] || fail "no rank was killed"
is_as_under_torchrun limit "$work/limit.log"
nothing_runs n0 n1
