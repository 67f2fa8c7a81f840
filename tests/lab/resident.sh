# shellcheck shell=sh disable=SC2154
# resident.sh - what the scenarios with resident Python programs share, on top of lib.sh.
python=/usr/bin/python3
export PYTHONPATH="$srcdir/python" PYTHONDONTWRITEBYTECODE=1

# program_on TASK HOST: the process of its worker there, by the newest members.json
program_on() {
    pids_of "$1" ".role == \"worker\" and .host == \"$2\""
}
has_lineup() { # TASK WORKERS INCARNATION: that is the newest one, and it has made a step
    lineup=$(newest_lineup "$1")
    [ "$(echo "$lineup" | field workers) $(echo "$lineup" | field incarnation)" = "$2 $3" ] &&
        has_step "$1" $(($(echo "$lineup" | field resume_step) + 1))
}
