# shellcheck shell=sh disable=SC2154
# rank_words.sh - guards at the end of each scenario: the user of fixed ranks reads none of onward's inner words, and meets no
# error in onward's Python.

# inner_words <TEXT: prints the lines that have one. Paths, a user's own `mpirun' and a loader's workers are left out.
inner_words() {
    sed -E 's#[^ ]*/[^ ]*##g; s/mpirun has ended with|as under mpirun|onward (drill )?mpirun|[a-z]_workers//g' |
        grep -aiE 'member|incarnation|lineup|worker|mpirun|prterun|controller|keeper|subtask'
}

# has_only_fixed_ranks FILE: that output is of at least one task, and all its tasks have fixed ranks
has_only_fixed_ranks() {
    folders=$(sed -n 's/^onward: task [^ ]* in \(\/[^,]*\).*/\1/p' "$1" | sort -u)
    [ -n "$folders" ] && ! echo "$folders" | while read -r each; do grep -qsx 'recovery: world' "$each/task.yaml" || echo other; done | grep -q .
}

# A script outlives an error in onward's own Python, so only the kept traceback shows it.
own_python_has_not_failed() {
    ! find "$work" -type f -name 'onward-error.*' -exec cat {} + 2>/dev/null | grep . || { echo "FAIL: an error in onward's own Python"; return 1; }
}

spoke_of_ranks() {
    said_inner=$(for output in "$work"/*.log "$work"/*.out; do
        [ -f "$output" ] && has_only_fixed_ranks "$output" || continue
        grep -aE '^(onward: |warning: |task |stack of |step [0-9/]+  |lost |mpirun went |[0-9]+ workers? )' "$output" | inner_words | sed "s#^#$output: #"
    done)
    [ -z "$said_inner" ] || { echo "FAIL: a user with fixed ranks reads onward's inner words: $said_inner"; return 1; }
}
