#!/bin/sh
# The launcher moves into a joined job, and starts a keeper in another job. Then its own job leaves: that keeper takes
# over, and its program goes on. A keeper also outlives an srun that is told to end. Cancelling the launcher's job saves all steps before it.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/lab/takeover.sh
. "$srcdir/tests/lab/takeover.sh"
export SLURM_MORE=KillWait=30
start_slurm 5
join() { # NODE WORKERS
    at_login onward submit --join lent -w "$1" -o "$work/$1.log" >>"$work/submit.log"
    trains_with lent "$2"
}
job_on() { at_login squeue -h -w "$1" -o %i; }

submit lent -N 2 --ntasks-per-node=1 --no-kill --no-requeue --open-mode=append <<END
export PYTHONPATH='$PYTHONPATH' PYTHONDONTWRITEBYTECODE=1
exec onward run --task lent --min 1 --checkpoint 100000 -- $python '$steady' '$work/lent'
END
trains_with lent 2
join n2 3
"$lab" kill n1 n0
trains_with lent 1
await_state 300 "$job" NODE_FAIL # The next launcher must not take that end for its time limit.
join n3 2

# The worst case: a launcher that still runs when its job is freed gets no further.
in_background freezer "$lab" sh n2 "until grep -q '\"leave\"' '$work/lent/events.jsonl'; do sleep 0.02; done
    kill -STOP $(field pid <"$work/lent/incarnation.json")"
job=$(job_on n2)
at_login scancel --signal=TERM --batch "$job"
job_ends 120 "$job" COMPLETED 0:0
[ "$(leader_of lent)" = n3 ] || fail "n3 has not taken over"
trains_with lent 1
join n4 2
started_once lent n2 n3 n4

keeper=$(on n4 pgrep -o -x onward-keeper) incarnation=$(field incarnation <"$work/lent/incarnation.json")
on n3 "pkill -TERM -x srun -P $(field pid <"$work/lent/incarnation.json")"
await 120 lineup_is lent ".incarnation > $incarnation and .workers == 2"
trains_on lent
on n4 kill -0 "$keeper" || fail "the keeper on n4 has ended with its srun"

known=$(newest_step lent)
at_login scancel "$(job_on n3)"
nothing_runs n2 n3 n4
status_is lent ".checkpoint_step >= $known" || fail "step $known is not saved"
# The signal also cuts the launcher off from n4, which may make a few steps of its own afterwards.
awk -v known="$known" '!($2 == "n4" && $4 > known)' "$work/lent.notes" >"$work/notes"
mv "$work/notes" "$work/lent.notes"
touch "$work/lent.end"
timeout 120 "$onward" resume -n 1 lent >"$work/resume.log" 2>&1 || fail "resume: $?"
is_undisturbed lent
