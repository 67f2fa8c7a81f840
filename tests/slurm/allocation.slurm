#!/bin/sh
# onward in sbatch and in salloc with no host list and no -n: it takes the nodes and the tasks on each
# from the allocation, spares too; Slurm's record says COMPLETED 0:0, and the bits are those of a run
# without Slurm; the same with MPI plugins of Slurm's own by default, with nodes of different sizes,
# beside other steps of the job, and on nodes that an administrator drains; what cannot be used is refused
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
export SLURM_CPUS='2 2 4 2' SLURM_MORE='MpiDefault=pmix'
start_slurm 4
reference

workers() { opening "$1" 1 | field workers; }
# Slurm lets a running job end on drained nodes, and so does the task.
hold_end
submit batch -N 4 --ntasks-per-node=2 <<END
exec onward run --task batch --detect $patient_s -- '$trial' --alloc --steps $steps
END
await_step 60 batch 50
at_login scontrol update NodeName='n[1-2]' State=DRAIN Reason=test
await 20 node_is n2 draining
release_end
job_ends 120 "$job" COMPLETED 0:0
at_login scontrol update NodeName='n[1-2]' State=RESUME
[ "$(workers batch)" = 8 ] || fail "$(workers batch) workers, expected 8"
[ "$(events batch epoch)" = 1 ] || fail "the lineup has changed: $(events batch epoch) epochs"
equal reference batch

at_login "salloc -N 2 -n 3 -J alloc onward run --task alloc --detect $patient_s -- '$trial' --alloc --steps $steps" \
    >"$work/alloc.log" 2>&1 || fail "salloc: $?"
[ "$(workers alloc)" = 3 ] || fail "$(workers alloc) workers, expected 3"
equal reference alloc

# as many workers as the job has CPUs, where that is asked for; the job's ID makes the task's, so that the script needs none
submit cpus -w 'n[0-2]' -N 3 --exclusive <<END
exec onward run --by-cpus --detect $patient_s -- '$trial' --alloc --steps $steps
END
job_ends 120 "$job" COMPLETED 0:0
completed "trial-$job"
[ "$(workers "trial-$job")" = 8 ] || fail "$(workers "trial-$job") workers, expected 8"
equal reference "trial-$job"

# what else runs in the job is left alone, from before onward began too; the script's umask counts
hold_end
submit beside -N 3 --ntasks-per-node=1 <<END
umask 027
srun --overlap -N 2 -n 2 sh -c 'touch begun.\$SLURM_PROCID; until [ -e go ]; do sleep 0.2; done; touch beside.\$SLURM_PROCID' &
until [ -e begun.0 ] && [ -e begun.1 ]; do sleep 0.2; done
exec onward run --task beside --spares 1 --detect $patient_s -- '$trial' --alloc --steps $steps
END
await_step 60 beside 50
touch "$work/go"
comes_true 60 test -e "$work/beside.0" -a -e "$work/beside.1" || fail "another step of the job was ended"
release_end
job_ends 120 "$job" COMPLETED 0:0
[ "$(workers beside)" = 2 ] || fail "$(workers beside) workers, expected 2 and a spare"
[ "$(stat -c %a "$work/beside/status.json")" = 640 ] || fail "the umask does not count"
equal reference beside
clean_nodes n0 n1 n2 n3

# a program that fails, and one whose allocation is over
submit fails -N 2 --ntasks-per-node=1 <<END
exec onward run --task fails --max-restarts 0 -- false
END
job_ends 120 "$job" FAILED 1:0
submit few -N 2 --ntasks-per-node=1 <<END
exec onward run --task few --min 3 -- '$trial'
END
job_ends 60 "$job" FAILED 2:0
grep -q -- '--min 3: expected at most 2, the workers that are to be started (-n)' "$work/few.log" || fail "not told why"
[ ! -e "$work/few" ] || fail "it left a run directory"
submit blind -N 2 --ntasks-per-node=1 <<END
exec onward run --task blind --dir /tmp/runs -- '$trial'
END
job_ends 60 "$job" FAILED 2:0
grep -q 'host n1: does not see the run directory in /tmp/runs: expected a shared directory' "$work/blind.log" || fail "not told which"
code=0
at_login "SLURM_JOB_ID=$job onward run --task late -- '$trial'" >"$work/late.log" 2>&1 || code=$?
[ $code = 2 ] || fail "no node list: $code, expected 2"
grep -q "SLURM_JOB_NODELIST is not set: expected the hosts of job $job" "$work/late.log" || fail "not told why"
code=0
at_login "SLURM_JOB_ID=$job SLURM_JOB_NODELIST='n[0-1]' SLURM_TASKS_PER_NODE='1(x2)' \
    onward run --task late -- '$trial'" >"$work/late.log" 2>&1 || code=$?
[ $code = 2 ] || fail "an allocation that is over: $code, expected 2"
grep -q "job $job of Slurm is .*: expected one that runs" "$work/late.log" || fail "not told why"
[ ! -e "$work/late" ] || fail "it left a run directory"
nothing_runs
