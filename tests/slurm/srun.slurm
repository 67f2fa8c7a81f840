#!/bin/sh
# Under onward srun the ranks get what srun alone gives them. A training loses a node, goes on with the spare, and ends as under torchrun.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/mpi/lib/torchrun.sh
. "$srcdir/tests/mpi/lib/torchrun.sh"
# shellcheck source=tests/slurm/srun.sh
. "$srcdir/tests/slurm/srun.sh"
export STEPS=30
start_slurm 3
under_torchrun

# Slurm counts the tasks of these lines, and does so only on nodes that have no other step.
submit uncounted -N 2 -c 2 <<END
onward srun true && onward srun true
END
job_ends 120 "$job" COMPLETED 0:0

# Ports and the numbers of the step and of its processes differ from step to step.
cat >"$work/shows" <<'END'
env | grep -vE '^(ONWARD_|LD_PRELOAD=|_=|SHLVL=|OLDPWD=|SLURM_(STEP_?ID|TASK_PID|.*PORT|PMIXP?_[A-Z_]*)=)'
grep Cpus_allowed_list /proc/self/status; cat; exit $((SLURM_PROCID + 3))
END
hold_training
submit_training lines -N 3 --ntasks-per-node=1 -c 2 --no-kill <<END
export ONWARD_PORTS=15000-15499
for word in '' onward; do
    echo input | \$word srun -N 2 -n 2 -w 'n[1-2]' --label sh '$work/shows' >"shown.\$word" 2>/dev/null; echo "status \$?" >>"shown.\$word"
    \$word srun --no-such-option true 2>"refused.\$word"; echo "status \$?" >>"refused.\$word"
done
onward srun --task lines -N 2 -n 2 --export=NONE --label /usr/bin/env CUES="\$CUES" STEPS=$STEPS GLOO_SOCKET_IFNAME=eth0 OMP_NUM_THREADS=1 \
    PYTHONDONTWRITEBYTECODE=1 '$python' '$starts' slurm "\$first" && wc -l <log.0 >>counted
END
await 600 computed lines 8
cd "$outputs/lines" || exit 1
sort shown. >"$work/shown.log"
sort shown.onward | diff "$work/shown.log" - || fail "the ranks get something else than from srun alone"
grep -q '^1: input$' shown. && grep -q '^status 4$' shown. || fail "srun itself shows no input and no status"
grep -v '^onward: ' refused.onward | diff refused. - || fail "a wrong option gets another answer than srun's"

find_rank
for node in n0 "$rank_node"; do
    on "$node" "ss -Hltnp | grep -E ' 0.0.0.0:[0-9].*(onward-|prte)'" >"$work/ports.log" || fail "onward has no port on $node"
    ! grep -vE ':15[0-4][0-9][0-9] ' "$work/ports.log" || fail "onward listens outside of ONWARD_PORTS on $node"
done

lose lines "$rank_node"
trains_on lines
on "$spare" "pgrep -f '[s]tarts.py slurm n0'" >/dev/null || fail "no rank runs on the spare"
hurry
job_ends 300 "$job" COMPLETED 0:0
sed -n 's/^0: //p' "$work/lines.log" >"$work/lines.out"
is_as_under_torchrun lines "$work/lines.out"
[ "$(cat counted)" = $STEPS ] || fail "the script's next command saw $(cat counted) steps"
nothing_runs n0 "$spare"
