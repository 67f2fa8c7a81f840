#!/bin/sh
# a second job lends its nodes to a running task: they are worked with, and left again when that job is
# asked to end or is cancelled; no completed step is lost, nothing stays on them, and the bits are those
# of a run without; a job that cannot join is refused, and nothing is submitted
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
start_slurm 4
steps=2000
reference

refused() { # WHY ARGUMENT...
    why=$1 code=0
    shift
    at_login onward submit "$@" >"$work/refused.log" 2>&1 || code=$?
    [ $code = 2 ] || fail "submit $*: $code, expected 2"
    grep -q "$why" "$work/refused.log" || fail "submit $*: $(cat "$work/refused.log")"
    [ -z "$(at_login squeue -h -n "join-lead,join-none")" ] || fail "something was submitted"
}
join() { # LOG: a job with two nodes, in $joined
    answer=$(at_login onward submit --join lead -N 2 --ntasks-per-node=1 -o "$work/$1.log")
    joined=$(echo "$answer" | sed -n 's/^job \([0-9]*\) is submitted; its nodes join task lead .*/\1/p')
    [ -n "$joined" ] || fail "submit said: $answer"
    before_loss lead
    await 90 works_with lead 4
    since "4 workers go on: $(newest_lineup lead)"
}
left() { # LOG: two nodes again, and nothing on the others
    await 90 works_with lead 2
    since "2 workers go on: $(newest_lineup lead)"
    nothing_runs n2 n3
}

refused 'no task none' --join none -N 2
hold_end
submit lead -N 2 --ntasks-per-node=1 --no-kill <<END
exec onward run --task lead -- '$trial' --alloc --steps $steps --pause 30000
END
lead=$job
await_step 60 lead 30
chown nobody "$work/lead"
refused 'belongs to nobody: expected one of the user who joins' --join lead -N 2
chown root "$work/lead"
refused 'expected no -- and verb' --join lead -N 2 -- run true

join asked
grep -q "n2:1,n3:1 joined task lead" "$work/asked.log" || fail "not told: $(cat "$work/asked.log")"
mv "$work/lead" "$work/away"
sleep 4 # several looks of the launcher and of the joined job
mv "$work/away" "$work/lead"
sleep 4
{ works_with lead 4 && [ -e "$work/lead/joins/$joined.json" ]; } || fail "a run directory that was away has released nodes"
before_loss lead
at_login scancel --signal=TERM --batch "$joined"
job_ends 90 "$joined" COMPLETED 0:0
left asked
clean_nodes n2 n3

join cancelled
before_loss lead
at_login scancel "$joined"
left cancelled

release_end
job_ends 200 "$lead" COMPLETED 0:0
no_steps_lost lead
equal reference lead
refused 'is complete: expected one that runs' --join lead -N 2
nothing_runs
clean_nodes n0 n1
