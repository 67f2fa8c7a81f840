# shellcheck shell=sh disable=SC2154
# steady.sh - judges a task of tests/mpi/operate/steady.py, whose FILES are $work/TASK. Also for the lab and Slurm.
# STEADY may name another program with the same files, such as tests/slurm/grow.py.
steady=$(cd "$srcdir" && pwd)/${STEADY:-tests/mpi/operate/steady.py}

newest_step() { awk '$1 == "step" && $4 > most { most = $4 } END { print most + 0 }' "$work/$1.notes" 2>/dev/null || echo 0; }
is_beyond() { [ "$(newest_step "$1")" -gt "$2" ]; }
trains_on() { await "${2:-90}" is_beyond "$1" $(($(newest_step "$1") + 3)); } # TASK [SECONDS]
starts_on() { grep -c "^start $2 " "$work/$1.notes"; }                        # TASK HOST

# saved_all TASK: a checkpoint has the newest step that any program completed
saved_all() {
    status_is "$1" ".checkpoint_step >= $(newest_step "$1")" ||
        fail "$1: the checkpoint has step $(status_of "$1" checkpoint_step), expected $(newest_step "$1")"
}

# is_undisturbed TASK: the task never went back, and has the bits of the program alone. A worker may note its step late.
is_undisturbed() {
    awk '$1 == "step" { if (seen[$2, $3, $4]++ || $4 < most - 1) exit 1; if ($4 > most) most = $4 }' "$work/$1.notes" ||
        fail "$1: a step was done twice"
    "$python" "$steady" "$work/$1.alone" "$(newest_step "$1")" >"$work/alone.log" 2>&1 || fail "the program alone"
    [ "$(sort -u "$work/$1.model")" = "$(cat "$work/$1.alone.model")" ] || fail "$1: other bits than alone"
}
