mpi_tests += \
	tests/mpi/launch/as_mpirun.mpi \
	tests/mpi/launch/bad_start.mpi \
	tests/mpi/launch/cores.mpi \
	tests/mpi/launch/dies_early.mpi \
	tests/mpi/launch/doctor.mpi \
	tests/mpi/launch/in_use.mpi \
	tests/mpi/launch/input.mpi \
	tests/mpi/launch/localhost.mpi \
	tests/mpi/launch/moved.mpi \
	tests/mpi/launch/one_of_hosts.mpi \
	tests/mpi/launch/rebuilt.mpi \
	tests/mpi/launch/run_plain.mpi
