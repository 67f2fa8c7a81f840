mpi_tests += \
	tests/mpi/as_mpirun.mpi \
	tests/mpi/cores.mpi \
	tests/mpi/input.mpi \
	tests/mpi/python_as_mpirun.mpi \
	tests/mpi/bad_start.mpi \
	tests/mpi/dies_early.mpi \
	tests/mpi/docs.mpi \
	tests/mpi/doctor.mpi \
	tests/mpi/drain.mpi \
	tests/mpi/drained_host.mpi \
	tests/mpi/drill.mpi \
	tests/mpi/end_time.mpi \
	tests/mpi/end_without_room.mpi \
	tests/mpi/in_use.mpi \
	tests/mpi/inputs.mpi \
	tests/mpi/example.mpi \
	tests/mpi/localhost.mpi \
	tests/mpi/left_copies.mpi \
	tests/mpi/long_step.mpi \
	tests/mpi/moved.mpi \
	tests/mpi/lost_host.mpi \
	tests/mpi/one_of_hosts.mpi \
	tests/mpi/one_truth.mpi \
	tests/mpi/plain.mpi \
	tests/mpi/top.mpi \
	tests/mpi/poison.mpi \
	tests/mpi/report.mpi \
	tests/mpi/restart.mpi \
	tests/mpi/resume.mpi \
	tests/mpi/run_plain.mpi \
	tests/mpi/scale.mpi \
	tests/mpi/segments.mpi \
	tests/mpi/silent.mpi \
	tests/mpi/stop.mpi \
	tests/mpi/stop_hung.mpi \
	tests/mpi/stopped_early.mpi \
	tests/mpi/stories.mpi \
	tests/mpi/stuck.mpi
placed_CPPFLAGS = -D_GNU_SOURCE $(MPI_CFLAGS)
placed_LDADD = $(MPI_LIBS)
placed_SOURCES = tests/mpi/placed.c
placed_elastic_CPPFLAGS = -D_GNU_SOURCE -DWITH_ONWARD $(trial_CPPFLAGS)
placed_elastic_LDADD = $(trial_LDADD)
placed_elastic_SOURCES = tests/mpi/placed.c
EXTRA_DIST += tests/mpi/as_mpirun.sh
