# shellcheck shell=sh disable=SC2154
# tally.sh - jobs with the program tally.c, in a Slurm as sites run it. Comes after lib.sh.
: "${MPICH:=$builddir/mpich/bin}"
[ -x "$MPICH/mpicc" ] || { echo "no MPICH here: scripts/setup --mpich"; exit 77; }
export SLURM_SITE=1 SLURM_SILENT_S=3000 SLURM_MORE='KillWait=30
MpiDefault=pmi2'

# The jobs use libfabric. With UCX, MPICH 5.0 sends stray memory behind its address, which now and then overflows Slurm's PMI.
# start_tallies N: a Slurm with N nodes. `./count TASK [INPUT]' runs the program.
start_tallies() {
    start_slurm "$1"
    cd "$work" || exit 1
    MPICH_CC=gcc "$MPICH/mpicc" -I"$srcdir/include" "$srcdir/tests/slurm/tally.c" -o tally -L"$builddir/.libs" \
        -Wl,-rpath,"$builddir/.libs:$MPICH/../lib" -lonward-block || fail "the program cannot be built"
    for ranks in 1 2 3; do UCX_TLS=self,sm "$MPICH/mpiexec.hydra" -n $ranks ./tally right.$ranks slow </dev/null; done
    cat >count <<'END'
#!/bin/sh
MPIR_CVAR_CH4_NETMOD=ofi FI_PROVIDER=tcp exec ./tally "$1.steps" "${SLOW:-slow}" $2
END
    chmod +x count
}
counted() { cat "$1.steps" 2>/dev/null | wc -l; } # TASK
has_counted() { [ "$(counted "$1")" -ge "$2" ]; }
counts_on() { await 200 has_counted "$1" $(($(counted "$1") + 25)); }
is_right() { cmp "$1.steps" "right.$2" || fail "$1 has not logged what it does without onward"; } # TASK RANKS
has_gone_on() { [ "$(last_opening "$1" | field resume_step)" -gt 0 ] || fail "$1 began anew: $(last_opening "$1")"; }
rank_on() { on "$2" "pgrep -f '^./tally $1.steps'"; } # TASK NODE
# completes RESTARTS: the job's steps become fast, and it ends after so many requeues
completes() {
    rm slow
    job_ends 200 "$job" COMPLETED 0:0
    [ "$(record "$job" Restarts)" = "$1" ] || fail "job $job was requeued $(record "$job" Restarts) times, expected $1"
}
# replace NODE: Slurm marks the dead node down, and gets it back
replace() {
    mark_down "$1"
    "$slurm" boot "$1"
    at_login scontrol update "NodeName=$1" State=RESUME || true
}
has_nodes() { [ "$(record "$job" NodeList)" = "$1" ] || not_yet; }
# each_case CASE...: calls these functions, or those in $CASES, $ROUNDS times. Each gets a new name for its job.
each_case() {
    for round in $(seq "${ROUNDS:-1}"); do
        for case in ${CASES:-$*}; do
            touch slow
            "$case" "$case$round"
            echo "$case$round: right"
        done
    done
    nothing_runs
}
