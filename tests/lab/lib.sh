# shellcheck shell=sh
# lib.sh - what the scenarios of tests/lab share. Each scenario is a shell script NAME.lab that
# sources this file, says `start_lab N` and then does things to the hosts n0 to n(N-1); the build
# gives $builddir and $srcdir. It runs in a mount namespace with an /etc/hosts of its own, in a lab
# whose name comes from the build directory and NAME, so that others are not in its way, and what an
# earlier run left behind is ended first. The lab goes down by trap, whatever happens. Verdicts come
# from the run directory (the survivors' record) and from the hosts, never from mpirun's exit status.
# $work is below the build directory: /tmp is another one on each host.
set -eu
srcdir=$(cd "${srcdir:-.}" && pwd) builddir=$(cd "${builddir:-.}" && pwd)
shell=$(command -v bash || echo sh) # bash can say which command failed, and where
if [ -z "${ONWARD_LAB_OWN_MOUNTS:-}" ] && unshare --mount true 2>/dev/null; then
    ONWARD_LAB_OWN_MOUNTS=1 exec unshare --mount --propagation private "$shell" "$0" "$@"
fi
if [ -n "${BASH_VERSION:-}" ]; then
    eval 'shopt -s inherit_errexit; set -E'
    # shellcheck disable=SC2154,SC3047
    trap 'code=$?; echo "$name: line $LINENO: exit status $code of: $BASH_COMMAND" >&2' ERR
fi
name=$(basename "$0" .lab)
lab=$srcdir/tests/lab/lab
onward=$builddir/onward
trial=$builddir/trial
limit_s=${limit_s:-600} # of each launch
# Values of --detect. No starved process stays silent for $silent_s, so a scenario takes that to find a silent host.
# All others take $patient_s: `lab crash' closes connections, and needs no detection.
# shellcheck disable=SC2034
silent_s=8 patient_s=120
hash=$(printf '%s' "$builddir/$name${ONWARD_TEST_STACK:-}" | cksum)
hash=${hash%% *}
export LAB_NAME=ow$((hash % 100000000)) LAB_SHARE="$srcdir:$builddir" LAB_LIFE_S=3000 LAB_CONNECT_S=5
work=$builddir/lab-work/${ONWARD_TEST_STACK:+$ONWARD_TEST_STACK.}$(basename "$0") # so that none is how another one begins: it is how processes are found
export ONWARD_DIR="$work" TRIAL_END_HELD="$work/end-held"
# shellcheck source=tests/mpi/lib/await.sh
. "$srcdir/tests/mpi/lib/await.sh"
# shellcheck source=tests/mpi/lib/json.sh
. "$srcdir/tests/mpi/lib/json.sh"
# shellcheck source=tests/mpi/lib/rank_words.sh
. "$srcdir/tests/mpi/lib/rank_words.sh"
backgrounds=
said=

