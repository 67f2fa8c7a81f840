# shellcheck shell=sh
# lib.sh - what the scenarios of tests/slurm share, on top of tests/lab/lib.sh: a real Slurm on the
# lab's hosts. Each scenario is a shell script NAME.slurm that sources this file, says `start_slurm N'
# and submits jobs. Compute nodes are n0 to n(N-1); the last host, $login, is where users submit and
# where slurmctld runs. Verdicts come from Slurm's own record of the job, the event log and the sums.
# shellcheck source=tests/lab/lib.sh
. "${srcdir:-.}/tests/lab/lib.sh"
slurm=$srcdir/tests/slurm/slurm
export SLURM_LAB="$work/slurm"
# onward is found as an installed one would be, and so is the mpirun of its build.
job_path=$builddir:$(dirname "$(command -v mpirun)"):/usr/local/bin:/usr/bin:/bin

# what Slurm says of the jobs, its own logs, and where the processes of Python wait
note_more() {
    # shellcheck disable=SC2009
    ps -eo pid,ppid,stat,time,wchan:24,args | grep '[p]ython' | cut -c1-200 >"$work/processes.log"
    [ -z "${login:-}" ] || at_login 'scontrol -o show job; scontrol -o show node' >"$work/jobs.log" 2>&1
    for daemon in "$SLURM_LAB"/log/slurm*.log; do
        cp "$daemon" "$work/$(basename "$daemon")"
    done
}

# With a short SlurmdTimeout, Slurm takes healthy nodes on busy cores for down too. So the lab stands in for that
# timeout, and reports each node that has been without power for 12 s. The file $work/patient holds that report back.
report_when_dead() { # NODE
    while sleep 3; do
        if has_power "$1" || [ -e "$work/patient" ] || { sleep 12 && has_power "$1"; }; then continue; fi
        at_login scontrol update "NodeName=$1" State=DOWN "Reason='Not responding'" || continue
        until has_power "$1"; do sleep 1; done
    done
}

