# shellcheck shell=sh disable=SC2154
# preempted.sh - starts a Slurm of three nodes, and ends jobs there at random moments.
export SLURM_MORE=KillWait=600 SLURM_GRACE_S=600 # The jobs end by themselves, however slow the machine is.
start_slurm 3

begin() { # TASK PROGRAM [ARGUMENTS]: the program gets $work/TASK, or $work/TASK.files and the arguments
    submit "$1" -N 3 --ntasks-per-node=1 -c 2 --no-kill --requeue --open-mode=append <<END
export PYTHONPATH='$PYTHONPATH' PYTHONDONTWRITEBYTECODE=1 ${pause_s:+PAUSE_S=$pause_s}
exec onward run --task $1 --requeue --detect $patient_s --checkpoint 100000 -- $python '$2' '$work/$1${3+.files}' ${3:-}
END
}
strike() { # TASK WAY
    await 300 status_is "$1" '.state == "running" and .workers == 3 and .step > .checkpoint_step + 3'
    sleep "0.$(shuf -i 100-999 -n 1)"
    before_loss "$1"
    case $2 in
    preempt) at_login sbatch -Q -p urgent -N 3 -c 2 -o /dev/null --wrap true ;;
    warn) at_login scancel --batch --signal=USR1 "$job" ;;
    all) at_login scancel --full --signal=TERM "$job" ;;
    requeue) at_login scontrol requeue "$job" ;;
    cancel) at_login scancel "$job" ;;
    esac
    await 60 status_is "$1" ".state == \"stopped\" and .checkpoint_step >= $known"
    since "$1, $2: step $(status_of "$1" checkpoint_step) is saved"
    [ "$2" = cancel ] || { await 100 is_pending "$job" && at_login scancel "$job"; }
    nothing_runs
}
