mpi_tests += \
	tests/mpi/job_step/job_step.mpi \
	tests/mpi/job_step/job_step_others.mpi
EXTRA_DIST += tests/mpi/job_step/starts.py
