# python_resident.sh - what the scenarios of python_resident.py, or of $resident_program, share, after python.sh.
find_python numpy
replace=spawn
resident_program=${resident_program:-python_resident.py}

of_workers() { json "$work/$1/members.json" ".members[] | select(.role == \"worker\") | .$2"; } # TASK KEY
noted() { sed -n "s/^$2 //p" "$work/$1.notes" | sort -n | xargs; } # TASK start|end|mpi: the process IDs
starts() { noted "$1" start | wc -w; }
has() { status_is "$1" ".$2 == $3"; }    # TASK KEY NUMBER
is_past() { status_is "$1" ".$2 > $3"; }

# begin TASK WORKERS: starts a slow task in the background, and waits for its first steps
begin() {
    (run "$1" "$2" '' "$resident_program" "$work/$1.notes" && exit "$status") &
    running=$!
    await 30 is_past "$1" step 0
}
# end TASK: lets the task hurry to its end, which has to have the bits of the task "whole"
end() {
    : >"$work/$1.notes.hurry"
    wait "$running" || fail "$1 ended with $?"
    completed "$1"; no_steps_lost "$1"; equal whole "$1"
    [ "$(sort -u "$work/$1.out")" = "$(cat "$work/whole.out")" ] || fail "$1 printed: $(cat "$work/$1.out")"
    for pid in $(noted "$1" start); do
        [ ! -e "/proc/$pid" ] || fail "$1: process $pid is left"
    done
}
# below NAME: the processes of that name below the running launcher
below() {
    for pid in $(tree_of "$running"); do
        if grep -qsxE "$1" "/proc/$pid/comm"; then echo "$pid"; fi
    done
}

: >"$work/whole.notes.hurry"
(export ONWARD_RELAY=no; finish whole 1 '' "$resident_program" "$work/whole.notes") || exit
[ "$resident_program" != python_resident.py ] || [ -n "$(noted whole mpi)" ] || fail "whole: ONWARD_RELAY=no made no MPI process"
grep -q '^result ' "$work/whole.out" || fail "whole printed no result"
