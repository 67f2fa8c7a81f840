# shellcheck shell=sh disable=SC2154
# srun.sh - what the scenarios of `onward srun' share, after lib.sh and tests/mpi/lib/torchrun.sh.
starts=$(cd "$srcdir/tests/mpi/job_step" && pwd)/starts.py

# submit_training TASK OPTION... <LINES: a job in a folder of its own, whose steps are slow from step 6 on
submit_training() {
    mkdir "$outputs/$1"
    echo 6 >"$CUES/slow"
    cat - >"$work/$1.lines"
    submit "$@" --open-mode=append <<END
cd '$outputs/$1'
export PYTHONPATH='$PYTHONPATH' PYTHONDONTWRITEBYTECODE=1 CUES='$CUES' STEPS=$STEPS GLOO_SOCKET_IFNAME=eth0 OMP_NUM_THREADS=1
first=\$(scontrol show hostnames | head -n 1)
$(cat "$work/$1.lines")
END
}
# hold_training: the next training waits in its tenth step before the last, and after `lose' in its last one, until `hurry'.
hold_training() { touch "$CUES/wait.$((STEPS - 10))" "$CUES/wait.$STEPS"; }
hurry() { rm -f "$CUES/slow" "$CUES/wait.$((STEPS - 10))" "$CUES/wait.$STEPS"; }
computed() { [ "$(grep -c 'step [0-9]* [0-9a-f]*$' "$work/$1.log" 2>/dev/null)" -ge "$2" ]; } # TASK STEP
# trains_on TASK: two more steps end
trains_on() { await 600 computed "$1" $(($(grep -c 'step [0-9]* [0-9a-f]*$' "$work/$1.log" 2>/dev/null || true) + 2)); }
# find_rank: sets $rank_node, which is not the job script's, $rank_pid and $spare. Slurm chooses which node stays the spare.
find_rank() {
    for rank_node in n1 n2; do
        spare=n$((3 - ${rank_node#n}))
        if rank_pid=$(on $rank_node "pgrep -n -f '[o]nward_script.py --job-step'"); then return; fi
    done
    fail "no rank runs on n1 or n2"
}
# lose TASK NODE: the training goes on from a copy
lose() {
    starts_before=$(events "$1" epoch)
    "$lab" crash "$2"
    await_event 120 "$1" epoch $((starts_before + 1))
    [ "$(last_opening "$1" | field resume_step)" -gt 0 ] || fail "$1 began anew: $(last_opening "$1")"
    rm -f "$CUES/wait.$((STEPS - 10))"
}
# revive NODE: Slurm has it again for the next job
revive() {
    mark_down "$1" || true
    "$slurm" boot "$1"
    at_login scontrol update "NodeName=$1" State=RESUME || true
}
