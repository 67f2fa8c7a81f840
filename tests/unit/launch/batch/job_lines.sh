#!/bin/sh
# job_lines.sh - job scripts through several allocations of a Slurm whose commands are played: which line gets which task, and
# what becomes of the script. The program is real, and so is mpirun.
set -u
work=$(mktemp -d "${TMPDIR:-/tmp}/onward-lines.XXXXXX")
trap 'rm -rf "$work"' EXIT
PATH=$work/bin:$(cd "${builddir:-.}" && pwd):$PATH
export OMPI_ALLOW_RUN_AS_ROOT=1 OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1 ONWARD_DETECT=20
unset ONWARD_DIR
failures=0 starts=0
mkdir "$work/bin"
stand_in() { { echo '#!/bin/sh'; cat; } >"$work/bin/$1"; chmod +x "$work/bin/$1"; }
stand_in squeue <<'END'
case "$*" in *%T*) echo RUNNING ;; esac
END
stand_in scontrol <<'END'
cd "$STORY" || exit
case "$1 $2" in
'write batch_script') cat slurm_script ;;
'show job') printf 'JobId=7 JobName=a b\n   Requeue=%s BatchFlag=1 TimeLimit=00:05:00 Account=(null) %s\n' "$([ -e forbidden ]; echo $?)" "${FIELDS:-}" ;;
requeue*) [ -e forbidden ] || { echo "$2" >>requeues; exit; }; echo 'Requested operation is presently disabled' >&2; exit 1 ;;
esac
END
echo false | stand_in sacct
stand_in sbatch <<'END'
printf '%s\n' "$@" >submitted; env >submitted.env; echo 8
END
# work ARGUMENT...: notes its start. If a file `stop.ARGUMENT' is there, the job script gets Slurm's warning instead.
stand_in work <<'END'
echo "$*${SEED:+ $SEED}" >>"$STORY/runs.lock"
rm "$STORY/stop.$1${SEED:-}" 2>/dev/null || exit 0
kill -TERM "$(cat "$STORY/pid")"; exec sleep 600
END

story() { story=$1; export STORY="$work/$1"; mkdir "$work/$1" && cd "$work/$1" && { echo '#!/bin/sh'; cat; } >slurm_script; }
fail() { failures=$((failures + 1)); echo "FAIL: $story: $*"; sed 's/^/    /' out; }
# allocate JOB RESTARTS [NAME=VALUE...]: runs the script as slurmstepd would, in a process group of its own
allocate() {
    id=$1 count=$2 starts=$((starts + 1))
    shift 2
    : >runs.lock
    touch -d '1 minute ago' runs.lock requeues
    env SLURM_JOB_ID="$id" SLURM_RESTART_COUNT="$count" SLURM_JOB_START_TIME=$(($(date +%s) - starts)) SLURM_JOB_NODELIST=localhost \
        SLURM_SUBMIT_DIR="$PWD" SLURM_JOB_NAME=job ENVIRONMENT=BATCH "$@" timeout 120 setsid -w \
        sh -c 'echo $$ >pid; touch -d "1 minute ago" pid; export SLURM_TASK_PID=$$; exec sh "$PWD/slurm_script" "an argument"' >out 2>&1 </dev/null
}
ran() { [ "$(paste -sd, runs.lock)" = "$1" ] || fail "ran '$(paste -sd, runs.lock)', expected '$1'"; }
says() { grep -q -- "$1" out || fail "expected to hear: $1"; }
requeued() { [ "$(cat requeues 2>/dev/null | wc -l)" = "$1" ] || fail "expected $1 requeues"; }
line='onward mpirun --requeue -n 1 work'

story pipeline <<END
trap 'echo trap' TERM
for step in same same; do $line \$step; done
mkdir -p sub && (cd sub && $line last --port \$\$)
echo after >>runs.lock
END
touch stop.last
allocate 7 0; ran "same,same,last --port $(cat pid)"; requeued 1
allocate 7 1; ran "last --port $(cat pid),after"; says 'it is skipped'; says 'task work-7-3 goes on'
story=reused
allocate 7 0; ran "same,same,last --port $(cat pid),after"

# Each verb requeues by default, unless the program would begin anew on top of its outputs.
for case in '1 mpirun -n 1 --restart-file state' '1 gang --standalone --no-python' '0 exec' '1 exec --requeue' '0 torchrun --no-python' \
    '0 mpirun -n 1' '0 run -n 1 --plain' '0 mpirun -n 1 --restart-file state --no-requeue'; do
    story "unchosen$starts" <<END
