#!/bin/sh
# A training that submitit has pickled raises once, and gets the warning of the time limit. Its script is edited meanwhile.
# The submitter waits through all that, and gets the results of a job without onward. FORMS chooses where onward stands.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
python=$builddir/pypi/bin/python
"$python" -c 'import submitit' 2>/dev/null || { echo "no submitit here: scripts/setup-pypi --all"; exit 77; }
export SLURM_MORE=KillWait=30
start_slurm 2
cd "$work" || exit 1
mkdir onward-runs # onward does not follow the cues in this folder.

start() { # FORM TASKS
    mkdir "$1$2"
    cp "$srcdir/tests/slurm/submitter.py" "$1$2"
    at_login "PYTHONPATH='${PYTHONPATH:-}' PYTHONDONTWRITEBYTECODE=1 GLOO_SOCKET_IFNAME=eth0 OMP_NUM_THREADS=1 \
        timeout 900 env -C $1$2 '$python' submitter.py $1 $2" >"$1$2.out" 2>"$1$2.log" &
    submitter=$!
    backgrounds="$backgrounds $!"
    await 60 test -s "$1$2.out"
    job=$(head -n 1 "$1$2.out")
}
has_steps() { [ "$(cat "$1/steps.0" 2>/dev/null | wc -l)" -ge "$2" ]; }

for form in ${FORMS:-setup2 line1 behind1}; do
    tasks=${form##*[a-z]}
    [ -e "plain$tasks" ] || { start plain "$tasks" && wait $submitter; } || fail "the job fails without onward"
    touch onward-runs/slow
    start "${form%?}" "$tasks"
    await 300 has_steps "$form" 10
    touch onward-runs/raise
    await 300 has_steps "$form" 30
    sed -i 's/0.01/0.02/' "$form/submitter.py"
    at_login scancel --signal=USR2 "$job"
    at_once "$job"
    rm onward-runs/slow onward-runs/raised
    job_ends 300 "$job" COMPLETED 0:0
    wait $submitter || fail "$form: the submitter has failed"
    cmp "plain$tasks/steps.0" "$form/steps.0" || fail "$form: the steps differ"
    [ "$(tail -n 1 "$form.out")" = "$(tail -n 1 "plain$tasks.out")" ] || fail "$form: the results differ"
done
nothing_runs
