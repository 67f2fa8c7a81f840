mpi_tests += \
	tests/mpi/gang/gang.mpi \
	tests/mpi/gang/gang_lines.mpi \
	tests/mpi/gang/gang_torch.mpi
