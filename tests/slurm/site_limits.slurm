#!/bin/sh
# The site grants a user one call in 2 s, and few ports. All nodes come in all the same. A node whose srun is killed
# comes back. A node that stays cut off ends its program, and the script's next step gets all GPUs.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/lab/takeover.sh
. "$srcdir/tests/lab/takeover.sh"
case $(PATH=$PATH:/usr/sbin slurmd -V) in *' 2'[0-2].*) echo "skipped: this Slurm has no rate limit"; exit 77 ;; esac
as_user='setpriv --reuid=nobody --regid=nogroup --clear-groups' # Slurm does not limit root.
$as_user test -x "$onward" || { echo "skipped: the user nobody cannot run $onward"; exit 77; }
export SLURM_GPUS=1 SLURM_MORE='SrunPortRange=61000-61031
SlurmctldParameters=rl_enable,rl_bucket_size=3,rl_refill_rate=1,rl_refill_period=2'
start_slurm 6
chown nobody "$work"
cat >"$work/limited.sh" <<END
#!/bin/sh
#SBATCH --no-kill
export HOME='$work' PYTHONPATH='$PYTHONPATH' PYTHONDONTWRITEBYTECODE=1
onward run --task limited -- $python '$steady' '$work/limited'
until [ -e next ]; do sleep 1; done
srun --exact --gpus-per-node=1 true
END
job=$(at_login "$as_user sbatch --parsable -N 6 --ntasks-per-node=1 --gpus-per-node=1 -o limited.log limited.sh")
trains_with limited 6 200
[ "$(opening limited 1 | field workers)" = 6 ] || fail "it began without some nodes: $(opening limited 1)"
grep -q 'rate limit exceeded' "$SLURM_LAB/log/slurmctld.log" || fail "Slurm has limited no call"

agent=$(on n0 "pgrep -o -f '^srun.*nodelist n1 .*onward-keeper'")
on n0 kill -KILL "-$agent"
await_event 60 limited relaunch
await 200 lineup_is limited '.incarnation > 1 and .workers == 6'

"$lab" cut n5
trains_with limited 5
no_task_on n5
"$lab" heal n5
touch "$work/limited.end"
await 120 test -e "$work/limited/logs/exit.json"
nothing_runs n1 n2 n3 n4 n5
touch "$work/next"
job_ends 120 "$job" COMPLETED 0:0
is_undisturbed limited
