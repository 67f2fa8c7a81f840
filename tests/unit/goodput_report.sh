#!/bin/sh
# goodput_report.sh - the table of bench/goodput, from the logs of a run whose pauses are known.
set -eu
report=$(cd "${srcdir:-.}" && pwd)/bench/goodput_report.py
command -v python3 >/dev/null || { echo "skipped: no python3"; exit 77; }
work=$(mktemp -d) && trap 'rm -rf "$work"' EXIT
cd "$work"

steps() { # FIRST LAST LATE_S WORKERS BATCHES_LEFT_OUT WRONG: one a second
    seq "$1" "$2" | awk "{ print \"step\", \$1 + $3, \$1, $4, 4 * \$1 - $5, $6 }"
}
# A worker is killed after step 10, which costs as many seconds as the round's number. Steps 27 to 30 are wrong.
# After a crash another host does the last two again. After step 40 a host loses power, and no step follows,
# so a later hang cannot be measured.
for round in 2 3 4; do
    run=$round/torchft
    mkdir -p $run
    { echo 'start 0 7'; steps 1 10 0 4 0 0; steps 11 20 $round 3 10 0; steps 21 30 4 4 10 0; } >$run/n0.steps
    { steps 1 10 0 4 0 0; echo 'start 12 8'; steps 27 30 4.1 4 10 1; } >$run/n1.steps
    steps 29 40 10 4 10 0 >$run/n2.steps
    echo '{"system": "torchft", "step_s": 1, "start_s": 10, "begin": 5, "end": 58, "faults": [{"kind": "kill", "time": 10.2, "back": 10.2},
        {"kind": "crash", "time": 34.5, "back": 36}, {"kind": "power", "time": 50.7, "back": 52}, {"kind": "hang", "time": 56, "back": 56}]}' >$run/run.json
done
PYTHONUTF8=1 python3 -B "$report" . >table
diff - table <<END
| | torchft |
| --- | --- |
| kill, s | 3 (2–4) |
| hang, s | still down in 3 of 3 |
| host crash, s | 6 |
| power cut, s | 7 |
| goodput before the wrong bits, % | 61 |
| goodput with them, % | 61 |
| from the faults to steps of all hosts, s | 29 |
| usual step, ms | 1,000 |
| steps done again | 2 |
| batches left out | 10 |
| wrong steps in the model | 2 |
END
grep -q '>2 wrong steps kept<' goodput.svg
grep -q '>14.8 s<' returns.svg # Step 21 is the first of four workers after the kill.

# Hosts are down for 2.8 s, and four programs start in 10 s each. That is a fifth of what four hosts do in 53 s.
mkdir 2/ddp
steps 1 60 0 4 0 0 >2/ddp/n0.steps
echo '{"system": "ddp", "step_s": 1, "start_s": 10, "begin": 5, "end": 58, "faults": []}' >2/ddp/run.json
PYTHONUTF8=1 python3 -B "$report" . | grep -q "^| the floor's goodput, % | 80 |$"

# Steps of twice their sleep halve the goodput, and a line says so.
sed -i 's/"step_s": 1/"step_s": 0.5/' ./*/torchft/run.json
PYTHONUTF8=1 python3 -B "$report" . >table
grep -q '^| goodput with them, % | 31 |$' table
grep -q 'usual step of torchft took over 1.5 times' table

# Step 20 is the last one before these wrong bits. That makes 50 batches in 19.5 s.
sed -i 's/"crash", "time": 34.5/"wrong", "time": 24.5/' ./*/torchft/run.json
PYTHONUTF8=1 python3 -B "$report" . | grep -q '^| goodput before the wrong bits, % | 32 |$'
