mpi_tests += \
	tests/mpi/farm.mpi \
	tests/mpi/farm_commands.mpi \
	tests/mpi/farm_fails.mpi \
	tests/mpi/farm_follow.mpi \
	tests/mpi/farm_killed.mpi \
	tests/mpi/farm_many.mpi \
	tests/mpi/farm_resume.mpi \
	tests/mpi/farm_room.mpi \
	tests/mpi/farm_starts.mpi \
	tests/mpi/farm_strays.mpi \
	tests/mpi/farm_together.mpi \
	tests/mpi/gang.mpi \
	tests/mpi/gang_lines.mpi \
	tests/mpi/gang_torch.mpi
