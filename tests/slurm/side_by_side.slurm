#!/bin/sh
# Lines of onward srun that share a job do not disturb each other.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/slurm/tally.sh
. "$srcdir/tests/slurm/tally.sh"
export SLURM_GPUS=2
start_tallies 3
is_undisturbed() { [ "$(events "$1" relaunch)" = 0 ] || fail "$1 has restarted: $(logged "$1" relaunch true)"; }
resources_of() {
    pid=$(rank_on "$1" n0)
    on n0 "grep -z ^SLURM_STEP_GPUS= /proc/$pid/environ | tr -d '\\0'; grep Cpus_allowed_list /proc/$pid/status"
}

# Each of two lines on one node comes back to its own core and GPU.
gpus() {
    submit "$1" -w n0 -n 2 --gpus=2 <<END
for line in a b; do onward srun --task $1\$line --exclusive -n 1 --gpus=1 ./count $1\$line & done
wait
END
    for task in "$1a" "$1b"; do
        counts_on "$task"
        before=$(resources_of "$task")
        on n0 kill -KILL "$(rank_on "$task" n0)"
        counts_on "$task"
        [ "$(resources_of "$task")" = "$before" ] || fail "$task had $before, and has $(resources_of "$task")"
    done
    completes 0
    is_right "$1a" 1
    is_right "$1b" 1
}

two_lines() { # NAME NODES OPTIONS_OF_B [COMMAND]: the first line runs on n0, and the second one loses n1
    submit "$1" -w "$2" --ntasks-per-node=1 -c 2 --open-mode=append <<END
onward srun --task $1a -N 1 -n 1 -r 0 ./count $1a &
onward srun --task $1b $3 -r 1 ./count $1b &
${4:-}
wait
END
    counts_on "$1a"
    counts_on "$1b"
    await_event 60 "$1b" checkpoint
    "$lab" crash n1
    await 90 grep -q 'without the dead node n1' "$1.log"
    replace n1
}

# The free node is the spare, and not the neighbour's. A third step waits for that neighbour, and takes no node.
spare() {
    # In the job script itself, a later srun would make onward requeue the job for the lost node.
    echo "until [ -e $1a.steps ]; do sleep 0.2; done; srun -N 1 -n 1 -w n0 true" >third
    two_lines "$1" 'n[0-2]' '-N 1 -n 1' 'sh third'
    ! grep 'has no free node' "$1.log" || fail "the free node counts as busy"
    counts_on "$1b"
    rank_on "$1b" n2 >/dev/null || fail "no rank runs on the free node"
    completes 0
    is_undisturbed "$1a"
    has_gone_on "$1b"
    is_right "$1a" 1
    is_right "$1b" 1
}

# Without a free node, the line waits for its neighbour's end.
waits() {
    two_lines "$1" 'n[0-1]' '--exclusive -N 1 -n 1'
    counts_on "$1a"
    ! rank_on "$1b" n0 || fail "the line runs on its neighbour's cores"
    completes 0
    is_undisturbed "$1a"
    has_gone_on "$1b"
    is_right "$1a" 1
    is_right "$1b" 1
}

# A line that may not use its neighbour's node needs another allocation. The neighbour saves its step first.
requeues() {
    submit "$1" -N 3 --ntasks-per-node=1 -c 2 --open-mode=append <<END
onward srun --task $1a -N 1 -n 1 -w n0 ./count $1a &
onward srun --task $1b -N 2 -n 2 -x n0 ./count $1b &
wait
END
    counts_on "$1a"
    counts_on "$1b"
    "$lab" crash n1
    stopped_well "$1a"
    await 120 grep -q 'goes back into the queue' "$1.log"
    replace n1
    at_once "$job"
    completes 1
    is_undisturbed "$1a"
    goes_on_from "$1a" "$stopped_at" || fail "the healthy line has lost steps"
    has_gone_on "$1b"
    is_right "$1a" 1
    is_right "$1b" 2
}

# Two lines share both of their nodes, and both move to the spare.
shared() {
    submit "$1" -N 3 --ntasks-per-node=2 --gpus-per-node=2 --no-kill <<END
for line in a b; do onward srun --task $1\$line --exact -N 2 -n 2 --gpus-per-node=1 ./count $1\$line & done
wait
END
    counts_on "$1a"
    counts_on "$1b"
    "$lab" crash n1
    counts_on "$1a"
    counts_on "$1b"
    [ "$(resources_of "$1a")" != "$(resources_of "$1b")" ] || fail "both lines have $(resources_of "$1a")"
    replace n1
    completes 0
    is_right "$1a" 2
    is_right "$1b" 2
}

# The script's node dies. Other nodes take both lines over, and the script's last command runs once.
headless() {
    touch slow0 slow1
    submit "$1" -N 3 --ntasks-per-node=1 -c 2 --no-kill --open-mode=append <<END
for node in 0 1; do SLOW=slow\$node onward srun --task $1\$node -N 1 -n 1 -r \$node ./count $1\$node & done
wait
echo last >>$1.trace
END
    counts_on "${1}0"
    counts_on "${1}1"
    await_event 60 "${1}0" checkpoint
    "$lab" crash n0
    counts_on "${1}0"
    counts_on "${1}1"
    replace n0
    rm slow0
    await_event 120 "${1}0" complete
    for _ in 1 2 3 4; do counts_on "${1}1"; done
    [ "$(record "$job" Restarts)" = 0 ] || fail "the first line's end has ended the second one"
    rm slow1
    at_once "$job"
    job_ends 200 "$job" COMPLETED 0:0
    [ "$(cat "$1.trace")" = last ] || fail "the last command: $(cat "$1.trace")"
    is_right "${1}0" 1
    is_right "${1}1" 1
}

# A small step that is alone gets the script's node, as without onward.
alone() {
    submit "$1" -N 3 <<END
for turn in 1 2 3; do onward srun -N 1 -n 1 hostname; done >$1.nodes
END
    completes 0
    [ "$(xargs <"$1.nodes")" = 'n0 n0 n0' ] || fail "the lines ran on $(xargs <"$1.nodes")"
}

# A line in a subshell is not alone, and does not wait for the first node.
subshell() {
    submit "$1" -N 2 -n 2 -c 2 <<END
[ -n "\$BASH" ] || exec bash "\$0"
(until [ -e $1b.steps ]; do sleep 0.2; done && onward srun --task $1a -N 1 -n 1 ./count $1a) &
onward srun --task $1b -N 1 -n 1 -r 0 ./count $1b &
wait
END
    counts_on "$1a"
    completes 0
}

each_case alone subshell gpus spare waits requeues shared headless
