#!/bin/sh
# goodput_report.sh - the table of bench/goodput, from the logs of a run whose pauses are known.
set -eu
report=$(cd "${srcdir:-.}" && pwd)/bench/goodput_report.py
command -v python3 >/dev/null || { echo "skipped: no python3"; exit 77; }
work=$(mktemp -d) && trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir run
printf '300\n500\n400\n' >mpirun_ms

steps() { # FIRST LAST LATE_S WORKERS: one a second
    seq "$1" "$2" | awk -v late="$3" -v workers="$4" '{ print "step", $1 + late, $1, workers, workers }'
}
# The worker of n1 is killed after step 10, and joins with step 21. After step 30 n1 crashes, and the
# steps from 29 are done again, by another host. After step 40 it loses power, and no step follows.
{
    echo 'start 0 7'; steps 1 10 0 4; echo 'drop 11'; steps 11 20 2 3; steps 21 30 2.5 4
    echo 'start 33 8'
} >run/n0.steps
steps 29 40 9.5 4 >run/n2.steps
{ echo 'start 0 7'; steps 1 10 0 4; echo 'start 11 8'; steps 21 30 2.6 4; echo 'start 34 9'; } >run/n1.steps
cat >run/run.json <<END
{"system": "any", "step_s": 1, "begin": 5.5, "end": 57.5, "faults": [
 {"kind": "kill", "host": "n1", "begin": 10.2, "end": 10.3, "hit": true},
 {"kind": "kill", "host": "n0", "begin": 16.2, "end": 16.3, "hit": false},
 {"kind": "crash", "host": "n1", "begin": 32.7, "end": 32.8, "hit": true},
 {"kind": "power", "host": "n1", "begin": 49.7, "end": 49.8, "hit": true}]}
END
python3 -B "$report" . run | tr -s ' ' | grep . >table
diff - table <<END
steps of 1 s; median/worst (count) any
starts of a program on a healthy host 2
pause after a killed program, s 2.000/2.000 (1)
pause after a crashed host, s 5.000/5.000 (1)
pause after a loss of power, s 7.000/7.000 (1)
pause when a replacement joins, s 0.500/0.500 (1)
time lost in all, s 16.5 of 52
complete steps done again 2
batches left out 11
median step, s 1.0000
steps gained 35
bare start of mpirun on 3 hosts, s 0.400/0.500 (3)
END
grep -q '^any,1,18.0000,16,4' steps.csv
grep -q '^any,1,27.2000,crash,n1' faults.csv
