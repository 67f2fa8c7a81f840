# shellcheck shell=sh disable=SC2154,SC2034
# group.sh - runs commands in a control group with a limit for memory, below that of the scenario. Comes after lib.sh.
ONWARD_MPIRUN=$(command -v mpirun) ONWARD_LOCAL_DISK=$work/disk
export ONWARD_MPIRUN ONWARD_LOCAL_DISK OMP_NUM_THREADS=1
mkdir "$ONWARD_LOCAL_DISK"
[ "$(stat -f -c %T "$work")" != tmpfs ] || { echo "skipped: $work lies in memory"; exit 77; }

if own_group=$(grep -m 1 ':memory:' /proc/self/cgroup); then
    group=/sys/fs/cgroup/memory${own_group##*:} limit_file=memory.limit_in_bytes kill_file=memory.oom_control private=total_rss shared=total_shmem
else
    group=/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup) limit_file=memory.max kill_file=memory.events private=anon shared=shmem
fi
group=$group/onward-test.$$
mkdir "$group" 2>/dev/null || { echo "skipped: no control group can be made"; exit 77; }
unmount() { for _ in 1 2 3 4 5; do ! rmdir "$group" 2>/dev/null || break; sleep 1; done; }
[ -e "$group/$limit_file" ] || { echo "skipped: a control group here has no limit for memory"; exit 77; }

limit_group() { echo $(($1 << 20)) >"$group/$limit_file"; } # MB
begin_in_group() { # COMMAND...
    # shellcheck disable=SC2016
    sh -c 'echo $$ >"$0/cgroup.procs" && exec timeout -k 10 600 "$@"' "$group" "$@" >>"$work/$task.log" 2>&1 </dev/null &
    running=$!
}
# watch_until COMMAND...: notes the most memory of the group meanwhile
watch_until() {
    while kill -0 "$running" 2>/dev/null && ! "$@"; do
        while read -r key bytes; do
            [ "$key" != $private ] || [ $((bytes >> 20)) -le "$most_private_mb" ] || most_private_mb=$((bytes >> 20))
            [ "$key" != $shared ] || [ $((bytes >> 20)) -le "$most_shared_mb" ] || most_shared_mb=$((bytes >> 20))
        done <"$group/memory.stat"
        sleep 0.1
    done
}
watched() {
    begin_in_group "$@"
    watch_until false
    wait $running
}