# With SLURM_ROOT, the Slurm that tests/slurm/unpack has put there covers the machine's, for this scenario alone.
choose_slurm() {
    [ -n "${ONWARD_LAB_OWN_MOUNTS:-}" ] || fail "SLURM_ROOT: expected root, and mount namespaces"
    root=$(realpath -e -- "$SLURM_ROOT") || fail "SLURM_ROOT: expected a directory of tests/slurm/unpack"
    plugins=$(cd "$root" && echo usr/lib/*/slurm-wlm)
    for folder in usr/bin usr/sbin "${plugins%/*}"; do
        mount -n -t overlay -o "lowerdir=$root/$folder:/$folder" slurm "/$folder"
    done
    mount -n --bind "$root/$plugins" "/$plugins" # None of the machine's plugins may show.
    echo "$name: with $(slurmd -V)"
}

# start_slurm N: N compute nodes that are idle, and $login. With SLURM_SILENT_S, Slurm itself finds dead nodes.
start_slurm() {
    [ -z "${SLURM_ROOT:-}" ] || choose_slurm
    start_lab $(($1 + 1))
    login=n$1
    nodes=$(seq -f 'n%.0f' 0 $(($1 - 1)))
    code=0
    SLURM_SILENT_S=${SLURM_SILENT_S:-3000} "$slurm" start 2>"$work/slurm-start.log" || code=$?
    [ $code != 77 ] || { cat "$work/slurm-start.log"; exit 77; }
    [ $code = 0 ] || fail "Slurm does not start: $(cat "$work/slurm-start.log")"
    [ -z "${SLURM_SITE:-}" ] || on "$login" chown alice: "'$work'"
    [ -z "${SLURM_SILENT_S:-}" ] || return 0
    for node in $nodes; do
        report_when_dead "$node" >>"$work/dead-nodes.log" 2>&1 &
        backgrounds="$backgrounds $!"
    done
}

# at_login COMMAND: as root types it there, in $work
at_login() { on "$login" "$(typed "$@")"; }
typed() { printf '%s' "cd '$work' && PATH='$job_path' ONWARD_DIR='$work' ONWARD_DETECT=$silent_s TRIAL_END_HELD='$TRIAL_END_HELD' $*"; }
# as_user COMMAND: the same as the owner of the jobs, who with SLURM_SITE is not root
as_user() { if [ -n "${SLURM_SITE:-}" ]; then "$slurm" user "$(typed "$@")"; else at_login "$@"; fi; }

# submit NAME OPTION... <SCRIPT: a job of that name, whose ID goes to $job; output in $work/NAME.log
submit() {
    job_name=$1
    shift
    { echo '#!/bin/sh'; cat; } >"$work/$job_name.sh"
    job=$(as_user sbatch --parsable -J "$job_name" -o "$work/$job_name.log" "$@" "$work/$job_name.sh") ||
        fail "sbatch of $job_name: $job"
}

# record JOB KEY: what Slurm says of a job, such as JobState, ExitCode, NodeList, Restarts
record() { at_login scontrol -o show job "$1" | tr ' ' '\n' | sed -n "s/^$2=//p" | head -n 1; }
# not_yet: a question to Slurm costs ten processes, so a wait pauses before it asks again.
not_yet() { sleep 0.5; return 1; }
has_state() { [ "$(record "$1" JobState)" = "$2" ] || not_yet; } # JOB STATE
await_state() { await "$1" has_state "$2" "$3"; }                # SECONDS JOB STATE
is_over() { case $(record "$1" JobState) in PENDING | RUNNING | COMPLETING | SUSPENDED | *:* | '') not_yet ;; esac }

# job_ends SECONDS JOB STATE EXITCODE: Slurm's record of it in the end
job_ends() {
    await "$1" is_over "$2"
    state=$(record "$2" JobState) exit_code=$(record "$2" ExitCode)
    [ "$state $exit_code" = "$3 $4" ] || fail "job $2 ended $state $exit_code, expected $3 $4"
}

# nothing_runs: no process of a job on any compute node; Slurm's own daemons stay
nothing_runs() {
    for host in ${*:-$nodes}; do
        await 40 no_job_on "$host"
    done
}
no_job_on() { ! on "$1" "pgrep -a -x 'slurmstepd|prted|prterun|mpirun|trial|onward|onward-host|onward-keeper|onward-relay|srun'" >"$work/still-$1.log" || not_yet; }
# node_is NODE STATE: it lists all nodes, because slurmctld counts the allocated cores only then.
# With `-n NODE', sinfo goes on calling a dead node "mixed".
node_is() { at_login sinfo -hN -p main -o %N=%T | tr -d '*' | grep -qxF "$1=$2" || not_yet; }
is_pending() { has_state "$1" PENDING; }
# at_once JOB: one that was put back into the queue starts in the next second; Slurm would hold it back for two
# minutes. In the second in which it was put back slurmd takes it for the one that was killed, and ends it.
# Those minutes also outlast a kill that Slurm repeats for a lost node, and that would hit the new step of the same number.
at_once() {
    await 100 is_pending "$1"
    "$slurm" forget
    at_login scontrol update "JobId=$1" StartTime=now+1
}
# ends_in SECONDS JOB: moves the job's time limit. onward asks Slurm for the limit each minute, and at once after SIGCONT.
ends_in() {
    at_login scontrol update "JobId=$2" "EndTime=now+$1"
    on "$(record "$2" BatchHost)" "pkill -CONT -f 'onward-hos[t] limit'" || fail "nobody follows the limit of job $2"
}
# stopped_well TASK: it stopped with a checkpoint of its last step, which goes to $stopped_at
stopped_well() {
    await_event 60 "$1" stopped "${2:-1}"
    stopped_at=$(logged "$1" stopped true .step | tail -n 1)
    [ -e "$work/$1/ckpt/$(printf 'step-%08d.h5' "$stopped_at")" ] || fail "$1: no checkpoint of step $stopped_at"
}
# last_opening TASK: the event of the newest start
last_opening() { logged "$1" epoch '.cause == "start"' | tail -n 1; }
goes_on_from() { [ "$(last_opening "$1" | field resume_step)" = "$2" ]; } # TASK STEP
works_with() { lineup_is "$1" ".workers == $2"; } # TASK WORKERS
# mark_down NODE: as Slurm does after SlurmdTimeout
mark_down() { at_login scontrol update "NodeName=$1" State=DOWN Reason=lost; }
# clean_nodes HOST...: nothing of a task is in their memory or temporary directories
clean_nodes() {
    for host in "$@"; do
        left=$(on "$host" 'ls -d /dev/shm/* /tmp/onward* /tmp/prterun* 2>/dev/null' || true)
        [ -z "$left" ] || fail "left on $host: $left"
    done
}
