#!/bin/sh
# however a job words its wish for GPUs, a program sees all of them that the job has on its host, on each
# host alike, and so it does with the variables that the job's script has. A joined job's GPUs count too, and a
# quarantine follows the host's own number of a GPU
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
export SLURM_GPUS=4 SLURM_CPUS=4
start_slurm 2

cat >"$work/show.sh" <<END
echo "\$(hostname) gpus=\$CUDA_VISIBLE_DEVICES element=\$SLURM_ARRAY_TASK_ID threads=\$SLURM_CPUS_PER_TASK" >>$work/\$SLURM_JOB_NAME.out
END
sees_all() { # NAME OPTION...: a rank on each of two hosts
    submit "$@" -N 2 --no-kill --array=7 --cpus-per-task=1 <<END
exec onward gang --task $1 sh $work/show.sh
END
    job_ends 90 "${job}_7" COMPLETED 0:0
    for host in n0 n1; do
        grep -q "^$host gpus=0,1,2,3 element=7 threads=1\$" "$work/$1.out" ||
            fail "$1: no rank on $host that sees all: $(cat "$work/$1.out")"
    done
}
sees_all per-node --ntasks-per-node=1 --gpus-per-node=4
sees_all per-task --ntasks-per-node=4 --gpus-per-task=1
sees_all in-all --ntasks-per-node=1 --gpus=8

# The second job has a GPU for each task, and onward's step there has one task.
steps=2000
hold_end
submit lead -N 1 -w n0 --ntasks-per-node=2 --gpus-per-node=2 --no-kill <<END
exec onward run --task lead -- '$trial' --alloc --steps $steps --pause 30000
END
await_step 60 lead 5
at_login onward submit --join lead -N 1 -w n1 --ntasks-per-node=3 --gpus-per-task=1 -o "$work/lent.log"
await 90 works_with lead 5
worker=$(jq '[.members[] | select(.host == "n1")][0].pid' "$work/lead/members.json")
seen=$(on n1 cat "/proc/$worker/environ" | tr '\0' '\n' | grep '^CUDA_VISIBLE_DEVICES=')
[ "$seen" = CUDA_VISIBLE_DEVICES=0,1,2 ] || fail "a worker of the joined job has $seen"
at_login onward stop lead

jq -n '{suspects: [{host: "n0", listed: "n0", gpu: 3, gpus: 2, quarantined: true, score: 9, count: 2, step: 5, text: "ECC"}]}' \
    >"$work/lead/health.json"
resumes_with() { # NAME GPUS WORKERS
    submit "$1" -N 1 -w n0 --ntasks-per-node="$2" --gpus-per-node="$2" <<END
exec onward resume -n $2 lead
END
    await 90 grep -q "^$3 workers" "$work/$1.log"
    at_login onward stop lead
    await 60 is_empty_queue
}
is_empty_queue() { [ -z "$(at_login squeue -h)" ]; }
resumes_with without 2 2
! grep 'warning: .* quarantined' "$work/without.log" || fail "a job without GPU 3 shuns another"
resumes_with with 4 3
grep -q 'warning: GPU 3 of host n0 is quarantined' "$work/with.log" || fail "the quarantine is forgotten"
nothing_runs
