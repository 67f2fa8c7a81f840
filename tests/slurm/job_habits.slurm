#!/bin/sh
# Jobs keep their habits under onward srun: --time-min, traps that requeue or submit, and options of srun.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/slurm/tally.sh
. "$srcdir/tests/slurm/tally.sh"
start_tallies 1
warn_and_complete() { # TASK SIGNAL
    counts_on "$1"
    at_login scancel --batch "--signal=$2" "$job"
    await 100 is_pending "$job"
    asked=$(record "$job" TimeLimit)
    at_once "$job"
    completes 1
    has_gone_on "$1"
    is_right "$1" 1
    [ "$(at_login squeue -h -t all -o %i | sort -n | tail -n 1)" = "$job" ] || fail "a second job was submitted"
}

# Backfill fits the job before a reservation. The next allocation asks for the whole time, and keeps the file of --output.
time_min() {
    at_login scontrol create reservation ReservationName=soon StartTime=now+30minutes Duration=60 Nodes=n0 Users=root >/dev/null
    submit "$1" -t 2:00:00 --time-min=10 <<END
onward srun --task $1 --output=$1.output sh -c 'echo allocation \${SLURM_RESTART_COUNT:-0}; exec ./count $1'
END
    await_state 90 "$job" RUNNING
    [ "$(record "$job" TimeLimit)" != 02:00:00 ] || fail "Slurm has not shortened the job"
    at_login scontrol delete ReservationName=soon
    warn_and_complete "$1" USR1
    [ "$asked" = 02:00:00 ] || fail "the requeued job asked for $asked"
    grep -q 'allocation 0' "$1.output" || fail "the output of the first allocation is gone"
}

trap_requeues() {
    submit "$1" --open-mode=append <<END
trap 'kill -USR1 \$line; wait; scontrol requeue \$SLURM_JOB_ID' USR1
onward srun --task $1 ./count $1 &
line=\$!
wait
END
    warn_and_complete "$1" USR1
}

trap_submits() {
    submit "$1" --open-mode=append <<END
[ -n "\$BASH" ] || exec bash "\$0"
trap '[ -e $1.done ] || sbatch $1.sh' ${2:-USR1 TERM}
onward srun --task $1 ./count $1 && touch $1.done
END
    warn_and_complete "$1" USR1
}
exit_submits() {
    trap_submits "$1" EXIT
    is_logged "$1" guess '.guess == "exit-trap" and .incarnation == 1' || fail "no event of the first allocation names the guess"
}

# The step's own limit ends the line, as without onward. A minute is the least, and the other cases run meanwhile.
step_time_begins() {
    touch "$1.slow"
    submit "$1" --time=25 <<END
SLOW=$1.slow onward srun --task $1 --time=1 ./count $1 || echo "the line has failed"
END
    timed_task=$1 timed_job=$job
}
step_time_ends() {
    job_ends 300 "$timed_job" COMPLETED 0:0
    grep -q 'the line has failed' "$timed_task.log" && [ "$(events "$timed_task" relaunch)" = 0 ] || fail "the step has outlived its limit"
}

each_case step_time_begins time_min trap_requeues trap_submits exit_submits step_time_ends
