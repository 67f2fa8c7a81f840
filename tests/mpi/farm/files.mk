mpi_tests += \
	tests/mpi/farm/farm.mpi \
	tests/mpi/farm/farm_commands.mpi \
	tests/mpi/farm/farm_fails.mpi \
	tests/mpi/farm/farm_follow.mpi \
	tests/mpi/farm/farm_killed.mpi \
	tests/mpi/farm/farm_many.mpi \
	tests/mpi/farm/farm_resume.mpi \
	tests/mpi/farm/farm_room.mpi \
	tests/mpi/farm/farm_starts.mpi \
	tests/mpi/farm/farm_strays.mpi \
	tests/mpi/farm/farm_together.mpi