note_more() { :; } # into $work/*.log, before these are shown; tests/slurm/lib.sh has one of its own
fail() {
    said=1
    echo "FAIL: $*"
    note_more || true
    # A long wait fills a log with lines of progress. Only the last one of a series is shown.
    for f in "$work"/*.log; do
        [ ! -e "$f" ] || { echo "--- $f"; tac "$f" | awk '{ again = was; was = /^step [0-9]+ .* steps\/s/ } !(again && was)' | head -n 40 | tac; }
    done
    exit 1
}

# A task survives a crash of onward's own code as any other loss, so only the backtraces show it. The frame behind
# the C library's first one has made the bad access. A signal that a scenario has sent names no address.
own_code_has_not_crashed() {
    grep -rhsiI --include='*.log' -A 9 'address not mapped' "$work" | awk -v build="$builddir/" '
        tolower($0) ~ /address not mapped/ { frames = 0 }
        frames == 1 && index($0, build) && !/\/(pypi|openmpi)\// { print "FAIL: a crash in" $0; found = 1 }
        frames || /libc\.so/ { frames++ }
        END { exit found }'
}

teardown() { # ends what was launched, then the hosts with all that is on them
    status=$?
    trap '' INT TERM HUP
    set +e
    # shellcheck disable=SC3047
    [ -z "${BASH_VERSION:-}" ] || trap - ERR
    case $status:$said in 0:* | 77:* | *:1) ;; *) (fail "a command failed with exit status $status, and nothing else was said") ;; esac
    for pid in $backgrounds; do # of one that ended another process may have the number by now
        [ "$(ps -o ppid= -p "$pid" | tr -d ' ')" != $$ ] || kill -KILL "$pid" 2>/dev/null
    done
    pkill -KILL -f "$work" 2>/dev/null || true
    if [ "$(id -u)" = 0 ] && ! "$lab" down; then
        echo "FAIL: the lab does not go down: $(ls -A "/run/$LAB_NAME" 2>&1); $(ip -o link show "$LAB_NAME" 2>&1)"
        status=1
    fi
    queries_were_valid && spoke_of_ranks && own_python_has_not_failed && own_code_has_not_crashed || status=1
    if [ $status = 0 ]; then rm -rf "$work"; fi
    exit $status
}
trap teardown EXIT
trap 'exit 1' INT TERM HUP

# ---- the lab ---------------------------------------------------------------------------------

# start_lab N: hosts n0 to n(N-1), on a network that nobody else here has; skips where there is none
start_lab() {
    hosts=$(seq -f 'n%.0f' 0 $(($1 - 1)))
    [ "$(id -u)" != 0 ] || "$lab" down
    rm -rf "$work"
    mkdir -p "$work"
    if [ -n "${ONWARD_LAB_OWN_MOUNTS:-}" ]; then
        grep -v '# lab ' /etc/hosts >"$work/etc-hosts" || true
        mount -n --bind "$work/etc-hosts" /etc/hosts
    fi
    for attempt in 0 1 2 3 4; do
        export LAB_SUBNET=10.78.$(((hash + attempt) % 250))
        code=0
        "$lab" up "$1" 2>"$work/up.log" || code=$?
        [ $code != 77 ] || { cat "$work/up.log"; exit 77; }
        [ $code != 0 ] || return 0
        grep -q 'in use' "$work/up.log" || break
    done
    fail "the lab does not start"
}

on() { "$lab" sh "$@"; } # HOST CMD...: at the console
processes() { "$lab" status | awk -v host="$1" '$1 == host { print $4 }'; } # on a host; "-": it is down
has_power() { [ -e "/sys/class/net/$LAB_NAME-${1#n}" ]; }
# is_empty HOST: it has only its init and that one's sleep. `lab status' would cost too much for each look of a wait.
is_empty() {
    has_power "$1" || return 0
    read -r init_pid _ <"/run/$LAB_NAME/$1"
    set -- "/proc/$init_pid/root/proc/"[0-9]*
    [ $# -le 2 ]
}

# nothing_left HOST...: no process on any of them, nor of $work on this machine. An agent ends a moment after its command.
nothing_left() {
    for host in "$@"; do
        await 15 is_empty "$host"
    done
    comes_true 15 is_machine_empty || fail "left on this machine: $(pgrep -af "$work")"
}
is_machine_empty() { ! pgrep -f "$work" >/dev/null; }

# ---- launching -------------------------------------------------------------------------------

# in_background TASK COMMAND...: at most $limit_s; output in $work/TASK.log; $! is its PID
in_background() {
    log=$work/$1.log
    shift
    timeout -k 5 "$limit_s" "$@" </dev/null >"$log" 2>&1 &
    backgrounds="$backgrounds $!"
}

# start_onward TASK VERB ARGUMENT...: `onward VERB --task TASK ...` over the lab's hosts
start_onward() {
    task=$1 verb=$2
    shift 2
    # shellcheck disable=SC2086
    in_background "$task" "$onward" "$verb" --task "$task" --hosts "$(echo $hosts | tr ' ' ,)" \
        --agent "$lab agent" "$@"
}

# start_mpirun TASK RANKS FAULTS [trial's arguments]: the program trial over the lab's hosts, rank K
# on host K modulo their number; a host that is silent for 4 s is lost
start_mpirun() {
    command -v mpirun >/dev/null || { echo "no mpirun here"; exit 77; }
    mpirun --version | grep -q 'Open MPI) [5-9]' || { echo "Open MPI 5 or later is needed"; exit 77; }
    task=$1 ranks=$2 network=$LAB_SUBNET.0/24
    export ONWARD_TASK="$1" ONWARD_INJECT="$3"
    shift 3
    # shellcheck disable=SC2086
    in_background "$task" mpirun --allow-run-as-root --with-ft ulfm -n "$ranks" \
        --host "$(printf '%s:8\n' $hosts | paste -sd,)" --map-by node:OVERSUBSCRIBE --bind-to none \
        --prtemca plm ssh --prtemca plm_ssh_agent "$lab agent" --prtemca plm_ssh_no_tree_spawn 1 \
        --prtemca prte_if_include "$network" --prtemca oob_tcp_keepalive_time 2 \
        --prtemca oob_tcp_keepalive_intvl 1 --prtemca oob_tcp_keepalive_probes 2 \
        --mca btl_tcp_if_include "$network" --mca pml ob1 --mca coll ^han \
        --mca async_mpi_finalize 1 --prtemca state_base_recoverable 1 --mca mpi_yield_when_idle 1 \
        -x ONWARD_TASK -x ONWARD_DIR -x ONWARD_INJECT -x TRIAL_END_HELD -x ONWARD_IF_CHANGED=go-on "$trial" "$@"
}

# ended PID: what in_background started is over; its exit status is in $status then
ended() { ! kill -0 "$1" 2>/dev/null || grep -q '^State:.Z' "/proc/$1/status" 2>/dev/null; }
await_end() { # SECONDS PID
    [ "$2" != "${launcher:-}" ] || release_end
    await "$1" ended "$2"
    status=0
    wait "$2" || status=$?
}

now_ms() { date +%s%3N; }

# ---- what the run directory says -------------------------------------------------------------

has_event() { is_logged "$1" "$2" true "${3:-1}"; }                  # TASK EVENT [COUNT]
has_step() { status_is "$1" ".step >= $2"; }                         # TASK STEP
await_event() { await "$1" has_event "$2" "$3" "${4:-1}"; }          # SECONDS TASK EVENT [COUNT]
await_step() { await "$1" has_step "$2" "$3"; }                      # SECONDS TASK STEP
step_of() { status_of "$1" step; }
# await_partners_after TASK STEP [SECONDS]: other hosts hold copies of a later step of its fixed ranks
await_partners_after() { await "${3:-60}" status_is "$1" ".steps_at_risk.host != null and .step - .steps_at_risk.host > $2"; }
# lineup_steps TASK: the newest lineup completes two steps. A held program crawls, so no scenario should wait for many.
lineup_steps() { await_step 60 "$1" $(($(newest_lineup "$1" .resume_step) + 2)); }
completed() { [ -e "$work/$1/complete.json" ] || fail "$1 has no completion record"; }
not_completed() { [ ! -e "$work/$1/complete.json" ] || fail "$1 has a completion record"; }
sum() { "$onward" ckpt sum "$1" 2>"$work/sum.log" || fail "no sum of $1"; }
equal() { [ "$(sum "$1")" = "$(sum "$2")" ] || fail "$1 and $2 differ"; }
equal_bits() { cmp "$work/$1/bits" "$work/$2/bits" || fail "$1 and $2 differ"; } # as python_bits.py writes them

# ---- stories that several scenarios tell -----------------------------------------------------

since() { echo "$(($(now_ms) - lost_at)) ms after the loss: $*"; }

# ---- stories of the launcher -----------------------------------------------------------------

steps=160 # A held trial crawls from step 100 on.
# reference: the same task without a loss and without hosts
reference() {
    "$onward" run -n 2 -q --detect $patient_s --task reference -- "$trial" --alloc --steps $steps ${subtasks:+--subtasks $subtasks} >"$work/reference.log" 2>&1 ||
        fail "the reference"
}

# launch TASK OPTION...: trial over the hosts, for $steps; its PID is in $launcher. Its end is held until the scenario awaits it.
# The crawl soon gets too slow for a story that needs many steps. Such a story sets more $steps, and $pause_us for each.
launch() {
    task=$1
    shift
    hold_end
    start_onward "$task" run --detect $silent_s "$@" -- "$trial" --alloc --steps $steps ${subtasks:+--subtasks $subtasks} --pause "${pause_us:-0}"
    launcher=$!
}

# The launcher is below timeout. Its other children are agents.
kill_mpirun() { pkill -KILL -x 'mpirun|prterun' -P "$(pgrep -P "$launcher")" || fail "mpirun is not there"; }

# before_loss TASK: what no loss from now on may take away
before_loss() { known=$(step_of "$1") lost_at=$(now_ms); }

# kill_worker TASK HOST: the last one there, by the newest members.json; never the controller
kill_worker() {
    pid=$(pids_of "$1" "(.controller | not) and .host == \"$2\"" | tail -n 1)
    [ -n "$pid" ] && on "$2" kill -KILL "$pid"
}

# opening TASK INCARNATION: the event of the first epoch of an incarnation
opening() { logged "$1" epoch ".incarnation == $2" | head -n 1; }
has_opening() { is_logged "$1" epoch ".incarnation == $2"; }

# relaunched TASK INCARNATION WORKERS: it goes on in that incarnation with so many, from a step that
# is no older than the newest one known before the loss, which it took from the hosts' memory
relaunched() {
    await 60 has_opening "$1" "$2"
    resumed=$(opening "$1" "$2" | field resume_step) workers=$(opening "$1" "$2" | field workers)
    since "incarnation $2 goes on with $workers workers from step $resumed ($known was known)"
    [ "$workers" = "$3" ] || fail "incarnation $2 has $workers workers, expected $3"
    [ "$(opening "$1" "$2" | field source)" = local ] || fail "not from memory: $(opening "$1" "$2")"
    [ "$resumed" -ge "$known" ] || fail "step $known was complete, incarnation $2 went on from $resumed"
}

# survives TASK WORKERS SOURCE HOST...: since before_loss, the task has lost these hosts. The survivors go on in the same
# mpirun, as so many workers, with the state from that source. From memory, no step is lost.
survives() {
    task=$1 workers=$2 source=$3
    shift 3
    for host in "$@"; do
        await 90 is_logged "$task" lost ".host == \"$host\" and .step >= $known"
    done
    is_loss=".step >= $known and (.host | IN($(printf '"%s"\n' "$@" | paste -sd,)))"
    is_next=$(logged "$task" lost "$is_loss" '".incarnation == \(.incarnation) and .epoch > \(.epoch)"' | tail -n 1)
    await 90 is_logged "$task" epoch "$is_next"
    opened=$(logged "$task" epoch "$is_next" | head -n 1)
    resumed=$(echo "$opened" | field resume_step)
    since "the survivors go on from step $resumed ($known was known): $opened"
    [ "$(echo "$opened" | query '"\(.workers) \(.source)"')" = "$workers $source" ] || fail "expected $workers workers, from $source: $opened"
    [ "$source" != memory ] || [ "$resumed" -ge "$known" ] || fail "step $known was complete, the survivors went on from $resumed"
}

hosts_lost() { # TASK INCARNATION: as it was said when it began
    logged "$1" relaunch ".incarnation == $2" '.hosts_lost | join(",")'
}

# ends_well TASK [SECONDS]: in so many (90) complete, equal to the reference, and nothing of it is anywhere
ends_well() {
    await_end "${2:-90}" $launcher
    [ $status = 0 ] || fail "$1 ended with $status"
    completed "$1"
    equal reference "$1"
    # shellcheck disable=SC2086
    nothing_left $hosts
}

# ---- the launcher on a host ------------------------------------------------------------------

# serve_agents: what `lab agent' needs is not on the hosts; one there asks this machine for it, as
# $work/agent HOST CMD..., by files that all of them see
serve_agents() {
    mkdir "$work/asks"
    mkfifo "$work/asks/new"
    cat >"$work/agent" <<END
#!/bin/sh
base=$work/asks/\$(hostname).\$\$.\$(date +%N)
mkfifo "\$base.in" "\$base.out" "\$base.err"
printf '%s ' "\$@" >"\$base.words"
echo "\$base" >$work/asks/new
exec 7<&0
cat <&7 >"\$base.in" &
feeder=\$!
cat "\$base.err" >&2 &
complaints=\$!
cat "\$base.out"
wait \$complaints
kill \$feeder 2>/dev/null
tries=100
until [ -s "\$base.code" ] || [ \$tries = 0 ]; do tries=\$((tries - 1)); sleep 0.05; done
code=\$(cat "\$base.code" || echo 255)
rm -f "\$base".*
exit "\$code"
END
    chmod +x "$work/agent"
    answer_asks >"$work/asks.log" 2>&1 &
    backgrounds="$backgrounds $!"
}
answer_asks() {
    while read -r base; do
        answer_ask "$base" &
    done <>"$work/asks/new"
}
answer_ask() { # BASE: as with ssh, the words become a line for the shell there, whatever is in them
    words=$(cat "$1.words") code=0
    "$lab" agent "${words%% *}" "${words#* }" <"$1.in" >"$1.out" 2>"$1.err" || code=$?
    echo $code >"$1.code.new"
    mv "$1.code.new" "$1.code"
}

# serve_ssh: as serve_agents, but $work/agent is the real ssh, and each host runs an sshd with a key made for this run
serve_ssh() {
    [ -x /usr/sbin/sshd ] || { echo "skipped: no sshd here (scripts/setup --lab)"; exit 77; }
    write_ssh_files
    for host in $hosts; do start_sshd "$host"; done
}
write_ssh_files() {
    ssh-keygen -q -t ed25519 -N '' -f "$work/key"
    echo "* $(cat "$work/key.pub")" >"$work/known_hosts"
    printf '%s\n' "HostKey $work/key" "AuthorizedKeysFile $work/key.pub" 'StrictModes no' 'PasswordAuthentication no' >"$work/sshd_config"
    printf '%s\n' "IdentityFile $work/key" "UserKnownHostsFile $work/known_hosts" 'BatchMode yes' >"$work/ssh_config"
    printf '#!/bin/sh\nexec ssh -F "%s" "$@"\n' "$work/ssh_config" >"$work/agent"
    chmod +x "$work/agent"
}
start_sshd() { on "$1" "mkdir -p /run/sshd && /usr/sbin/sshd -f '$work/sshd_config'"; }

# onward_on HOST LOG ARGUMENT...: onward there, output in $work/LOG.log; its PID here is in $launcher
onward_on() {
    host=$1 log=$2
    shift 2
    in_background "$log" "$lab" sh "$host" env "ONWARD_DIR=$work" "TRIAL_END_HELD=$TRIAL_END_HELD" "$onward" "$@"
    launcher=$!
}

# ---- stories of sharded state: a field in blocks, examples/stencil.c ---------------------------

plate='480 400' # rows and columns
# launch_plate TASK OPTION...: without end, with copies every $ONWARD_LOCAL_STEPS (10); its PID is in $launcher
launch_plate() {
    task=$1
    shift
    # shellcheck disable=SC2086
    ONWARD_LOCAL_STEPS=${ONWARD_LOCAL_STEPS:-10} start_onward "$task" run --detect $silent_s "$@" -- "$builddir/stencil" $plate 100000000
    launcher=$!
}
# endless_ends_well TASK REFERENCE: a stop shows how far a task without end has come. It then completes ten more steps,
# with the bits of an undisturbed run. The function REFERENCE makes that run, of $last_step steps.
endless_ends_well() {
    lineup_steps "$1"
    "$onward" stop --wait 120 "$1" >"$work/stop.log" 2>&1 || fail "stop $1"
    await_end 60 $launcher
    last_step=$(($(status_of "$1" checkpoint_step) + 10))
    "$2" >"$work/reference.log" 2>&1 || fail "the reference"
    in_background "$1-resumed" "$onward" resume --steps $last_step "$1"
    launcher=$!
    ends_well "$1"
}
# shellcheck disable=SC2086
plain_plate() { "$onward" run -n 1 -q --detect $patient_s --task reference -- "$builddir/stencil" $plate "$last_step"; }
plate_ends_well() { endless_ends_well "$1" plain_plate; } # TASK

# goes_on TASK INCARNATION WORKERS SOURCE: with so many, from local copies or a checkpoint
goes_on() {
    await 60 has_opening "$1" "$2"
    opened=$(opening "$1" "$2")
    resumed=$(echo "$opened" | field resume_step)
    since "incarnation $2 goes on from step $resumed ($known was known): $opened"
    [ "$(echo "$opened" | field workers)" = "$3" ] || fail "not with $3 workers: $opened"
    [ "$(echo "$opened" | field source)" = "$4" ] || fail "not from $4: $opened"
}
# gave HOST LEVEL: in the newest goes_on, local or partner copies came from it; an empty HOST is any
gave() { [ "$(echo "$opened" | query "any(.copies[]?; ${1:+.host == \"$1\" and} (.$2 | length > 0))")" = true ]; }
