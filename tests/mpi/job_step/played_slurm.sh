# shellcheck shell=sh disable=SC2154,SC2034
# played_slurm.sh - a Slurm whose commands are played, after lib.sh. A job keeps its script and its state in $CUES.
builddir=$(cd "$builddir" && pwd) srcdir=$(cd "$srcdir" && pwd) # The scenarios change the directory.
export PATH="$work/bin:$builddir:$PATH" CUES="$work/onward-runs" OMPI_ALLOW_RUN_AS_ROOT=1 OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1 OMPI_MCA_pml=ob1
unset ONWARD_DIR
mkdir "$work/bin" "$CUES"
stand_in() { { echo '#!/bin/sh'; cat; } >"$work/bin/$1"; chmod +x "$work/bin/$1"; }
stand_in squeue <<'END'
case "$*" in *%T*) [ -e "$CUES/requeued" ] && echo PENDING || echo RUNNING ;; *%V*) cat "$CUES/left" ;; esac
END
stand_in scontrol <<'END'
case "$1 $2" in
'write batch_script') cat "$CUES/slurm_script" ;;
'show job') echo "JobId=$SLURM_JOB_ID Requeue=1 BatchFlag=1" ;;
requeue*) : >"$CUES/requeued" ;;
esac
END
# Where the kernel restricts ptrace, onward cannot hold a signal back from the shell, nor see the script's end.
may_trace() { case $(id -u):$(cat /proc/sys/kernel/yama/ptrace_scope 2>/dev/null) in *: | *:0 | 0:[12]) ;; *) return 1 ;; esac }

play_allocation() { # JOB RESTARTS: runs the script as slurmstepd would, and sets $status
    status=0
    ONWARD=${ONWARD:-} SLURM_JOB_ID=$1 SLURM_RESTART_COUNT=$2 SLURM_JOB_START_TIME=$(date +%s.%N) SLURM_JOB_NODELIST=localhost \
        SLURM_SUBMIT_DIR="$PWD" ENVIRONMENT=BATCH timeout "$limit_s" setsid -w \
        sh -c 'export SLURM_TASK_PID=$$; exec bash "$CUES/slurm_script"' </dev/null || status=$?
    date +%s >"$CUES/left"
}
