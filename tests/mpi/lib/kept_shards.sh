# kept_shards.sh - what the scenarios of kept_shards.py share, after python.sh.
find_python numpy h5py

# begin TASK WORKERS [LEAST]: starts a task in the background, and waits for its first steps
begin() {
    (run "$1" "$2" '' kept_shards.py "$work/$1" ${3:+"$3"} && exit "$status") &
    running=$!
    goes_on "$1" "$2"
}
# goes_on TASK WORKERS: waits until so many workers have done further steps
goes_on() {
    await 60 status_is "$1" ".workers == $2 and .state == \"running\""
    await 60 status_is "$1" ".workers == $2 and .step > $(status_of "$1" step) + 2"
}
ask() { "$onward" "$@" --wait "$limit_s" >"$work/ask.log" 2>&1 || fail "onward $*"; }
# has_shards TASK COUNT: the newest checkpoint has the right table, in so many shards
has_shards() {
    found=$("$python" "$programs/kept_shards.py" check "$work/$1") || fail "$1: the checkpoint is wrong"
    [ "${found#* }" = "$2" ] || fail "$1 has the step and the shards $found, expected $2 shards"
}
# end TASK COUNT
end() {
    : >"$work/$1.end"
    wait "$running" || fail "$1 ended with $?"
    completed "$1"; has_shards "$1" "$2"
    [ "${found% *}" = "$(status_of "$1" step)" ] || fail "$1 lacks its last checkpoint"
}
starts() { wc -l <"$work/$1.starts"; }
