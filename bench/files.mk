# Figures beside their floors, all in one run; see bench/run.
bench_programs = bench-ckpt bench-copy bench-cpu bench-empty bench-loss bench-members bench-mpi-train bench-peak bench-sized bench-sized-block bench-spawn bench-step bench-sum bench-verify
bench_ckpt_CPPFLAGS = -D_GNU_SOURCE -DONWARD_WITHOUT_MPI $(includes) $(store_cflags)
bench_ckpt_LDADD = libstore.la libcore.la libbase.la
bench_ckpt_SOURCES = bench/ckpt.c bench/bench.h
bench_copy_CPPFLAGS = $(trial_CPPFLAGS)
bench_copy_LDADD = $(trial_LDADD)
bench_copy_SOURCES = bench/copy.c bench/bench.h
bench_cpu_CPPFLAGS = -D_GNU_SOURCE
bench_cpu_SOURCES = bench/cpu.c
bench_empty_CPPFLAGS = $(MPI_CFLAGS)
bench_empty_LDADD = $(MPI_LIBS)
bench_empty_SOURCES = bench/empty.c bench/bench.h
bench_loss_CPPFLAGS = $(includes) $(MPI_CFLAGS)
bench_loss_LDADD = $(MPI_LIBS)
bench_loss_SOURCES = bench/loss.c bench/bench.h src/mpi/ulfm.h
bench_members_CPPFLAGS = $(libruntime_la_CPPFLAGS)
bench_members_LDADD = $(onward_parts) $(store_libs) $(MPI_LIBS)
bench_members_SOURCES = bench/members.c bench/bench.h
bench_mpi_train_CPPFLAGS = $(trial_CPPFLAGS)
bench_mpi_train_LDADD = $(trial_LDADD)
bench_mpi_train_SOURCES = bench/mpi_train.c bench/bench.h
bench_peak_CPPFLAGS = -D_GNU_SOURCE
bench_peak_SOURCES = bench/peak.c bench/bench.h
bench_spawn_CPPFLAGS = $(MPI_CFLAGS)
bench_spawn_LDADD = $(MPI_LIBS)
bench_spawn_SOURCES = bench/spawn.c bench/bench.h
bench_sized_CPPFLAGS = $(trial_CPPFLAGS)
bench_sized_LDADD = $(trial_LDADD)
bench_sized_SOURCES = bench/sized.c
bench_sized_block_CPPFLAGS = -DBLOCK $(trial_CPPFLAGS)
bench_sized_block_LDFLAGS = $(worldly_LDFLAGS)
bench_sized_block_LDADD = $(worldly_LDADD)
bench_sized_block_SOURCES = bench/sized.c
bench_step_CPPFLAGS = $(trial_CPPFLAGS)
bench_step_LDADD = $(trial_LDADD)
bench_step_SOURCES = bench/step.c bench/bench.h
bench_sum_CPPFLAGS = $(trial_CPPFLAGS)
bench_sum_LDADD = $(trial_LDADD)
bench_sum_SOURCES = bench/sum.c bench/bench.h
bench_verify_CPPFLAGS = $(trial_CPPFLAGS)
bench_verify_LDADD = $(trial_LDADD)
bench_verify_SOURCES = bench/verify.c bench/bench.h
if HAVE_BLAS
bench_programs += bench-gemm bench-stall
endif
if HAVE_SCALAPACK
bench_programs += bench-ridge
endif
bench_stall_CPPFLAGS = $(libtrain_la_CPPFLAGS)
bench_stall_LDADD = libtrain.la $(onward_parts) $(MPI_LIBS)
bench_stall_SOURCES = bench/stall.c bench/bench.h
bench_gemm_CPPFLAGS = $(BLAS_CFLAGS)
bench_gemm_LDADD = $(BLAS_LIBS)
bench_gemm_SOURCES = bench/gemm.c bench/bench.h
bench_ridge_CPPFLAGS = $(BLAS_CFLAGS)
bench_ridge_LDADD = $(BLAS_LIBS) -lm
bench_ridge_SOURCES = bench/ridge.c bench/bench.h

