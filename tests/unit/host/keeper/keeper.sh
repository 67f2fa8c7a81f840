#!/bin/sh
# keeper.sh - onward-keeper finds the processes of a task by their environment, kills what it is told to, says how
# the host stands, and ends all that it started when its launcher is gone.
set -u
if [ -z "${ONWARD_OWN_SHM:-}" ] && unshare -m mount -t tmpfs none /dev/shm 2>/dev/null; then
    # shellcheck disable=SC2016
    ONWARD_OWN_SHM=1 exec unshare -m sh -c 'mount -t tmpfs none /dev/shm && exec "$@"' sh "$0"
fi
keeper=$(cd "${builddir:-.}" && pwd)/onward-keeper
work=$(mktemp -d "${TMPDIR:-/tmp}/onward-keeper.XXXXXX")
pids=
trap 'kill -KILL $pids 2>/dev/null; rm -rf "$work"' EXIT
failures=0 tests=0
fail() { failures=$((failures + 1)); echo "FAIL: $*: $out"; }
# start [DIR]: a keeper, which reads descriptor 7 and writes $work/out; its PID is in $kept
start() {
    rm -f "$work/in"; mkfifo "$work/in"; : >"$work/out"
    ONWARD_TASK=t ONWARD_DIR=${1:-$work} ONWARD_INCARNATION=2 ONWARD_KEPT=n0/own "$keeper" "$work" "${detect_s:-4}" \
        <"$work/in" >"$work/out" 2>&1 &
    kept=$!; pids="$pids $kept"
    exec 7>"$work/in"
}
heard() { # TEXT: waits for a line with it, which is then in $out
    for _ in $(seq 600); do out=$(grep -- "$1" "$work/out") && return; sleep 0.05; done
    out=$(cat "$work/out"); fail "never heard $1"
}
order() { tests=$((tests + 1)); printf '%s\n' "$1" >&7; heard "$2"; } # ORDER ANSWER
ask() { order "{\"order\":\"$1\",\"serial\":$tests,$2}" "\"answer\":$tests,"; } # NAME KEYS
finish() { exec 7>&-; wait "$kept" || fail "the keeper ended with $?"; }
daemon() { # INCARNATION: one that leaves a process behind in a session of its own; its PID is in $pid
    order '{"order":"daemon","caller":'$tests',"command":"ONWARD_INCARNATION='"$1"' setsid sleep 600 & echo $! >'"$work"'/pid; exit 3"}' \
        "{\"daemon\":$tests,\"status\":3}"
    pid=$(cat "$work/pid"); pids="$pids $pid"
    until grep -qsz "^ONWARD_INCARNATION=$1" "/proc/$pid/environ"; do sleep 0.02; done
}
has() { echo "$out" | grep -q -- "$1" || fail "expected $1"; }
# member TASK DIR INCARNATION [NAME=VALUE]: a process as one of that task, in $pid
member() {
    env ${4:+"$4"} ONWARD_TASK="$1" ONWARD_DIR="$2" ONWARD_INCARNATION="$3" \
        sh -c 'trap "" TERM; echo >"$1"; while :; do sleep 0.2; done' sh "$work/ready" 7>&- &
    pid=$!; pids="$pids $pid"
    until [ -e "$work/ready" ]; do sleep 0.05; done
    rm "$work/ready"
}
lives() { kill -0 "$1" 2>/dev/null || fail "process $1 was killed"; }
dead() {
    for _ in $(seq 600); do kill -0 "$1" 2>/dev/null || return 0; wait "$1" 2>/dev/null; sleep 0.05; done
    fail "process $1 lives"
}
mkdir "$work/t"
member t "$work" 1; old=$pid
member t "$work" 2; new=$pid
member other "$work" 1; other=$pid
member t /elsewhere 1; elsewhere=$pid
member t "$work" 1 ONWARD_KEPT=n0/earlier; earlier=$pid
member t "$work" 1 ONWARD_KEPT=n1/neighbour; neighbour=$pid
start
echo 'Welcome, this is no order' >&7
ask sweep '"before":2'
has '"visible":true,"writable":true'; has '"cores":[1-9]'; has '"clean":true'
dead "$old"; dead "$earlier"; lives "$new"; lives "$other"; lives "$elsewhere"; lives "$neighbour"
heard '^{}$'

member t "$work" 2; pick=$pid
order '{"order":"kill","pid":'"$pick}" "\"killed\":$pick,\"clean\":true"; dead "$pick"; lives "$new"
order '{"order":"kill","pid":'"$other}" "\"killed\":$other,"; lives "$other"
order '{"order":"daemon","caller":99,"command":"printf \"caf\\303\\251\" >&2"}' '"output":"cafÃ©","stream":2'

