#!/bin/sh
# in a job, onward gives the ranks the CPUs that srun gives them, standard input, and mpirun's options;
# the doctor checks the job's hosts
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
start_slurm 2

cat >"$work/place.sh" <<'END'
echo "$OMPI_COMM_WORLD_RANK $(hostname) $(env -u OMP_NUM_THREADS nproc) ${A:-} $(wc -l)"
END
submit placed -N 2 --ntasks-per-node 1 --cpus-per-task 2 --no-kill <<END
seq 3 | onward run --task wide -x A=1 sh place.sh | sort >wide.txt
onward mpirun --task narrow -np 2 --map-by ppr:1:node --bind-to core sh place.sh | sort >narrow.txt
onward mpiexec --task two -np 1 true : -np 1 sh -c 'exit 4'
echo \$? >status
onward doctor >doctor.txt
END
job_ends 120 "$job" COMPLETED 0:0
[ "$(cat "$work/wide.txt")" = "$(printf '0 n0 2 1 3\n1 n1 2 1 0')" ] || fail "wide: $(cat "$work/wide.txt")"
[ "$(cat "$work/narrow.txt")" = "$(printf '0 n0 1  0\n1 n1 1  0')" ] || fail "narrow: $(cat "$work/narrow.txt")"
[ "$(cat "$work/status")" = 4 ] || fail "exit status $(cat "$work/status"), expected 4"
grep -q '^ok  files .* on 2 hosts' "$work/doctor.txt" || fail "doctor: $(cat "$work/doctor.txt")"
nothing_runs
