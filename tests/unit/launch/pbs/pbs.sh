#!/bin/sh
# pbs.sh - a job of PBS, whose commands are played: how it is submitted, that a task in it runs on its
# hosts, and goes on without one that is lost
# shellcheck source=tests/unit/launch/supervise/supervise_lib.sh
. "${srcdir:-.}/tests/unit/launch/supervise/supervise_lib.sh"
getent hosts "$(hostname)" >/dev/null || { echo "skipped: the name of this host has no address"; exit 77; }

stand_in qsub <<END
/bin/cat "\$1" >"$work/script"
echo 17.pbs01
END
submitted -l select=2:mpiprocs=1 -l walltime=10 -- train mnist.yaml
says 'job 17.pbs01 is submitted'
script_has '^#PBS -N mnist$'
script_has '^#PBS -l select=2:mpiprocs=1$'
script_has 'train --task mnist-[0-9-]* mnist.yaml$'
script_has '^#PBS -V$'

# Any word gives a name that PBS takes, and no word becomes a line of the script.
for pair in 'farm|farm -a list gzip_-9_{}' 'train|train 2nd.yaml' 'a-1--b|train a[1];b.yaml' 'go|gang go.py --lr 0.1'; do
    set -f
    # shellcheck disable=SC2086
    submitted -- ${pair#*|}
    set +f
    script_has "^#PBS -N ${pair%%|*}\$"
done
value=$(printf 'a\r\n#PBS -q b\n>ran '\''$(>ran)')
submitted -- farm --dry-run 'printf %s {}' ::: "$value"
! grep -q '^#PBS -q\|^>ran' "$work/script" || fail "$story: a value became a line: $(cat "$work/script")"
[ "$(PBS_O_WORKDIR=$work sh "$work/script" | sh)" = "$value" ] || fail "$story: the value came back changed"

# A task of PBS has no input, and its output goes into that of the job.
stand_in pbs_tmrsh <<END
host=\$1
shift
[ "\$(stat -c %a "\$5")" = 600 ] || { echo "expected a private file, and no token: \$5" >&2; exit 1; }
echo "\$5" >"$work/token_file"
export CUDA_VISIBLE_DEVICES=GPU-\$host # as the cgroup hook does
"$agent" -x "\$host" true >/dev/null 2>&1 || exit 255
case \${6:-} in *onward-keeper*) # The fake agent ends the keeper when its host dies.
    export PBS_COMMAND="\$6"
    set -- "\$1" "\$2" "\$3" "\$4" "\$5" "exec '$agent' -x \$host \"\\\$PBS_COMMAND\""
esac
exec "\$@" </dev/null >/dev/null 2>&1
END
stand_in qstat <<END
echo '    Resource_List.walltime = 01:00:00'
END
PATH=$work/bin:$PATH
printf 'n0\nn1\n' >"$work/nodes"
export PBS_JOBID=17.pbs01 PBS_NODEFILE="$work/nodes" PBS_O_WORKDIR="$work"

# The agent carries the three streams. The command answers each line before it gets the next.
story=streams
reach() { timeout 60 "${onward%/*}/onward-host" reach n1 "$@"; }
mkfifo "$work/asked" "$work/answered"
WORD=job reach 'while read -r x; do echo "$x $WORD"; done; echo end >&2; exit 3' \
    <"$work/asked" >"$work/answered" 2>"$work/err" &
{
    for line in one two; do
        echo $line
        read -r answer
        [ "$answer" = "$line job" ] || fail "$story: the answer to $line is '$answer'" >&2
    done
} >"$work/asked" <"$work/answered"
wait $!; status=$?
[ "$status $(cat "$work/err")" = '3 end' ] || fail "$story: exit status $status, expected 3 and a last word"
[ "$(CUDA_VISIBLE_DEVICES=GPU-n0 reach 'echo $CUDA_VISIBLE_DEVICES' </dev/null)" = GPU-n1 ] || fail "$story: n1 lost its GPUs"
[ "$(seq 500000 | reach cat | cksum)" = "$(seq 500000 | cksum)" ] || fail "$story: a long input came back changed"
[ "$(yes | reach seq 100000 | cksum)" = "$(seq 100000 | cksum)" ] || fail "$story: unread input cost output"
[ ! -e "$(cat "$work/token_file")" ] || fail "$story: the token has stayed"

run host-dies 0; relaunches 1; used 1 n0:1,n1:1; used 2 n0:1
called 'pbs_tmrsh n1 .*/onward-host answer'
"$onward" status 17 >"$work/out" 2>"$work/err" || fail "$story: the ID of the job does not lead to the task"
says complete

# When its time is over the script is submitted again, and not when a signal may have deleted the job.
export ONWARD_JOB_SCRIPT="$work/script"
echo again >"$work/script"
run time-over 75 --requeue
says 'job 17.pbs01 is submitted again, as job 17.pbs01'
run signalled 75 --requeue
says 'SIGTERM may mean that job 17 is deleted'
silent_about 'submitted again'

finish
