mpi_tests += \
	tests/mpi/job_step/job_outputs.mpi \
	tests/mpi/job_step/job_step.mpi \
	tests/mpi/job_step/job_step_others.mpi \
	tests/mpi/job_step/kept_preload.mpi \
	tests/mpi/job_step/plain_run.mpi
EXTRA_DIST += tests/mpi/job_step/starts.py tests/mpi/job_step/outputs.c tests/mpi/job_step/outputs.py \
	tests/mpi/job_step/no_birth.c
