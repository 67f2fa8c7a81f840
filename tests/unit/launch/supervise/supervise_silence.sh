#!/bin/sh
# supervise_silence.sh - the supervisor and what falls silent: a controller, a member, a host. --detect is short, so this
# test runs alone. Its stories only wait, so they run beside each other.
# shellcheck source=tests/unit/launch/supervise/supervise_lib.sh
. "${srcdir:-.}/tests/unit/launch/supervise/supervise_lib.sh"

silent() { run silent 0 --detect 0.5; relaunches 1; says 'the controller was silent for 6 s'; }
no_calls() { run no-calls 2 --detect 1; relaunches 0; says 'does not call the launcher: expected it to be linked with libonward 0.8'; }
restores() {
    run restores 0 --detect 0.5; relaunches 0; says 'taking in the state of step 5, 3 GB for each worker (from the checkpoint)'
}
restores_for_ever() { run restores-for-ever 0 --detect 0.5; relaunches 1; says 'the controller was silent'; }
members() {
    run frozen 0 --detect 1; relaunches 0; says 'on host .* was silent for 1 s and was killed'
    run leaves 0 --detect 1; relaunches 0
    run no-member 0 --detect 1; relaunches 0
}
hosts() {
    run host-silent 0 --detect 1; relaunches 1; says 'host n3 was silent for 1 s at step 5: starting again'
    run half-silent 0 --detect 1; relaunches 1; says 'process 77 on host n3) was silent for 1 s and could not be killed'
    over keeper-stops 0 --detect 1 --recovery restart; relaunches 1; used 2 n0:1; lost n1; says 'host n1 was silent for 1 s'
}

lanes=
for lane in restores hosts members silent no_calls restores_for_ever; do
    mkdir "$work/$lane"
    (work=$work/$lane; export ONWARD_DIR="$work" ONWARD_FAKE="$work"; $lane; finish) &
    lanes="$lanes $!"
done
for lane in $lanes; do wait "$lane" || failures=$((failures + 1)); done
[ $failures = 0 ]
