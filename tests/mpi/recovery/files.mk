mpi_tests += \
	tests/mpi/recovery/below_min.mpi \
	tests/mpi/recovery/drill.mpi \
	tests/mpi/recovery/kill_controller.mpi \
	tests/mpi/recovery/kill_phase.mpi \
	tests/mpi/recovery/kill_several.mpi \
	tests/mpi/recovery/kill_worker.mpi \
	tests/mpi/recovery/killed_early.mpi \
	tests/mpi/recovery/long_step.mpi \
	tests/mpi/recovery/lost_host.mpi \
	tests/mpi/recovery/mpirun_crash.mpi \
	tests/mpi/recovery/no_spawn.mpi \
	tests/mpi/recovery/no_sum.mpi \
	tests/mpi/recovery/plain_mpirun.mpi \
	tests/mpi/recovery/poison.mpi \
	tests/mpi/recovery/recovery_restart.mpi \
	tests/mpi/recovery/refill.mpi \
	tests/mpi/recovery/respawn.mpi \
	tests/mpi/recovery/respawn_fails.mpi \
	tests/mpi/recovery/respawn_often.mpi \
	tests/mpi/recovery/respawn_pair.mpi \
	tests/mpi/recovery/silent.mpi \
	tests/mpi/recovery/soak.mpi \
	tests/mpi/recovery/spare.mpi \
	tests/mpi/recovery/spawn_hangs.mpi \
	tests/mpi/recovery/spawned.mpi \
	tests/mpi/recovery/stuck.mpi \
	tests/mpi/recovery/sum_groups.mpi
