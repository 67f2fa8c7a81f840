mpi_tests += \
	tests/mpi/library/docs.mpi \
	tests/mpi/library/docs_training.mpi \
	tests/mpi/library/tutorials.mpi \
	tests/mpi/library/example.mpi \
	tests/mpi/library/habits.mpi \
	tests/mpi/library/languages.mpi \
	tests/mpi/library/mistake_world.mpi \
	tests/mpi/library/mistakes.mpi \
	tests/mpi/library/orbits.mpi \
	tests/mpi/library/plain.mpi \
	tests/mpi/library/released.mpi \
	tests/mpi/library/released_loops.mpi \
	tests/mpi/library/released_trainings.mpi \
	tests/mpi/library/scalapack.mpi \
	tests/mpi/library/workers.mpi