# How the costs grow with the number of members and of hosts; see doc/developers/scale.md. The hosts need root.
SCALE_HOSTS = 4 32 128
bench-scale: all bench-ranks heavy trial bench-empty bench-loss bench-members bench-step bench-sum
	@$(SHELL) $(srcdir)/bench/members .
	@builddir=. srcdir='$(srcdir)' $(SHELL) $(srcdir)/bench/scale $(SCALE_HOSTS)
	@printf '\n| hosts | bytes of a rank | link | ranks that change their host | pause, ms | bare start, ms |\n'
	@echo '| --- | --- | --- | --- | --- | --- |'
	@for row in '4 20000000 40mbit' '12 20000000 40mbit' '40 20000000 40mbit' '200 8'; do \
		builddir=. srcdir='$(srcdir)' $(SHELL) $(srcdir)/bench/restore-lab $$row || exit; done
	@printf '\n| verb | ranks | calls a second by the ranks | by all processes |\n| --- | --- | --- | --- |\n'
	@for ranks in 4 16; do RANKS=$$ranks limit_s=600 builddir='$(abs_builddir)' srcdir='$(abs_srcdir)' \
		$(SHELL) '$(abs_srcdir)/tests/mpi/world/world_waiting.mpi' </dev/null || exit; done
EXTRA_DIST += bench/bare.sh bench/members bench/restore-lab bench/scale bench/scale-lab

# A lost host with a large state; see doc/users/reference/bench.md. It needs root, scripts/setup-pypi and 20 GB of memory.
bench-sizes: all bench-sized bench-sized-block
	@echo '| program | state, MB | ranks of a host | link, Mbit/s | pause, s | plain start | bare transfer | lost steps | steps in a transfer | longest step, s | plain | peak memory, MB | plain |'
	@for kind in script step-block block sharded; do for mb in 300 3000; do for ranks in 1 4; do for mbit in 1000 ''; do \
		builddir=. srcdir='$(srcdir)' $(SHELL) $(srcdir)/bench/sizes-lab $$kind $$mb $$ranks $$mbit || exit; done; done; done; done
EXTRA_DIST += bench/scripts_sized.py bench/sizes-lab

# Many ranks in a job step; see doc/developers/job-steps.md. It needs root, MPICH's mpiexec and 10 GB of memory.
bench-ranks: all
	@for part in memory thousand standstill; do builddir=. srcdir='$(srcdir)' $(SHELL) $(srcdir)/bench/ranks-lab $$part || exit; done
EXTRA_DIST += bench/ranks-lab

# What failures cost a PyTorch training, beside torchrun and torchft; see doc/users/reference/bench.md. It needs root.
bench-goodput: all
	@builddir=. srcdir='$(srcdir)' $(SHELL) $(srcdir)/bench/goodput
EXTRA_DIST += bench/goodput bench/goodput-lab bench/goodput_report.py bench/goodput_run.py bench/goodput_train.py

# What lost hosts cost an MPI training, beside its own checkpoints; see doc/users/reference/bench.md. It needs root.
bench-goodput-mpi: all bench-mpi-train
	@builddir=. srcdir='$(srcdir)' $(SHELL) $(srcdir)/bench/goodput-mpi
EXTRA_DIST += bench/goodput-mpi

# FSDP2 under onward beside plain FSDP2; see doc/users/reference/bench.md. It needs root.
bench-sharded: all
	@builddir=. srcdir='$(srcdir)' $(SHELL) $(srcdir)/bench/sharded
EXTRA_DIST += bench/sharded bench/sharded_train.py

# What a slow worker costs; see doc/users/reference/bench.md.
bench-slow: all paced
	@$(SHELL) $(srcdir)/bench/slow .
EXTRA_DIST += bench/slow

# What a relay costs a resident program; see doc/developers/python.md.
bench-relay: all
	@$(SHELL) $(srcdir)/bench/relay .
EXTRA_DIST += bench/run-directory bench/relay bench/quiet_step.py bench/python_frozen.py bench/relay_train.py

# Lightning and Hugging Face beside their own DDP; see doc/users/reference/bench.md.
EXTRA_DIST += bench/trainers.py bench/trainers_train.py

# An unchanged script under onward torchrun; see doc/users/reference/bench.md.
EXTRA_DIST += bench/scripts.py bench/scripts_start.py bench/scripts_train.py bench/large.py bench/large_train.py
EXTRA_DIST += bench/scripts-slurm bench/scripts_whole.py bench/scripts_workloads.py

# Trainings at real sizes on one GPU; see doc/users/reference/bench.md.
EXTRA_DIST += bench/gpu.py bench/gpu_train.py

# What onward adds to a job step; see doc/users/reference/bench.md. It needs root.
bench-job-steps: all
	@builddir=. srcdir='$(srcdir)' $(SHELL) $(srcdir)/bench/job-steps
EXTRA_DIST += bench/job-steps

# What keeping a job's outputs adds to a stop; see doc/developers/outputs.md.
bench-job-outputs: all
	@bash $(srcdir)/bench/job-outputs .
EXTRA_DIST += bench/job-outputs bench/outputs.c
