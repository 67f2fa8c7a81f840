#!/bin/sh
# supervise_owner.sh - whose a task is: another launcher, no process to be had, stops, deaths, directories of others
# shellcheck source=tests/unit/launch/supervise/supervise_lib.sh
. "${srcdir:-.}/tests/unit/launch/supervise/supervise_lib.sh"

run complete 0
run gives-back 0 --max-restarts 1

# Another launcher took the task while this one was cut off: it leaves all of that alone.
run taken-over 1; relaunches 0; says 'start 9 took over from start 1'
ONWARD_TASK=taken-hosts ONWARD_INCARNATION=9 sleep 600 & theirs=$!
ONWARD_TASK=taken-hosts ONWARD_INCARNATION=1 sleep 600 & ours=$!
over taken-over:taken-hosts 1; relaunches 0
kill $theirs || fail "taken-hosts: the other launcher's process was ended"
! kill $ours 2>/dev/null || fail "taken-hosts: a process of its own is left"
grep -q '"incarnation":9' "$work/taken-hosts/incarnation.json" || fail "taken-hosts: it was taken back"
healthy

# No process is to be had for a while: mpirun is started when there is one, within the budget; a host
# is not lost for that.
preload=$(cd "${builddir:-.}" && pwd)/tests/unit/.libs/no_fork.so
forks() { # WORKS_OR_FAILS...: as no_fork.c reads them, behind one that lists the program's libraries, and two that ask mpirun for its version and cores
    pattern=...$1; shift
    printf %s "$pattern" >"$work/forks"
    LD_PRELOAD=$preload NO_FORK=$work/forks; export LD_PRELOAD NO_FORK
    export OMP_PROC_BIND=true # With this, the cores are asked for on a machine of any size.
    "$@"
    unset LD_PRELOAD NO_FORK OMP_PROC_BIND
}
if [ -e "$preload" ]; then
    forks xx run complete:no-keeper 0; relaunches 0
    # The keeper is the first process, and mpirun the second.
    forks .xx run complete:no-process 0; relaunches 2
    says 'mpirun cannot be started: Resource temporarily unavailable.*starting again'
    forks ..x run dies-twice:no-process-then 0; relaunches 2; says 'Resource temporarily unavailable'
    forks .xxxxxx run complete:no-process-ever 1 --max-restarts 2; relaunches 2; state failed
    forks xxx over hosts:no-agents 0; used 1 n0:1,n1:1; relaunches 0
fi

