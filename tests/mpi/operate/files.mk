mpi_tests += \
	tests/mpi/operate/apptainer.mpi \
	tests/mpi/operate/drain.mpi \
	tests/mpi/operate/drained_host.mpi \
	tests/mpi/operate/end_time.mpi \
	tests/mpi/operate/host_requests.mpi \
	tests/mpi/operate/one_truth.mpi \
	tests/mpi/operate/python_disk_full.mpi \
	tests/mpi/operate/preempted.mpi \
	tests/mpi/operate/report.mpi \
	tests/mpi/operate/scale.mpi \
	tests/mpi/operate/stop.mpi \
	tests/mpi/operate/stop_hung.mpi \
	tests/mpi/operate/long_start.mpi \
	tests/mpi/operate/stopped_early.mpi \
	tests/mpi/operate/stories.mpi \
	tests/mpi/operate/top.mpi
EXTRA_DIST += \
	tests/mpi/lib/steady.sh \
	tests/mpi/operate/steady.py \
	tests/mpi/operate/top_terminal.py
