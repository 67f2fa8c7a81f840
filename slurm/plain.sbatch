#!/bin/sh
# Runs an MPI program that knows nothing of onward: when a node is lost, or the time of the job is over,
# it is started again, and goes on from its own restart files.
#
#     ONWARD_OPTIONS='--restart-file restart.*' sbatch -N 8 -t 2:00:00 plain.sbatch ./program [its arguments]
#
# Without --restart-file, a failure ends the task. A restart has as many ranks as before, unless --min N
# lets the program go on with the nodes that are left. A program that starts again by another command line has
#
#     ONWARD_OPTIONS='--restart-file restart.* --restart-cmd again.sh' sbatch plain.sbatch ./program
#
# where again.sh finds the newest restart file in $ONWARD_RESTART_FILE.
#SBATCH --job-name=plain
#SBATCH --nodes=4
#SBATCH --ntasks-per-node=2
#SBATCH --time=1:00:00
#SBATCH --no-kill               # a lost node does not end the job
#SBATCH --requeue               # nor does the loss of the one that this script runs on
#SBATCH --open-mode=append      # one log for all starts
#SBATCH --signal=B:TERM@60      # the last call: every rank gets it, and writes its restart file
# exec: the signal is onward's then. set -f: a pattern is for onward. With --requeue onward puts the job
# back into the queue after a signal.
set -f
# shellcheck disable=SC2086
exec onward run --plain --requeue ${ONWARD_OPTIONS:-} -- "$@"