# start STORY [FILE]: in the background, until its status is there, or that file of the run directory
start() {
    story=$1 task=$1 tests=$((tests + 1))
    STORY=$1 "$onward" run -n 2 --elastic --task "$1" -- true >"$work/out" 2>"$work/err" &
    launcher=$!
    comes_true 40 test -e "$work/$1/${2:-status.json}" || fail "$story: has not started"
}
has_ended() { ! ps -o stat= -p "$1" | grep -q '^[^Z]'; } # A zombie has ended, too.
ended() { # STATUS
    comes_true 40 has_ended $launcher || fail "$story: the launcher does not end"
    wait $launcher; status=$?
    [ $status = "$1" ] || fail "$story: exit status $status, expected $1"
    left=$(pgrep -fc -- "$work/$story-rank" || true)
    [ "$left" = 0 ] || fail "$story: $left processes are left"
}
start obedient; kill -TERM $launcher; ended 75; says 'asked the task to stop'; state stopped
# The launcher reads the lower signal first, so a SIGHUP that counted would be the one that it names.
story=nohup task=nohup tests=$((tests + 1))
STORY=obedient nohup "$onward" run -n 2 --elastic --task nohup -- true >"$work/out" 2>"$work/err" &
launcher=$!
comes_true 40 test -e "$work/nohup/status.json"
kill -HUP $launcher; kill -TERM $launcher; ended 75; says 'SIGTERM: asked'; silent_about SIGHUP
# Directories of mpirun, as old ones: that of a launcher that lives stays, that of a dead one goes.
mkdir "$work/sessions"
sessions() { [ "$(find "$work/sessions" -mindepth 1 -maxdepth 1 | wc -l)" = "$1" ] || fail "$story: $(ls "$work/sessions")"; }
beside() { # TASK
    touch -d '2 minutes ago' "$work"/sessions/*
    STORY=complete "$onward" run -n 2 --elastic --task "$1" -- true >"$work/out2" 2>&1 || fail "$1: exit status $?"
}
TMPDIR=$work/sessions; export TMPDIR
start deaf
beside deaf-beside; sessions 1
"$onward" run -n 2 --elastic --task deaf -- true >"$work/out2" 2>&1
[ $? = 2 ] && grep -q "in use by process $launcher" "$work/out2" || fail "deaf: a second owner"
# timeout(1) and Slurm send more than one: only a second Ctrl-C kills.
has_read_signals() { ! grep -q '^ShdPnd:.*[1-9a-f]' "/proc/$launcher/status"; } # Two pending ones would count as one.
for signal in TERM TERM INT; do kill -s $signal $launcher; comes_true 40 has_read_signals; done
sleep 1
kill -0 $launcher || fail "deaf: ended by a second SIGTERM"
kill -INT $launcher; ended 143; state stopped
run unasked:deaf 0
# Nothing is lost where the program had not opened its task.
start unopened sizes; kill -TERM $launcher; ended 75; state stopped
says 'before the program had opened it'
start opens-late sizes
timeout 120 "$onward" stop opens-late >"$work/out2" 2>&1 &
ended 75; state stopped
wait $! || fail "opens-late: onward stop: $(cat "$work/out2")"
start mortal; kill -KILL $launcher; wait $launcher 2>/dev/null
mpirun=$(cat "$work/mortal/mpirun.pid")
comes_true 40 has_ended "$mpirun" || fail "mortal: mpirun outlived its launcher"
state interrupted
has_no_sessions() { [ -z "$(ls "$work/sessions")" ]; }
comes_true 40 has_no_sessions
sessions 0 # Its keeper has tidied up.
rm -r "$work/mortal"
start mortal; kill -STOP $launcher; pkill -KILL -P $launcher -x onward-keeper; kill -KILL $launcher; wait $launcher 2>/dev/null
sessions 1; beside mortal-beside; sessions 0
unset TMPDIR
rm "$work/complete/complete.json"
tests=$((tests + 1))
STORY=complete "$onward" run --elastic --task complete -- false >"$work/out" 2>"$work/err"
[ $? = 2 ] || fail "another program under the same task ID was not refused"
says 'with other inputs: the command has .false. in place of .true.'
for verb in 'scale 3' 'drain n1' 'undrain n1'; do
    # shellcheck disable=SC2086
    set -- $verb
    "$onward" "$1" gives-back "$2" >"$work/out" 2>"$work/err"
    [ $? = 1 ] && [ "$(cat "$work/err")" = 'onward: task gives-back is complete' ] || fail "gives-back: $1 of a complete task"
done

# A directory that the user may not write: as nobody, where root may write everywhere.
user=
[ "$(id -u)" != 0 ] || user='setpriv --reuid=65534 --regid=65534 --clear-groups'
chmod 755 "$work"
if $user test -x "$onward"; then # not below a directory that is root's alone
    chmod -R a+rX,a-w "$work/gives-back"
    story=refused tests=$((tests + 1))
    # shellcheck disable=SC2086
    STORY=complete $user "$onward" run -n 2 --elastic --task gives-back -- true >"$work/out" 2>"$work/err"
    [ $? = 0 ] || fail "gives-back: is complete, and not to be written"
    rm -f "$work/gives-back/complete.json"
    for verb in 'run -n 2 --elastic --task gives-back -- true' 'run -n 2 --elastic --task new -- true' 'resume gives-back'; do
        # shellcheck disable=SC2086
        STORY=complete $user "$onward" $verb >"$work/out" 2>"$work/err"
        [ $? = 2 ] || fail "$verb: expected exit status 2 where nothing can be written"
        [ "$(wc -l <"$work/err")" = 1 ] || fail "$verb: expected one line"
        says "$work/.*: Permission denied; expected a run directory that this user can write"
    done
    chmod -R u+w "$work/gives-back"
fi

finish
