#!/bin/sh
# Jobs without --no-kill lose a node.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/slurm/tally.sh
. "$srcdir/tests/slurm/tally.sh"
start_tallies 3
lose_n1() {
    "$lab" crash n1
    await 90 has_nodes 'n[0,2]'
    replace n1
}

# The second line needs the first one's cores, which an older Slurm never frees.
outlives() {
    submit "$1" -N 3 --ntasks-per-node=1 -c 2 <<END
onward srun --task $1 --exclusive -N 2 -n 2 ./count $1 &&
    onward srun -N 2 -n 2 true
END
    counts_on "$1"
    lose_n1
    counts_on "$1"
    completes 0
    has_gone_on "$1"
    is_right "$1" 2
}

reranks() {
    [ -e reference ] || reference
    hold_end
    submit "$1" -N 3 --ntasks-per-node=1 -c 2 <<END
onward run --task $1 -- '$trial' --alloc --steps $steps
END
    await_step 120 "$1" 20
    lose_n1
    release_end
    completes 0
    equal reference "$1"
}

# A later line needs all nodes, and gets them in another allocation.
later() {
    submit "$1" -N 3 --ntasks-per-node=1 -c 2 --open-mode=append <<END
onward srun --task $1 -N 2 -n 2 ./count $1
${2:-} srun hostname >$1.nodes
END
    counts_on "$1"
    lose_n1
    rm slow
    at_once "$job"
    job_ends 200 "$job" COMPLETED 0:0
    [ "$(sort "$1.nodes" | xargs)" = 'n0 n1 n2' ] || fail "the last line ran on $(cat "$1.nodes")"
    is_right "$1" 2
    # A later command of onward requeues the job itself, and needs no guess.
    [ -n "${2:-}" ] || is_logged "$1" guess '.guess == "later-launch"' || fail "no event names the guess"
}
later_onward() { later "$1" onward; }

# The spare lacks the input, and is not sick for that.
staged() {
    submit "$1" -N 3 --ntasks-per-node=1 -c 2 --open-mode=append <<END
srun -N 2 -n 2 -w n0,n1 touch /tmp/input
onward srun --task $1 -N 2 -n 2 -w n0,n1 ./count $1 /tmp/input
END
    counts_on "$1"
    "$lab" crash n1
    await 120 grep -q 'goes back into the queue' "$1.log"
    replace n1
    at_once "$job"
    completes 1
    ! grep -E 'quarantine|excludes' "$1.log" || fail "the spare is blamed"
    has_gone_on "$1"
    is_right "$1" 2
}

# The first allocation ends without n1, and the line of the second names it again. It dies there before the step has a task.
early() {
    printf '%s\n' '#!/bin/sh' "while [ -e '$work/hold' ]; do sleep 0.1; done" >prolog
    chmod +x prolog
    submit "$1" -N 3 --ntasks-per-node=1 -c 2 --no-kill --open-mode=append <<END
onward srun --task $1 --prolog='$work/prolog' -N 2 -n 2 -w n0,n1 ./count $1
END
    counts_on "$1"
    "$lab" crash n1
    await_event 60 "$1" relaunch
    counts_on "$1"
    replace n1
    touch hold
    lineups=$(events "$1" epoch)
    at_login scontrol requeue "$job"
    at_once "$job"
    await_event 120 "$1" epoch $((lineups + 1))
    restarts=$(events "$1" relaunch)
    "$lab" crash n1
    await_event 60 "$1" relaunch $((restarts + 1))
    rm hold
    counts_on "$1"
    replace n1
    completes 1
    has_gone_on "$1"
    is_right "$1" 2
}

# A node that is quarantined stays with a job that cannot do without it.
needed() {
    submit "$1" -N 3 --ntasks-per-node=1 -c 2 --open-mode=append <<END
onward srun --task $1 ./count $1
END
    counts_on "$1"
    rank=$(rank_on "$1" n1)
    as_user mkdir -p "$1/evidence"
    echo '{"kind": "proof", "host": "n1", "step": 20, "text": "it is sick"}' >"$1/evidence/sick.json"
    await 60 grep -q quarantine "$1.log"
    on n1 kill -KILL "$rank" || true
    at_once "$job"
    completes 1
    grep -q 'may get n1 again' "$1.log" || fail "n1 was not found sick"
    has_gone_on "$1"
    is_right "$1" 3
}

each_case outlives reranks later later_onward staged early needed
