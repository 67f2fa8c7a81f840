#!/bin/sh
# The usual lines of a job script run a program with onward.h. `onward srun' puts its workers where srun would put the
# tasks, and a plain srun names that command. With onward-prterun, a plain mpirun outlives a node. Without it, mpirun saves
# before the time limit, and a lost node fails the job.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
export SLURM_MORE=OverTimeLimit=10 # On a slow machine, too, it is onward that stops the task.
start_slurm 3
reference
export_root='export OMPI_ALLOW_RUN_AS_ROOT=1 OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1 OMPI_MCA_mpi_yield_when_idle=1'
training="trial --alloc --steps $steps"

# shellcheck disable=SC2016
printf '#!/bin/sh\n[ "$OMPI_COMM_WORLD_RANK" = 0 ] || hostname >>"$1.hosts"\nexec placed_elastic\n' >"$work/wrapper"
chmod +x "$work/wrapper"
mkdir "$work/there"
submit placed -N 3 --ntasks-per-node 2 --no-kill <<END
onward srun --task all --mpi=pmix -l placed_elastic >all.txt
onward srun --task wide -N 2 -n 2 --ntasks-per-node=1 -c 2 -w n1,n2 --export=ALL,A=1 -D there -o wide-%j.txt -e wide.err placed_elastic
onward srun --task uneven --elastic -N 2 -n 3 -x n1 --cpu-bind=none ./wrapper uneven >uneven.txt
onward srun -N 1 -n 1 env trial 2>hidden.txt && exit 1
srun -N 1 -n 2 trial 2>plain.txt && exit 1
for option in '-N 4' '--task-prolog=true' '-o %t.txt' --cpu-bind=mask_cpu:1; do
    onward srun \$option placed_elastic 2>>refused.txt
    [ \$? = 2 ] || exit 1
done
END
job_ends 200 "$job" COMPLETED 0:0
has_lines() { [ "$(grep -c -- "$3" "$work/$1")" = "$2" ] || fail "$1: expected $2 times: $3; $(cat "$work/$1")"; } # FILE COUNT PATTERN
works_on() { # TASK HOST...
    found=$(json "$work/$1/members.json" '.members[] | select(.controller | not) | .host' | sort | xargs)
    [ "$1 $found" = "$*" ] || fail "expected the workers $*, found $found"
}
has_lines all.txt 4 '^rank . of 4 ' # The program has four subtasks.
works_on all n0 n0 n1 n1 n2 n2
has_lines "there/wide-$job.txt" 2 '^rank . of 2 cpus,[0-9]*,[0-9]* threads .* A 1 .* in /there '
works_on wide n1 n2
has_lines uneven.txt 3 '^rank . of 3 '
[ "$(sort "$work/uneven.hosts" | xargs)" = 'n0 n0 n2' ] || fail "uneven: $(cat "$work/uneven.hosts")"
has_lines refused.txt 4 '^onward: srun'
grep -q "expected .onward srun --elastic" "$work/hidden.txt" || fail "behind a wrapper: $(cat "$work/hidden.txt")"
grep -q "expected .onward srun'" "$work/plain.txt" || fail "a plain srun: $(cat "$work/plain.txt")"

# The limit moves after the job has begun, so only Slurm knows it.
hold_end
submit limit -N 2 --ntasks-per-node 1 <<END
$export_root
scontrol update JobId=\$SLURM_JOB_ID EndTime=now+20
exec env -u SLURM_JOB_END_TIME mpirun --with-ft ulfm $training
END
job_ends 100 "$job" FAILED 75:0
first=task-job$job
stopped_well "$first"

# The next job goes on with that task.
submit crash -N 3 --ntasks-per-node 1 --no-kill <<END
$export_root
mpirun --with-ft ulfm $training
END
await 100 is_logged "$first" epoch ".incarnation == 2 and .resume_step == $stopped_at"
"$lab" crash n2
await 100 grep -q Killed "$work/crash.log"
mark_down n2
await 100 is_over "$job"
[ "$(record "$job" JobState)" != COMPLETED ] || fail "the job is COMPLETED without a result"
left=$(on n0 'ls -d /dev/shm/sm_segment* /tmp/prterun* 2>/dev/null' || true)
[ -z "$left" ] || fail "left on n0: $left"
# No mpirun ends its own srun, which here waits for the dead node. At a site the job's cgroup does.
on n0 "pkill -KILL -f '^srun --external-launcher'" || true

outlives() { # TASK NODE WORKERS: the workers after the node's crash
    await_step 100 "$1" 20
    "$lab" crash "$2"
    await 100 is_logged "$1" lost ".host == \"$2\""
    await 100 is_logged "$1" epoch true 2
    await 100 works_with "$1" "$3"
    mark_down "$2"
    release_end
    await 100 test -e "$work/$1/complete.json"
    job_ends 100 "$job" COMPLETED 0:0
    equal reference "$1"
    ! has_event "$1" relaunch || fail "$1: the survivors have started again"
}
revive() { # NODE
    "$slurm" boot "$1"
    at_login scontrol update "NodeName=$1" State=RESUME || true
    await 100 node_is "$1" idle
    hold_end
}
revive n2
submit step -N 3 --ntasks-per-node 2 --no-kill <<END
onward srun --task step -N 2 -n 4 $training
END
await_step 100 step 20
works_on step n0 n0 n1 n1
outlives step n1 4

revive n1
submit prterun -N 3 --ntasks-per-node 2 --no-kill <<END
$export_root ONWARD_TASK=prterun OMPI_PRTERUN=$builddir/onward-prterun
mpirun -n 5 --host n0:2,n1:2,n2:1 $training
END
outlives prterun n1 3
nothing_runs n0 n2
