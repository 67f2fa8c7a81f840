#!/bin/sh
# A plain mpirun on two nodes saves its step at a preemption and at scancel. The write must begin within a quarter of a second, so this runs alone.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/slurm/troubles.sh
. "$srcdir/tests/slurm/troubles.sh"
repeated_steps=3 # They fit between the SIGTERM and the kill.
command='exec mpirun --with-ft ulfm -n 3 --map-by node:OVERSUBSCRIBE --mca mpi_yield_when_idle 1 troubled'

begin preempted hold 30 "$command"
preempt

begin cancelled hold 30 "$command"
reach_step 40
at_login scancel "$job"
await 100 is_over "$job"
rm "$cues/hold"
again "$command"
ends_right

# Slurm may reach the other node first. mpirun then signals no rank, and exits at once.
lose_daemon() { on n1 'pkill -KILL -x prted'; }
ends_killed() { job_ends 100 "$job" FAILED 0:9; }
is_saved() {
    ends_killed
    rm "$cues/hold"
    again "$command"
    ends_right
}
begin other_first hold 30 "$command"
reach_step 40
lose_daemon
is_saved

# Stopped ranks stand for a slow write, during which Slurm's signals reach mpirun.
is_held() { on n0 'pgrep -r T -x prterun' >/dev/null; }
begin_held() { # TASK
    begin "$1" hold 30 "$command"
    reach_step 40
    on n0 'pkill -STOP -x troubled'
    lose_daemon
    await 20 is_held
}
begin_held signalled
for _ in 1 2 3; do
    on n0 'pkill -CONT -x prterun; pkill -TERM -x prterun'
    await 20 is_held
done
on n0 'pkill -CONT -x troubled'
is_saved

# This write outlasts the ranks.
begin large hold 30 "${command% *} trial --plain --steps 1000000 --length 30000000 --subtasks 2"
await_step 200 large 3
known=$(step_of large)
at_login scancel "$job"
await 100 is_over "$job"
saved=$(find "$work/large/ckpt" -maxdepth 1 -name 'step-*.h5' | sed 's/.*step-//; s/\.h5//' | sort -n | tail -n 1)
[ "${saved:-0}" -ge "$known" ] || fail "large: step ${saved:-0} is saved, expected at least $known"
"$onward" ckpt verify large >"$work/verify.log" || fail "large: the checkpoint is damaged"

# A controller that dies meanwhile does not leave the job stopped.
begin_held orphaned
on n0 'pkill -KILL -o -x troubled'
ends_killed
nothing_runs
