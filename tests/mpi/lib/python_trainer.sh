# python_trainer.sh - the scenario of a trainer, after python.sh. It takes the name of a program of 54 steps.
# The weights, logs and files must be those of the program alone. With ONWARD_TEST_SHORT no checkpoint is read.
try_trainer() {
    trainer=$1
    same() { cmp "$work/alone.d/result.txt" "$work/$1.d/result.txt" || fail "$1: $(diff "$work/alone.d/result.txt" "$work/$1.d/result.txt" | cut -c1-900)"; }
    "$python" "$programs/$trainer" "$work/alone.d" >"$work/alone.log" 2>&1 </dev/null || fail "alone"
    grep -q '^[1-9][0-9] steps' "$work/alone.d/result.txt" || fail "alone: $(cat "$work/alone.d/result.txt")"

    # Three workers lose one and then the writer. The spare joins in mid-epoch, and is the last one left.
    replace=spare options='--spares 1' finish three 3 'kill:worker=1@step=11,kill:worker=0@step=22,kill:worker=0@step=31' \
        "$trainer" "$work/three.d"
    same three; lost three 3; no_steps_lost three
    grep -q 'The workers play those 4 ranks, each with its own whole batches' "$work/three.log" || fail "three: no first line"
    [ "$(query --slurp 'any(.. | objects; has("loss"))' "$work/three/metrics.jsonl")" = true ] || fail "three: no loss among the metrics"

    [ -z "${ONWARD_TEST_SHORT:-}" ] || return 0

    export PAUSE_S=0.4 PAUSE_UNTIL="$work/all/ckpt/step-*.h5" # a checkpoint is committed before the loss
    options='--checkpoint 5' finish all 2 'kill:worker=0@step=33,kill:worker=1@step=33' "$trainer" "$work/all.d"
    same all
    is_logged all epoch '.source == "checkpoint"' || fail "all: no checkpoint was read"
}