# The heartbeats go on while the run directory hangs.
mkfifo "$work/t/lock"
lines=$(($(wc -l <"$work/out") + 4))
echo '{"order":"sweep","serial":1000,"before":2}' >&7
for _ in $(seq 600); do [ "$(wc -l <"$work/out")" -gt $lines ] || sleep 0.05; done
[ "$(wc -l <"$work/out")" -gt $lines ] || fail "the keeper is silent in a slow sweep"
: >"$work/t/lock"; heard '"answer":1000,'; rm "$work/t/lock"
# The exit of a standby's daemon is reported after a sweep has spared it.
order '{"order":"daemon","caller":98,"command":"echo '"'spared'"' ONWARD_INCARNATION=3; until [ -e '"$work"'/go ]; do sleep 0.05; done"}' spared
ask sweep '"before":3,"standby":true'; touch "$work/go"; heard '"daemon":98,"status":0'

daemon 2; running=$pid
daemon 3; standby=$pid
ask sweep '"before":3,"standby":true'; dead "$running"; lives "$standby"
ask sweep '"before":3'; dead "$standby"
daemon 3; ask part '"before":0'; has '"clean":true'; finish
dead "$pid"; dead "$new"; lives "$other"; lives "$elsewhere"; lives "$neighbour"

# The launcher is gone: its end of the pipe closes, or it stays silent for 10 s.
start; daemon 2; kill -TERM "$kept"; order '{"order":"kill","pid":0}' '"killed":0'; lives "$pid"; finish; dead "$pid"
detect_s=0.5; start; unset detect_s; daemon 2; wait "$kept" || fail "the keeper ended with $?"; dead "$pid"
start "$work/none"; ask sweep '"before":1'; has '"visible":false'; finish
# What looks like a segment of MPI goes where no process has it open or mapped for writing. Launchers of tests that run
# at the same time would remove it as well, so that this part needs a /dev/shm of its own.
if [ -n "${ONWARD_OWN_SHM:-}" ]; then
    for shared in /dev/shm/sm_segment.host.0 /dev/shm/open_mpi_shmem_mmap.1; do
        echo data | tee "$shared.dead" "$shared.open" "$shared.mapped" >/dev/shm/unrelated
        : >"$shared.new"
        mkfifo "$shared.pipe"
        # Like Open MPI, this process keeps the mapping and no descriptor.
        python3 -c 'import mmap, os, sys, time
memory = mmap.mmap(os.open(sys.argv[1], os.O_RDWR), 0)
os.closerange(3, 64)
print("mapped", flush=True)
time.sleep(600)' "$shared.mapped" >"$work/ready.${shared##*.}" & pids="$pids $!"
        for _ in $(seq 1200); do [ ! -s "$work/ready.${shared##*.}" ] || break; sleep 0.05; done
        exec 8<>"$shared.open"
        start; ask sweep '"before":1'; finish
        exec 8>&-
        [ ! -e "$shared.dead" ] || fail "$shared.dead, which nobody uses, is left"
        for file in "$shared.open" "$shared.mapped" "$shared.new" "$shared.pipe" /dev/shm/unrelated; do
            [ -e "$file" ] || fail "$file was removed"
        done
    done
fi
# Each daemon gets a session directory. That of a dead daemon is removed only if this user owns it.
foreign=$work/onward-prte.foreign
mkdir "$foreign"
chown $(($(id -u) + 1)) "$foreign" 2>/dev/null || foreign= # only root can give a directory away
cp /bin/sleep "$work/prted"
export TMPDIR="$work"; start
# shellcheck disable=SC2016
order '{"order":"daemon","caller":97,"command":"export ONWARD_INCARNATION=3; echo $PRTE_MCA_prte_remote_tmpdir_base >'"$work/place; setsid $work/prted 600 & until grep -q prted /proc/\$!/comm; do :; done"'"}' '"daemon":97,"status":0'
mine=$(cat "$work/place")
ask sweep '"before":3,"standby":true'
[ -d "$mine" ] || fail "a running daemon has no session directory: $mine"
finish
[ ! -e "$mine" ] || fail "the session directory of a dead daemon is left"
[ -z "$foreign" ] || [ -e "$foreign" ] || fail "the directory of another user was removed"
# A daemon of Open MPI 4 makes the launcher's session directory on its own host, where nobody locks it.
mkdir "$work/onward-prte.in-use" "$work/onward-prte.unused"
cp /bin/sh "$work/orted"
mkfifo "$work/life"
"$work/orted" -c 'read -r _ <"$0"' "$work/life" -mca orte_tmpdir_base "$work/onward-prte.in-use" &
exec 9>"$work/life"
start; ask sweep '"before":1'; finish
[ -e "$work/onward-prte.in-use" ] || fail "the session directory of a running daemon was removed"
[ ! -e "$work/onward-prte.unused" ] || fail "a session directory without a daemon is left"
exec 9>&-
out=$("$keeper" 2>&1); [ $? = 2 ] || fail "a start by hand: expected exit status 2"
[ -z "$(ls -A "$work/t")" ] || fail "the keeper left a file"

echo "$tests calls, $failures failures"
[ $failures = 0 ]
