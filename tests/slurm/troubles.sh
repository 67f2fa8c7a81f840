# shellcheck shell=sh disable=SC2154
# troubles.sh - jobs of tests/mpi/programs/troubled.c on two nodes of a site, whose /dev/shm is private. It follows lib.sh.
export SLURM_SITE=1 SLURM_MORE=KillWait=600 SLURM_GRACE_S=600
start_slurm 2
qos=scavenger # It has no grace time.
right=$(CUES=$work mpirun --allow-run-as-root -n 1 "$builddir/troubled_block" </dev/null)

cue() { as_user "sh -c 'mkdir -p $cues && echo $2 >$cues/$1'"; } # NAME STEP
begin() { # TASK CUE STEP COMMAND...
    task=$1 cues=$work/onward-runs/$1
    cue "$2" "$3"
    shift 3
    again "$@"
}
again() {
    submit "$task" -N 2 --ntasks-per-node=1 -c 2 --mem="${memory:-2000}" --qos="$qos" --requeue --open-mode=append <<END
export CUES='$cues' ONWARD_LOCAL_STEPS=1 ONWARD_TASK=$task ONWARD_DETECT=$patient_s ${variables:-}
$*
END
}
said() { grep -q -- "$1" "$work/$task.log" || fail "$task: expected to hear: $1"; }
ends_right() { # $repeated_steps may be done twice.
    job_ends 300 "$job" COMPLETED 0:0
    said "^$right"
    [ -z "$(sort -n "$cues/steps" | uniq -d | sed "1,${repeated_steps:-1}d")" ] || fail "$task has repeated steps: $(sort -n "$cues/steps" | uniq -d | xargs)"
}
reach_step() { await 300 grep -qsx "$1" "$cues/steps"; }
push_out() { as_user sbatch -Q --qos=urgent -N 2 -c 2 -o /dev/null --wrap true; }
# preempt: from then on a setup would never end, so only the copies can save the step
preempt() {
    reach_step 40
    : >"$cues/setup"
    push_out
    await 100 is_pending "$job"
    rm "$cues/setup" "$cues/hold"
    at_once "$job"
    ends_right
}

# outlives_troubles VERB PROGRAM...: no step is lost to a bug, a long outage, or a preemption with or without a grace time
outlives_troubles() {
    verb="onward $1 --requeue --checkpoint 100000"
    shift
    begin bug crash 60 "$verb --task bug $*"
    job_ends 300 "$job" FAILED 1:0
    said 'step 60 is saved'
    [ "$(record "$job" Restarts)" = 0 ] || fail "a bug has requeued the job"
    ! grep -q quarantined "$work/$task.log" || fail "a host is blamed for a bug"
    rm "$cues/crash"
    again "$verb --task bug $*"
    ends_right

    begin outage stale 40 "ONWARD_OUTAGE_LIMIT_S=6 $verb --task outage $*"
    await 300 grep -qs 'starts again in 30 minutes' "$work/$task.log"
    rm "$cues/stale"
    at_once "$job"
    ends_right
    ! grep -q 'host n[01] had' "$work/$task.log" || fail "a host is blamed for an outage"

    for qos in normal scavenger; do
        begin "$qos" hold 30 "$verb --task $qos $*"
        preempt
        said 'is saved; job .*, and will go on by itself'
        ! grep -q 'onward resume' "$work/$task.log" || fail "$task: a preempted job needs no resume"
    done
}
