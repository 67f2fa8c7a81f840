# shellcheck shell=sh disable=SC2154,SC2034
# lora.sh - the story of lora.lab and hosts.lab. $model is a word for programs/lora.py.
repeats=${REPEATS:-1} limit_s=1200
LAB_LIFE_S=$((limit_s * (repeats + 1)))
start_lab 2
use_double 2
export HF_HUB_OFFLINE=1 ONWARD_SLOW=name

train() {
    start_onward "$1" run --hosts n0:2,n1:2 --checkpoint 10 --hang 300 -- "$python" "$gpu_programs/lora.py" "$work/$1.notes" "${model:-}"
    launcher=$!
}
ends() {
    await_end $limit_s $launcher
    [ $status = 0 ] || fail "$1 ended with $status"
    no_steps_lost "$1"
    double_is_silent
}
has_workers() { [ "$(newest_lineup "$task" | field workers)" = "$1" ]; }
steps_with() { # WORKERS: two whole steps, and then the training crawls again
    await 600 has_workers "$1"
    goal=$(($(step_of "$task") + 4))
    echo $((goal + 1)) >"$work/$task.notes/hold"
    await_step 300 "$task" $goal
}

train calm
ends calm
at_most calm 'gain | -.' -0.1
calm_mb=$(reported calm reserved_mb | tail -n 1) calm_bytes=$(reported calm peak_bytes | tail -n 1)
export GPU_DOUBLE_MB=$((calm_mb * 100 / 95))
for round in $(seq "$repeats"); do
    task=hurt$round host=n$((round % 2))
    mkdir "$work/$task.notes"
    echo 1 >"$work/$task.notes/hold"
    train "$task"
    steps_with 4
    kill_worker "$task" n$((round / 2 % 2))
    await 100 has_workers 3
    steps_with 4
    "$lab" crash $host
    await 100 has_workers 2
    "$lab" boot $host
    await 600 has_workers 4
    rm "$work/$task.notes/hold"
    ends "$task"
    [ "$(grep -c . "$work/$task.notes/results") $(grep -c . "$work/$task.notes/starts")" = '4 7' ] || fail "$task: other programs ended"
    same_bits calm "$task"
    at_most "$task" peak_bytes "1.05 * $calm_bytes"
    echo "round $round: equal bits on GPUs of $GPU_DOUBLE_MB MB; $(reported "$task" peak_bytes | tail -n 1) bytes, undisturbed $calm_bytes"
    rm -r "${work:?}/$task"
done
