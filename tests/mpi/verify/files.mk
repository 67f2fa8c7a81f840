mpi_tests += \
	tests/mpi/verify/verify_checkpoint.mpi \
	tests/mpi/verify/verify_flip.mpi \
	tests/mpi/verify/verify_kill.mpi \
	tests/mpi/verify/verify_program.mpi \
	tests/mpi/verify/verify_of_shards.mpi \
	tests/mpi/verify/verify_quiet.mpi
