#!/bin/sh
# lsf.sh - a job of LSF, whose commands are played: how it is submitted, that a task in it runs on its hosts,
# and goes on without one that is lost
# shellcheck source=tests/unit/launch/supervise/supervise_lib.sh
. "${srcdir:-.}/tests/unit/launch/supervise/supervise_lib.sh"

stand_in bsub <<END
/bin/cat >"$work/script"
echo 'Job <17> is submitted to queue <normal>.'
END
submitted -n 2 -R 'span[ptile=1]' -- gang -- python3 train.py
says 'job 17 is submitted'
script_has '^#BSUB -J python3$'
script_has '^#BSUB -R span.ptile=1.$'
script_has '^#BSUB -env .*LSB_DJOB_RTASK_GONE_ACTION=IGNORE_TASKCRASH'
script_has 'gang -- python3 train.py$'

stand_in blaunch <<END
exec "$agent" -x "\$@"
END
stand_in bjobs <<END
echo '1:00 L'
END
PATH=$work/bin:$PATH
export LSB_JOBID=17 LSB_JOBINDEX=0 LSB_MCPU_HOSTS='n0 1 n1 1'
run host-dies 0; relaunches 1; used 1 n0:1,n1:1; used 2 n0:1
called 'blaunch n1 '
"$onward" status 17 >"$work/out" 2>"$work/err" || fail "$story: the ID of the job does not lead to the task"
says complete

# The run limit brings SIGUSR2, which does not mean that the job is deleted.
stand_in brequeue </dev/null
export STORY_SIGNAL=USR2
run signalled 75 --requeue
says 'SIGUSR2: asked the task to stop'
called 'brequeue 17'

finish
