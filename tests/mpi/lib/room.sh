# shellcheck shell=sh disable=SC2154,SC2034
# room.sh - runs large.py in a control group of its own, below that of the scenario. Comes after torchrun.sh.
large=$(dirname "$script")/large.py own_mb=200 shared_mb=160
state_mb=$((2 * own_mb + shared_mb + 4))
# shellcheck source=tests/mpi/lib/group.sh
. "$folder/../lib/group.sh"

in_folder() {
    task=$1 most_private_mb=0 most_shared_mb=0
    mkdir -p "$outputs/$task" && cd "$outputs/$task" || exit 1
}
measure_plain() {
    in_folder plain
    CUES=/nonexistent watched "$python" -m torch.distributed.run --standalone --nproc-per-node 2 "$large" $own_mb $shared_mb 40 ||
        fail "the script fails under torchrun"
    need_mb=$most_private_mb
}
ends_as_plain() {
    grep -q '^oom_kill 0' "$group/$kill_file" || fail "$1: killed for memory, with a need of $need_mb MB"
    diff -r "$outputs/plain" "$outputs/$1" || fail "$1 differs from torchrun"
    [ -z "$(find "$ONWARD_LOCAL_DISK" ! -type d)" ] || fail "$1 has left files on the disk"
}
has_saved() { [ -e "$work/$task/status.json" ] && status_is "$task" ".steps_at_risk != null and .step - .steps_at_risk.process >= $1"; }
# survives TASK OPTION...: a kill, a stop and a resume. The shared memory around the kill is noted apart, in $restart_shared_mb.
survives() {
    in_folder "$1"
    shift
    touch "$CUES/crawl" "$CUES/wait.20" "$CUES/kill.22" "$CUES/wait.33"
    PAUSE_S=0.2 begin_in_group "$onward" torchrun --task "$task" "$@" --nproc-per-node 2 "$large" $own_mb $shared_mb 40
    watch_until has_saved 1 # The pages of the first copy are made beside the steps.
    rm "$CUES/crawl"
    watch_until past "$task" 19
    before_kill_mb=$most_shared_mb
    rm "$CUES/wait.20"
    watch_until past "$task" 23
    restart_shared_mb=$most_shared_mb most_shared_mb=$before_kill_mb
    watch_until past "$task" 32
    has_saved 1 || fail "$task: the status knows no copy"
    "$onward" status "$task" | grep -q '^at risk  *a failed process now loses [0-9]* step' || fail "$task: the status lacks the risk"
    "$onward" stop --wait 1 "$task" >/dev/null 2>&1 || true # The request stays.
    rm "$CUES/wait.33"
    watch_until false
    wait $running && fail "$task has not stopped"
    [ "$(status_of "$task" checkpoint_step)" -ge 32 ] || fail "$task: the stop has saved step $(status_of "$task" checkpoint_step)"
    watched "$onward" resume "$task" || fail "$task: the resume ended with $?"
    ends_as_plain "$task"
    lost "$task" 1
    [ "$(logged "$task" epoch '.resume_step > 0' | wc -l)" = 2 ] || fail "$task: a start began anew: $(logged "$task" epoch)"
}
