mpi_tests += \
	tests/mpi/slow/pieces.mpi \
	tests/mpi/slow/python_slow.mpi \
	tests/mpi/slow/slow_removed.mpi \
	tests/mpi/slow/slow_shares.mpi
EXTRA_DIST += \
	tests/mpi/slow/python_slow.py
