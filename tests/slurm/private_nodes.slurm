#!/bin/sh
# The site hides its nodes from users. A job without --no-kill gives up a dead node all the same, and goes on with its spare.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/slurm/tally.sh
. "$srcdir/tests/slurm/tally.sh"
SLURM_MORE="$SLURM_MORE
PrivateData=accounts,events,jobs,nodes,partitions,reservations,usage,users"
start_tallies 3
! as_user scontrol show node n1 | grep NodeAddr || fail "the user sees the nodes"

touch slow
submit private -N 3 --ntasks-per-node=1 -c 2 <<END
onward srun --task private -N 2 -n 2 ./count private
END
counts_on private
"$lab" crash n1
await 90 has_nodes 'n[0,2]'
replace n1
counts_on private
completes 0
has_gone_on private
is_right private 2
nothing_runs
