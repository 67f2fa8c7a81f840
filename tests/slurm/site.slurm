#!/bin/sh
# With SLURM_SITE, the lab's Slurm treats jobs as a site's does. Each property is shown by what happens to a job, without onward.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
[ "$(nproc)" -ge 2 ] || { echo "cannot run here: two cores are needed"; exit 77; }
export SLURM_SITE=1 SLURM_GPUS=2
start_slurm 2
has_said() { grep -qx "$2" "$work/$1.log"; } # NAME LINE
said() { has_said "$@" || fail "the job $1 has not said '$2'"; }
is_accounted() { [ "$(as_user sacct -nPXD -j "$1" -o User,QOS,State | xargs)" = "$2" ]; } # JOB ALLOCATIONS

# A node that has booted again confines its jobs too.
"$lab" crash n0
"$slurm" boot n0
on n0 touch /tmp/of-node /dev/shm/of-node
submit confined -w n0 -c 1 --gpus=1 <<END
echo "user \$(id -un)"
echo "cores \$(taskset -c 0-$(($(nproc --all) - 1)) nproc)"
echo "GPUs denied \$(cat '$SLURM_LAB'/etc/gpu? 2>&1 | grep -c 'not permitted')"
touch /tmp/of-job /dev/shm/of-job
echo files \$(srun sh -c 'ls /tmp/of-* /dev/shm/of-*')
setsid -f tail -f /dev/null
until [ -e looked ]; do sleep 0.2; done
END
confined=$job
submit greedy -w n1 --mem=50 <<'END'
dd if=/dev/zero of=/dev/null bs=200M count=1
END
await 60 on n0 'pgrep -x tail >/dev/null'
said confined 'user alice'
said confined 'cores 1'
said confined 'GPUs denied 1'
said confined 'files /dev/shm/of-job /tmp/of-job'
on n0 test ! -e /tmp/of-job || fail "the job's /tmp is that of its node"
touch "$work/looked"
job_ends 60 "$confined" COMPLETED 0:0
! on n0 pgrep -x tail || fail "a detached process has outlived its job"
await 60 is_accounted "$job" 'alice|normal|OUT_OF_MEMORY'

# Both jobs are in one partition, so only the QOS can preempt.
submit victim -w n1 -c 2 --qos=scavenger --open-mode=append <<'END'
echo >>/tmp/starts
echo "allocation ${SLURM_RESTART_COUNT:-0} finds $(wc -l </tmp/starts)"
[ -n "${SLURM_RESTART_COUNT:-}" ] || sleep 600
END
await 60 has_said victim 'allocation 0 finds 1'
as_user sbatch -Q --qos=urgent -w n1 -c 2 -o /dev/null --wrap true
at_once "$job"
job_ends 60 "$job" COMPLETED 0:0
said victim 'allocation 1 finds 1'
await 60 is_accounted "$job" 'alice|scavenger|PREEMPTED alice|scavenger|COMPLETED'

lab_groups() { find /sys/fs/cgroup -name "lab-$LAB_NAME" -prune 2>/dev/null || true; }
[ -n "$(lab_groups)" ] || fail "the lab has no control groups"
"$lab" down
[ -z "$(lab_groups)" ] || fail "control groups are left: $(lab_groups)"
