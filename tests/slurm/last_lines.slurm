#!/bin/sh
# A rank prints on while another node is lost. The job's log has each line that the rank has printed.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
start_slurm 3

cat >"$work/prints" <<'END'
[ ! -e lost ] || exit 0
[ "$SLURM_PROCID" = 0 ] || { hostname >other; exec sleep 600; }
while number=$((number + 1)); do echo "line $number"; echo "line $number" >>printed; sleep 0.001; done
END
# Without --requeue, a command that has appended to a file does not run again.
submit lines -N 3 --no-kill <<END
cd '$work' && onward srun --requeue --task lines -N 2 -n 2 sh prints
END
await 120 test -s "$work/other" -a -s "$work/printed"
# A line whose nodes onward has not found yet would take the job back to the queue.
await 120 file_holds "$work/lines/job_step/layout.json" '.nodes | length == 2'
touch "$work/lost"
"$lab" crash "$(cat "$work/other")"
job_ends 120 "$job" COMPLETED 0:0
! grep -vxFf "$work/lines.log" "$work/printed" || fail "the log lacks these lines"
