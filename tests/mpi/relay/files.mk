mpi_tests += \
	tests/mpi/relay/busy.mpi \
	tests/mpi/relay/handover.mpi \
	tests/mpi/relay/kept.mpi \
	tests/mpi/relay/vacancy.mpi \
	tests/mpi/relay/vacancy_detect.mpi \
	tests/mpi/relay/vacancy_requests.mpi \
	tests/mpi/relay/vacancy_waits.mpi
