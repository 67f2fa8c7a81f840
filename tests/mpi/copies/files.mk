mpi_tests += \
	tests/mpi/copies/bad_copy.mpi \
	tests/mpi/copies/connections.mpi \
	tests/mpi/copies/host_copies.mpi \
	tests/mpi/copies/left_copies.mpi \
	tests/mpi/copies/local_copy.mpi \
	tests/mpi/copies/move_state.mpi \
	tests/mpi/copies/relaunch_local.mpi \
	tests/mpi/copies/removed_copies.mpi \
	tests/mpi/copies/restart.mpi \
	tests/mpi/copies/segments.mpi \
	tests/mpi/copies/slow_state.mpi \
	tests/mpi/copies/unread_copy.mpi