exec onward ${case#? } work a
END
    touch stop.a
    allocate 7 0; ran a; requeued "${case%% *}"
done

# The script skips what it has done, and its lines differ only in a variable.
story skipping <<END
for SEED in 1 2 3; do export SEED; [ -e done.\$SEED ] || $line a; touch done.\$SEED; done
END
touch stop.a2
allocate 7 0; ran 'a 1,a 2'
allocate 7 1; ran 'a 2,a 3'; says 'task work-7-2 goes on'; says 'work-7-3 is new, and begins at step 0'

# Parallel lines come in another order. The second one runs on when the first is stopped, and must be stopped too.
stand_in slow <<'END'
echo "$SEED $ONWARD_TASK" >>"$STORY/runs.lock"; [ -e "$STORY/hurry" ] || exec sleep 600
END
story parallel <<END
[ -e hurry ] && order='2 1' || order='1 2'
for seed in \$order; do SEED=\$seed onward mpirun --requeue -n 1 slow & until grep -q "^\$seed" runs.lock; do sleep 0.1; done; done
[ -e hurry ] || kill -TERM \$!
wait; echo after >>runs.lock
END
allocate 7 0; ran '1 slow-7,2 slow-7-2'; requeued 1; says 'task slow-7 stopped'
touch hurry
allocate 7 1; ran '2 slow-7-2,1 slow-7,after'

# The shell hears of each line's end, although the process that traces it ends at the same moment. It can be suspended too.
story background <<END
for turn in 1 2 3 4 5 6 7 8; do onward mpirun --requeue -n 1 true & wait; done
onward mpirun --requeue -n 1 sh -c 'kill -STOP \$0; sleep 0.3; kill -CONT \$0' \$\$
echo after >>runs.lock
END
allocate 7 0; ran after

story dated <<END
out=run-\$(date +%s%N); mkdir \$out; echo \$out >>folders; cd \$out
$line a --out "\$PWD/x"
$line b --in "\$PWD/x"
END
touch stop.a
allocate 7 0
allocate 7 1; old=$PWD/$(head -n 1 folders); ran "a --out $old/x,b --in $old/x"; says "keeps --out $old/x in place of"

story changing <<END
$line a --seed \$\$
END
for count in 0 1 2; do touch stop.a; allocate 7 $count; done
says 'begins at step 0: the unfinished task work-7-2 had [0-9]* where this command has'; says 'is not requeued'; requeued 2

story idle <<END
exec onward mpirun --requeue -n 1 idle
END
stand_in idle <<'END'
kill -USR1 "$(cat pid)"; exec sleep 600
END
for count in 0 1 2; do allocate 7 $count; done
says 'saved nothing new in 3 allocations'; requeued 2

# Without a requeue a script reads the exit status, and a chain goes on with the task.
story chain <<END
exec onward mpirun -n 1 work a
END
touch stop.a
allocate 7 0 SLURM_JOB_DEPENDENCY=singleton || [ $? = 75 ] || fail "expected the exit status 75"
allocate 8 0 SLURM_JOB_DEPENDENCY=singleton; says 'task work-7 goes on'
allocate 9 0 SLURM_JOB_DEPENDENCY=singleton; says 'job 9 starts a new task'; ran a; requeued 0

# Each job of a chain gets the data of its own time, while a requeued job keeps its first data.
now=$(date +%s)
for ago in 1 2 3; do touch -d yesterday "$work/$((now - ago)).csv"; done
story daily <<END
exec onward mpirun --requeue -n 1 work a $work/\$SLURM_JOB_START_TIME.csv
END
touch stop.a
allocate 7 0 SLURM_JOB_DEPENDENCY=singleton SLURM_JOB_START_TIME=$((now - 3)); touch stop.a
allocate 7 1 SLURM_JOB_DEPENDENCY=singleton SLURM_JOB_START_TIME=$((now - 2)); ran "a $work/$((now - 3)).csv"
allocate 8 0 SLURM_JOB_DEPENDENCY=singleton SLURM_JOB_START_TIME=$((now - 1)); ran "a $work/$((now - 1)).csv"

# A sweep in a chain passes its settings in a variable.
story swept <<END
exec onward mpirun -n 1 diverge
END
stand_in diverge <<'END'
[ "$RATE" = low ]
END
allocate 7 0 SLURM_JOB_DEPENDENCY=singleton RATE=high && fail "expected a failure"
allocate 8 0 SLURM_JOB_DEPENDENCY=singleton RATE=low; says 'the failed task diverge-7 had other values of RATE'

story forbidden <<END
$line a
$line b
END
touch stop.b forbidden
allocate 7 0; says 'may not be requeued, so onward submits its script again'; says 'submitted again, as job 8'
for word in --dependency=afterany:7 '--job-name=a b' --time=00:05:00 'an argument'; do
    grep -qxF -- "$word" submitted || fail "sbatch did not get $word"
done
! grep ^SLURM_ submitted.env || fail "the new job has variables of the old one"
allocate 8 0 SLURM_JOB_DEPENDENCY=afterany:7 "$(grep ^ONWARD_FOLLOWS submitted.env)"; ran b

# The new job shares its nodes as this one does, in the words of any Slurm, and gets the time back that backfill has cut.
for sharing in 'NO:--exclusive' 'USER:--exclusive=user' 'NO Exclusive=NO:' 'NO Exclusive=NODE:--exclusive'; do
    story "sharing$starts" <<END
#SBATCH -t1-2
$line a
END
    touch stop.a forbidden
    allocate 7 0 "FIELDS=TimeMin=00:02:00 OverSubscribe=${sharing%:*}"
    [ "$(grep -e --exclusive submitted)" = "${sharing#*:}" ] || fail "$sharing: $(xargs <submitted)"
    [ "$(grep -e --time submitted | tail -n 2 | xargs)" = '--time-min=00:02:00 --time=1560' ] || fail "the limits: $(xargs <submitted)"
done

# An earlier release has left the task, and no record of the job's lines.
story older <<END
$line a
END
touch stop.a
allocate 7 0
rm -r onward-runs/.jobs-*
allocate 7 1; says 'task work-7 goes on'

story older_gang <<END
onward gang --requeue \$NAME --standalone --no-python work a
END
touch stop.a
allocate 7 0 NAME=--task=work-7-0badcafe
rm -r onward-runs/.jobs-*
allocate 7 1 NAME=; says 'task work-7-0badcafe goes on'

[ $failures = 0 ]
