mpi_tests += \
	tests/mpi/world/world_any_mpi.mpi \
	tests/mpi/world/world_drill.mpi \
	tests/mpi/world/world_ends.mpi \
	tests/mpi/world/world_files.mpi \
	tests/mpi/world/world_languages.mpi \
	tests/mpi/world/world_preempted.mpi \
	tests/mpi/world/world_restores.mpi \
	tests/mpi/world/world_waiting.mpi
